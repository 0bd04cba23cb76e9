# Persistent data: a StatefulSet whose volumeClaimTemplate is mounted at
# /hab/svc/postgresql/data.
#
# habitat.sh/data-volume names a volume of the pod, or a volumeClaimTemplate. In
# a Deployment, habitat.sh/data-claim names a PersistentVolumeClaim and needs no
# entry under `volumes`. Run one replica then, with the strategy Recreate.
apiVersion: v1
kind: Service
metadata:
  name: postgresql
spec:
  clusterIP: None
  selector: {app: postgresql}
  ports:
    - {name: postgresql, port: 5432}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: postgresql
spec:
  serviceName: postgresql
  replicas: 1
  selector:
    matchLabels: {app: postgresql}
  template:
    metadata:
      labels: {app: postgresql}
      annotations:
        habitat.sh/service: postgresql
        habitat.sh/data-volume: data
        # Accepts Chef's license for these pods.
        habitat.sh/license: accept-no-persist
    spec:
      # The webhook adds fsGroup 42, because Habitat's images run services as
      # user and group 42. It keeps an fsGroup that you set.
      containers:
        - name: postgresql
          # Built by `habitat-webhook image core/postgresql`, which prints its
          # tag.
          image: registry.example.com/core/postgresql:9.6.24-20260101000000
          ports:
            - {name: postgresql, containerPort: 5432}
          resources:
            requests: {cpu: 250m, memory: 256Mi}
            limits: {memory: 512Mi}
      # The Supervisor gives its service only 8 of these seconds to stop:
      # docs/start-and-stop.md#stopping-a-pod.
      terminationGracePeriodSeconds: 30
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
