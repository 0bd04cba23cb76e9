# Configuration from a Secret, for passwords. After a change, run
# `kubectl rollout restart deployment/redis-secret` (docs/configuration.md).
#
# habitat.sh/config-map does the same with a ConfigMap. Both override
# habitat.sh/config.
apiVersion: v1
kind: Secret
metadata:
  name: redis-config
stringData:
  # The key has to be user.toml. The plan does not quote these values, so they
  # cannot have spaces.
  user.toml: |
    requirepass = "replace-this-example"
    masterauth = "replace-this-example"
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redis-secret
spec:
  selector:
    matchLabels: {app: redis-secret}
  template:
    metadata:
      labels: {app: redis-secret}
      annotations:
        habitat.sh/service: redis
        habitat.sh/group: secret
        habitat.sh/config-secret: redis-config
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
