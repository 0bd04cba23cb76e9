apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: 9lives
spec:
  podManagementPolicy: Parallel
  replicas: 1
  selector:
    matchLabels:
      habitat-name: 9lives
  template:
    metadata:
      labels:
        habitat-name: 9lives
      annotations:
        habitat.sh/service: archive
        habitat.sh/topology: standalone
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/archive:2
        volumeMounts:
        - name: persistent
          mountPath: /srv/archive
  volumeClaimTemplates:
  - apiVersion: v1
    kind: PersistentVolumeClaim
    metadata:
      name: persistent
      labels:
        habitat-name: 9lives
    spec:
      accessModes:
      - ReadWriteOnce
      storageClassName: ""
      resources:
        requests:
          storage: 500Mi
