apiVersion: apps/v1
kind: Deployment
metadata:
  name: two
spec:
  replicas: 2
  selector:
    matchLabels:
      habitat-name: two
  template:
    metadata:
      labels:
        habitat-name: two
      annotations:
        habitat.sh/service: new
        habitat.sh/topology: standalone
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/new:2
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: one
spec:
  replicas: 1
  selector:
    matchLabels:
      habitat-name: one
  template:
    metadata:
      labels:
        habitat-name: one
      annotations:
        habitat.sh/service: old
        habitat.sh/topology: standalone
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/old:1
