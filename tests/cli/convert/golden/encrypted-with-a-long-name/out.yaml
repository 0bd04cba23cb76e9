apiVersion: apps/v1
kind: Deployment
metadata:
  name: vault
spec:
  replicas: 3
  selector:
    matchLabels:
      habitat-name: vault
  template:
    metadata:
      labels:
        habitat-name: vault
      annotations:
        habitat.sh/service: vault
        habitat.sh/topology: leader
        habitat.sh/ring-key: payments-orders-and-everything-around-them-20180304050607
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/vault:0.10
