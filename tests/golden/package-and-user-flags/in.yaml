# An explicit package, and flags of the user's that stay where they are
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
        habitat.sh/package: acme/web/1.0
        habitat.sh/ring: shop
        habitat.sh/group: blue
        habitat.sh/topology: leader
        habitat.sh/license: accept-no-persist
        habitat.sh/log-format: json
    spec:
      containers:
        - name: web
          image: registry.example.com/acme/web:1.0
          args: ["-t", "standalone", "--bind", "db:postgresql.default", "--no-color"]
