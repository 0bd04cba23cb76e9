apiVersion: apps/v1
kind: Deployment
metadata:
  name: tuned
spec:
  replicas: 1
  selector:
    matchLabels:
      habitat-name: tuned
  template:
    metadata:
      labels:
        habitat-name: tuned
      annotations:
        habitat.sh/service: redis
        habitat.sh/group: tuned
        habitat.sh/topology: standalone
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/redis:4
        env:
        - name: HAB_REDIS
          value: '{"port": "7100", "requirepass": "an example, not a password"}'
        - name: HAB_LICENSE
          value: accept-no-persist
        - name: NODE_NAME
          valueFrom:
            fieldRef:
              fieldPath: spec.nodeName
        - name: TOKEN
          valueFrom:
            secretKeyRef:
              name: tokens
              key: redis
