# An application that gets the address of PostgreSQL and its account from a
# Secret. The same variables work in a pod without Habitat.
#
# docs/postgresql.md#connect-an-application creates the database, the Secret
# orders-database, and the image.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
spec:
  replicas: 2
  minReadySeconds: 10  # a release that crashes soon after its start stops the rollout
  selector:
    matchLabels: {app: orders}
  template:
    metadata:
      labels: {app: orders}
      annotations:
        habitat.sh/service: orders
        # Readiness does not query the database, so the pods stay in their
        # Service during a failover.
        habitat.sh/ready-port: http
        # Accepts Chef's license for these pods.
        habitat.sh/license: accept-no-persist
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 42
        runAsGroup: 0
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: orders
          image: registry.example.com/acme/orders:1.0.0
          env:
            - name: PGHOST
              valueFrom:
                secretKeyRef: {name: orders-database, key: host}
            - name: PGDATABASE
              valueFrom:
                secretKeyRef: {name: orders-database, key: database}
            - name: PGUSER
              valueFrom:
                secretKeyRef: {name: orders-database, key: user}
            - name: PGPASSWORD
              valueFrom:
                secretKeyRef: {name: orders-database, key: password}
          ports:
            - {name: http, containerPort: 8080}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {memory: 256Mi}
---
apiVersion: v1
kind: Service
metadata:
  name: orders
spec:
  selector: {app: orders}
  ports:
    - {name: http, port: 80, targetPort: http}
