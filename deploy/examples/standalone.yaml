# The smallest example: a Deployment with two annotations, which belong on the
# pod template.
#
# By default, this Redis answers only clients in its own pod. To admit others,
# see config-secret.yaml.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redis
spec:
  selector:
    matchLabels: {app: redis}
  template:
    metadata:
      labels: {app: redis}
      annotations:
        # The name of the Habitat package, not of the image.
        habitat.sh/service: redis
        # Accepts Chef's license for this pod. Without it, the Supervisor exits.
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
