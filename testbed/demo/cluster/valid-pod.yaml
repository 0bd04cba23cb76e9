# A dry run of this pod returns it injected as soon as the API server calls the webhook.
apiVersion: v1
kind: Pod
metadata:
  name: probe
  namespace: habitat-demo
  annotations:
    habitat.sh/inject: "true"
    habitat.sh/service: probe
    habitat.sh/license: accept-no-persist
spec:
  containers:
    - {name: probe, image: "registry.example.com/core/redis:4.0.14"}
