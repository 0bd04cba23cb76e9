# Configuration and files that a pod keeps from its start
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  namespace: shop
spec:
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
      annotations:
        habitat.sh/service: web
        habitat.sh/license: accept-no-persist
        habitat.sh/config-map: web-config
        habitat.sh/config-update: rollout
        habitat.sh/files-secret: web-files
    spec:
      containers:
        - name: web
          image: registry.example.com/acme/web:1.0
