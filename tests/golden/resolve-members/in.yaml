apiVersion: v1
kind: Pod
metadata:
  name: web
  annotations:
    habitat.sh/service: web
    habitat.sh/license: accept-no-persist
    habitat.sh/resolve-members: "true"
spec:
  hostname: web-0
  subdomain: web-members
  containers:
    - name: web
      image: registry.example.com/acme/web:1.4.0-20260101000000
      ports:
        - {name: http, containerPort: 8080}
