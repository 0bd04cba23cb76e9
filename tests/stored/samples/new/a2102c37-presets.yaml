# core/etcd 6.8.0, release 20261201000000.
# The image must contain Habitat. The webhook configures its Supervisor, ports, probes, and volumes.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: etcd
  namespace: shop
spec:
  replicas: 1
  minReadySeconds: 10  # a release that crashes soon after its start stops the rollout
  serviceName: etcd
  podManagementPolicy: Parallel  # no pod waits for another one to be Ready before it starts
  selector:
    matchLabels: {app: etcd}
  template:
    metadata:
      labels: {app: etcd}
      annotations:
        habitat.sh/service: etcd
        new.habitat.sh/recommended: "true"  # the next run of `new` keeps the settings for a new workload
        habitat.sh/ready-port: etcd  # a pod is not Ready before this port is open
        habitat.sh/data-volume: data
        habitat.sh/license: accept-no-persist  # accepts Chef's license for these pods
        # To change a default, remove "# " from the next line, and from the setting with its [table]:
        # habitat.sh/config: |
          # port = 7000
    spec:
      containers:
        - name: etcd
          # The nodes need this image. To pull it from your registry, write the registry before it.
          image: core/etcd:6.8.0-20261201000000
          ports:
            - {name: etcd, containerPort: 7000}
          resources:  # a node evicts pods without requests first; raise them as the data grows
            requests: {cpu: 100m, memory: 256Mi}
          env:
            - name: ETCD_AUTO_COMPACTION_RETENTION  # older revisions would fill the quota
              value: 10m
            - name: ETCD_QUOTA_BACKEND_BYTES  # writes stop before the volume is full
              value: "268435456"
            - name: ETCD_SNAPSHOT_COUNT  # this many writes stay in memory
              value: "10000"
            - name: MEMBER_NAME
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}
            - name: ETCDCTL_INSECURE_TRANSPORT
              value: "false"
            - name: ETCDCTL_INSECURE_SKIP_TLS_VERIFY  # the plan's certificates are self-signed
              value: "true"
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
---
apiVersion: v1
kind: Service
metadata:
  name: etcd
  namespace: shop
spec:
  selector: {app: etcd}
  ports:
    - {name: etcd, port: 7000}
