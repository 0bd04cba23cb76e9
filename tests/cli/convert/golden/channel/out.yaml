apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
spec:
  replicas: 4
  selector:
    matchLabels:
      habitat-name: api
  template:
    metadata:
      labels:
        habitat-name: api
      annotations:
        habitat.sh/service: api
        habitat.sh/topology: standalone
        habitat.sh/channel: stable
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/api:4.2.0-20180801120000
