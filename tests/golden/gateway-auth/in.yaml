# The managed token closes the gateway. The pod only refers to its Secret, and the probes read it from the environment.
apiVersion: v1
kind: Pod
metadata:
  name: redis
  annotations:
    habitat.sh/service: redis
    habitat.sh/license: accept-no-persist
    habitat.sh/gateway-auth: managed
spec:
  containers:
    - name: redis
      image: core/redis:7
