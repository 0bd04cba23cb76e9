# The topology does not exist, so a dry run fails as soon as the API server calls the webhook.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: wrong
  namespace: habitat-demo
spec:
  selector: {matchLabels: {app: wrong}}
  template:
    metadata:
      labels: {app: wrong}
      annotations:
        habitat.sh/inject: "true"
        habitat.sh/service: redis
        habitat.sh/topology: cluster
        habitat.sh/license: accept-no-persist
    spec:
      containers:
        - {name: redis, image: "registry.example.com/core/redis:4.0.14"}
