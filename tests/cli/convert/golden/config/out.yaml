apiVersion: v1
kind: Secret
metadata: {name: web-settings}
stringData:
  user.toml: |
    worker_processes = 2
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 2
  selector:
    matchLabels:
      habitat-name: web
  template:
    metadata:
      labels:
        habitat-name: web
      annotations:
        habitat.sh/service: nginx
        habitat.sh/group: edge
        habitat.sh/topology: standalone
        habitat.sh/config-secret: web-settings
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/nginx:1.15
