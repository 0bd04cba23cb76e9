apiVersion: v1
kind: Service
metadata:
  name: store-headless
spec:
  clusterIP: None
  selector:
    habitat-name: store
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: store
spec:
  serviceName: store-headless
  podManagementPolicy: Parallel
  replicas: 3
  selector:
    matchLabels:
      habitat-name: store
  template:
    metadata:
      labels:
        habitat-name: store
      annotations:
        habitat.sh/service: redis
        habitat.sh/group: store
        habitat.sh/topology: leader
        habitat.sh/ring: default
        habitat.sh/data-volume: persistent
    spec:
      containers:
      - name: habitat-service
        image: acme/redis:4
        env:
        - name: HAB_REDIS
          value: '{"protected-mode": "no"}'
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: persistent
      labels:
        habitat-name: store
    spec:
      accessModes:
      - ReadWriteOnce
      storageClassName: fast
      resources:
        requests:
          storage: 5Gi
