# The service api of compose.yaml. It has a setting, and no bind.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
spec:
  replicas: 2
  minReadySeconds: 10  # a release that crashes soon after its start stops the rollout
  strategy:
    rollingUpdate: {maxUnavailable: 0}  # an old pod stops only when a new one is available
  selector:
    matchLabels: {app: api}
  template:
    metadata:
      labels: {app: api}
      annotations:
        # The name of the Habitat package, without its origin.
        habitat.sh/service: api
        # Accepts Chef's license for these pods.
        habitat.sh/license: accept-no-persist
        # A pod gets no requests before this port is open.
        habitat.sh/ready-port: http
        # Was HAB_API. A change takes effect in the next rollout.
        habitat.sh/config-map: api-config
    spec:
      containers:
        - name: api
          image: registry.example.com/acme/api:2.1.0-20260101000000
          ports:
            - {name: http, containerPort: 9000}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
---
apiVersion: v1
kind: Service
metadata:
  name: api
spec:
  selector: {app: api}
  ports:
    - {name: http, port: 9000, targetPort: 9000}
---
# A drain evicts one pod at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: api
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: api}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: api-config
data:
  user.toml: |
    page_size = 50
