apiVersion: apps/v1
kind: Deployment
metadata:
  name: watcher
  labels:
    source: tools
spec:
  replicas: 1
  selector:
    matchLabels:
      habitat-name: watcher
  template:
    metadata:
      labels:
        habitat-name: watcher
      annotations:
        habitat.sh/service: watcher
        habitat.sh/ring: default
    spec:
      serviceAccountName: watcher
      containers:
      - name: habitat-service
        image: acme/watcher:3
