apiVersion: apps/v1
kind: Deployment
metadata:
  name: agent
  namespace: kube-system
spec:
  replicas: 0
  selector:
    matchLabels:
      habitat-name: agent
  template:
    metadata:
      labels:
        habitat-name: agent
      annotations:
        habitat.sh/service: agent
        habitat.sh/topology: standalone
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/agent:1
