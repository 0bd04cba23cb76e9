# This pod sets no log format, so it gets the default of policy.yaml.
apiVersion: v1
kind: Pod
metadata:
  name: web
  namespace: habitat-demo
  annotations:
    habitat.sh/service: web
    habitat.sh/license: accept-no-persist
spec:
  containers:
    - name: web
      image: registry.example.com/demo/web:1.0.0
