# The volume must accept fsGroup, or be writable for UID 42. For a single pod, any class will do, with ReadWriteOnce.
# See docs/operate-clusters.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: elasticsearch-snapshots}
spec:
  storageClassName: shared
  accessModes: [ReadWriteMany]
  resources:
    requests: {storage: 30Gi}
