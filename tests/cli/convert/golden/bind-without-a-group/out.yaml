apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 1
  selector:
    matchLabels:
      habitat-name: shop
  template:
    metadata:
      labels:
        habitat-name: shop
      annotations:
        habitat.sh/service: shop
        habitat.sh/topology: standalone
        habitat.sh/bind: database:mysql.default
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/shop:1
