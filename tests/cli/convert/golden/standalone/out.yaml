apiVersion: apps/v1
kind: Deployment
metadata:
  name: greeter
spec:
  replicas: 1
  selector:
    matchLabels:
      habitat-name: greeter
  template:
    metadata:
      labels:
        habitat-name: greeter
      annotations:
        habitat.sh/service: greeter
        habitat.sh/topology: standalone
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: registry.example.com/acme/greeter:2.1.0
