# A namespace that enforces Pod Security "restricted". The injected fields
# satisfy it, and your own must, too.
#
# With a read-only root file system, the webhook adds emptyDirs on the five
# folders that the Supervisor writes to. The group is 0, because in Habitat's
# images only group 0 can write below /hab: docs/hardened-pods.md.
apiVersion: v1
kind: Namespace
metadata:
  name: habitat-restricted
  labels:
    habitat.sh/injection: enabled
    pod-security.kubernetes.io/enforce: restricted
    pod-security.kubernetes.io/warn: restricted
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redis
  namespace: habitat-restricted
spec:
  selector:
    matchLabels: {app: redis}
  template:
    metadata:
      labels: {app: redis}
      annotations:
        habitat.sh/service: redis
        # Accepts Chef's license for this pod.
        habitat.sh/license: accept-no-persist
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 0
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: redis
          # Built by `habitat-webhook image core/redis`, which prints its tag.
          image: registry.example.com/core/redis:4.0.14-20260101000000
          ports:
            - {name: redis, containerPort: 6379}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
