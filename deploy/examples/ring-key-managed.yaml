# A ring whose key the controller creates, in the Secret
# habitat-ring-search-key. This is the default, so the annotation ring-key is
# not necessary.
#
# Until the Secret exists, pods wait with CreateContainerConfigError. If it is
# deleted, the controller creates it again with the same key: docs/security.md#ring-keys.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: search
spec:
  replicas: 3
  selector:
    matchLabels: {app: search}
  template:
    metadata:
      labels: {app: search}
      annotations:
        habitat.sh/service: search
        habitat.sh/ring: search
        habitat.sh/ring-key: managed
        # Accepts Chef's license for these pods.
        habitat.sh/license: accept-no-persist
    spec:
      containers:
        - name: search
          # Built by `habitat-webhook image acme/search`, which prints its tag.
          image: registry.example.com/acme/search:1.0.0-20260101000000
          ports:
            - {name: http, containerPort: 8080}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
