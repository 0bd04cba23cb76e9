# Configuration in the manifest: TOML that overrides the package's default.toml.
# `kubectl apply` reports errors with their line and column.
#
# A change replaces the pods. For passwords, see config-secret.yaml.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redis-tuned
spec:
  selector:
    matchLabels: {app: redis-tuned}
  template:
    metadata:
      labels: {app: redis-tuned}
      annotations:
        habitat.sh/service: redis
        habitat.sh/group: tuned
        habitat.sh/config: |
          # The names are those of the package's default.toml.
          tcp-backlog = 128
          databases = 4
          protected-mode = "no"
        # Accepts Chef's license for this pod.
        habitat.sh/license: accept-no-persist
    spec:
      containers:
        - name: redis
          # Built by `habitat-webhook image core/redis`, which prints its tag.
          image: registry.example.com/core/redis:4.0.14-20260101000000
          ports:
            - {name: redis, containerPort: 6379}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
