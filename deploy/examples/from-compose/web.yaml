# The service web of compose.yaml. It has a setting, and binds to api.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 2
  minReadySeconds: 10  # a release that crashes soon after its start stops the rollout
  strategy:
    rollingUpdate: {maxUnavailable: 0}  # an old pod stops only when a new one is available
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
      annotations:
        # The name of the Habitat package, without its origin.
        habitat.sh/service: web
        # Accepts Chef's license for these pods.
        habitat.sh/license: accept-no-persist
        # A pod gets no requests before this port is open.
        habitat.sh/ready-port: http
        # Was --bind api:api.default.
        habitat.sh/bind: api:service/api
        # Was HAB_WEB. A change takes effect in the next rollout.
        habitat.sh/config-map: web-config
    spec:
      containers:
        - name: web
          image: registry.example.com/acme/web:1.4.0-20260101000000
          ports:
            - {name: http, containerPort: 8080}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
---
apiVersion: v1
kind: Service
metadata:
  name: web
spec:
  selector: {app: web}
  ports:
    - {name: http, port: 8080, targetPort: 8080}
---
# A drain evicts one pod at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: web
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: web}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: web-config
data:
  user.toml: |
    greeting = "Hello"
