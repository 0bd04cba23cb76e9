# testbed/supervisor.md#users, the table of users and groups: root with a read-only root gets an emptyDir on /hab/svc, none on /hab/svc/web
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
        habitat.sh/data-claim: web-data
    spec:
      containers:
        - name: web
          image: registry.example.com/acme/web:1.0
          securityContext:
            readOnlyRootFilesystem: true
