# A file of the operator's early days. Only the Habitat at its end, as some tutorials wrote it, is one.
apiVersion: habitat.sh/v1
kind: ServiceGroup
metadata: {name: early}
spec: {count: 1, image: "acme/true:1", habitat: {topology: standalone, config: early-settings}}
---
apiVersion: habitat.sh/v1
kind: HabitatPromotion
metadata: {name: promote}
spec: {habitatName: early, oldChannel: staging, newChannel: production}
---
apiVersion: v1
kind: Service
metadata: {name: all}
spec: {selector: {habitat: "true"}, ports: [{port: 80}]}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: tutorial
spec:
  replicas: 1
  selector:
    matchLabels:
      habitat-name: tutorial
  template:
    metadata:
      labels:
        habitat-name: tutorial
      annotations:
        habitat.sh/service: tutorial
        habitat.sh/topology: standalone
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/tutorial
