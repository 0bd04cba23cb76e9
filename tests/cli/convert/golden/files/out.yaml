apiVersion: v1
kind: Secret
metadata: {name: proxy-users}
data: {htpasswd: ZGVtbzpleGFtcGxlCg==}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: proxy
  labels:
    app: proxy
    tier: edge
spec:
  replicas: 1
  selector:
    matchLabels:
      habitat-name: proxy
  template:
    metadata:
      labels:
        habitat-name: proxy
      annotations:
        habitat.sh/service: haproxy
        habitat.sh/group: edge
        habitat.sh/topology: standalone
        habitat.sh/files-secret: proxy-users
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/haproxy:1.8
