apiVersion: apps/v1
kind: Deployment
metadata:
  name: queue
  labels:
    team: payments
spec:
  replicas: 3
  selector:
    matchLabels:
      habitat-name: queue
  template:
    metadata:
      labels:
        habitat-name: queue
      annotations:
        habitat.sh/service: rabbitmq
        habitat.sh/group: production
        habitat.sh/topology: leader
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/rabbitmq:3.7.7
