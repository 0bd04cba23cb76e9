apiVersion: apps/v1
kind: Deployment
metadata:
  name: wished
  annotations:
    owner: shop
spec:
  replicas: 1
  selector:
    matchLabels:
      habitat-name: wished
  template:
    metadata:
      labels:
        habitat-name: wished
      annotations:
        habitat.sh/service: redis
        habitat.sh/topology: standalone
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/redis:4
