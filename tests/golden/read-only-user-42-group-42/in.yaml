# testbed/supervisor.md#users, the table of users and groups: 42:42 with a read-only root needs the five emptyDirs and HOME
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
    spec:
      containers:
        - name: web
          image: registry.example.com/acme/web:1.0
          securityContext:
            runAsUser: 42
            runAsGroup: 42
            readOnlyRootFilesystem: true
