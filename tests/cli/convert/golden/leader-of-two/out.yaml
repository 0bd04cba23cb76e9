apiVersion: apps/v1
kind: Deployment
metadata:
  name: pair
spec:
  replicas: 2
  selector:
    matchLabels:
      habitat-name: pair
  template:
    metadata:
      labels:
        habitat-name: pair
      annotations:
        habitat.sh/service: consul
        habitat.sh/topology: leader
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/consul:1.2
