apiVersion: v1
kind: Namespace
metadata: {name: reports}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: printer
  namespace: reports
spec:
  replicas: 1
  selector:
    matchLabels:
      habitat-name: printer
  template:
    metadata:
      labels:
        habitat-name: printer
      annotations:
        habitat.sh/service: printer
        habitat.sh/group: nightly
        habitat.sh/topology: standalone
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/printer:1
