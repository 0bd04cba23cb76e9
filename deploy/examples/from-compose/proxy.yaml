# The service proxy of compose.yaml. It binds to web, and its Service has the
# port that Compose has published.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: proxy
spec:
  replicas: 2
  minReadySeconds: 10  # a release that crashes soon after its start stops the rollout
  strategy:
    rollingUpdate: {maxUnavailable: 0}  # an old pod stops only when a new one is available
  selector:
    matchLabels: {app: proxy}
  template:
    metadata:
      labels: {app: proxy}
      annotations:
        # The name of the Habitat package, without its origin.
        habitat.sh/service: proxy
        # Accepts Chef's license for these pods.
        habitat.sh/license: accept-no-persist
        # A pod gets no requests before this port is open.
        habitat.sh/ready-port: http
        # Was --bind backend:web.default.
        habitat.sh/bind: backend:service/web
    spec:
      containers:
        - name: proxy
          image: registry.example.com/acme/proxy:1.0.0-20260101000000
          ports:
            - {name: http, containerPort: 8000}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
---
apiVersion: v1
kind: Service
metadata:
  name: proxy
spec:
  selector: {app: proxy}
  ports:
    - {name: http, port: 80, targetPort: 8000}
---
# A drain evicts one pod at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: proxy
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: proxy}
