# A pod that joins a ring outside the cluster, so that services can move into
# Kubernetes one at a time.
#
# Habitat takes a member's address from its packets, so pod and ring must reach
# each other without address translation (gossip-port 9638, UDP and TCP, both
# directions).
#
# Replace this key with the output of `hab ring key export RING`. With another
# key, the pod never joins, and its Supervisor does not report it.
apiVersion: v1
kind: Secret
metadata:
  name: redis-external-ring
stringData:
  ring-key: |
    SYM-SEC-1
    external-20260101000000

    YW4gZXhhbXBsZSBrZXksIG5vdCBmb3IgcmVhbCB1c2U=
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redis-external
spec:
  selector:
    matchLabels: {app: redis-external}
  template:
    metadata:
      labels: {app: redis-external}
      annotations:
        habitat.sh/service: redis
        # One live peer is enough, two are safer. Prefer addresses: the
        # Supervisor resolves a name only once, and exits if that fails.
        habitat.sh/peer: 192.0.2.10, 192.0.2.11:9638
        # For a ring without a key, remove this annotation and the Secret.
        habitat.sh/ring-key: redis-external-ring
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
