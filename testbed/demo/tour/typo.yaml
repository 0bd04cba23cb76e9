# The webhook refuses this Deployment, because its topology is mistyped.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: typo
  namespace: habitat-demo
spec:
  selector:
    matchLabels: {app: typo}
  template:
    metadata:
      labels: {app: typo}
      annotations:
        habitat.sh/service: web
        habitat.sh/topology: leeder
        habitat.sh/license: accept-no-persist
    spec:
      containers:
        - name: web
          image: registry.example.com/demo/web:1.0.0
          ports:
            - {name: http, containerPort: 8080}
