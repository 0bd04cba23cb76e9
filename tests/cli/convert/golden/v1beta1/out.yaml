apiVersion: v1
kind: Service
metadata:
  name: classic-headless
spec:
  clusterIP: None
  selector:
    habitat-name: classic
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: classic
spec:
  serviceName: classic-headless
  podManagementPolicy: Parallel
  replicas: 1
  selector:
    matchLabels:
      habitat-name: classic
  template:
    metadata:
      labels:
        habitat-name: classic
      annotations:
        habitat.sh/service: redis
        habitat.sh/group: classic
        habitat.sh/topology: standalone
        habitat.sh/bind: db:postgresql.default
        habitat.sh/config-secret: classic-settings
        habitat.sh/ring-key: classic-20180101000000
        habitat.sh/ring: classic-20180101000000
        habitat.sh/data-volume: persistent
    spec:
      containers:
      - name: habitat-service
        image: acme/redis:3.2
        env:
        - name: HAB_REDIS
          value: port = 7200
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: persistent
      labels:
        habitat-name: classic
    spec:
      accessModes:
      - ReadWriteOnce
      storageClassName: standard
      resources:
        requests:
          storage: 1Gi
