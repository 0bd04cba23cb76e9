apiVersion: v1
kind: Secret
metadata: {name: cache-settings}
type: Opaque
data:
  user.toml: cG9ydCA9IDcwMDEK
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: session-cache
spec:
  replicas: 1
  selector:
    matchLabels:
      habitat-name: session-cache
  template:
    metadata:
      labels:
        habitat-name: session-cache
      annotations:
        habitat.sh/service: redis
        habitat.sh/topology: standalone
        habitat.sh/config-secret: cache-settings
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/redis:4
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: front
spec:
  replicas: 1
  selector:
    matchLabels:
      habitat-name: front
  template:
    metadata:
      labels:
        habitat-name: front
      annotations:
        habitat.sh/service: front
        habitat.sh/topology: standalone
        habitat.sh/bind: sessions:redis.default
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/front:5
