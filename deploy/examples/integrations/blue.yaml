# One of the two Deployments of a blue/green release. See docs/releases.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web-blue
spec:
  replicas: 2
  selector:
    matchLabels: {app: web, color: blue}
  template:
    metadata:
      labels: {app: web, color: blue}
      annotations:
        habitat.sh/service: web
        habitat.sh/license: accept-no-persist
        habitat.sh/config: greeting = "blue"
    spec:
      containers:
        - name: web
          image: registry.example.com/acme/web:1.4.0-20260101000000
          ports:
            - {name: http, containerPort: 8080}
