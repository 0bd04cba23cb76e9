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
        habitat.sh/config-from-env: etcd-token=SETTING_ETCD_TOKEN
        # To change a default, remove "# " from the next line, and from the setting with its [table]:
        # habitat.sh/config: |
          # port = 7000
    spec:
      containers:
        - name: etcd
          image: core/etcd:6.8.0-20261201000000
          imagePullPolicy: Never  # remove this if you write your registry before the image
          ports:
            - {name: etcd, containerPort: 7000}
          resources:  # a node evicts pods without requests first; raise them as the data grows
            requests: {cpu: 100m, memory: 256Mi}
          env:
            - name: ETCD_AUTO_COMPACTION_RETENTION  # older revisions would fill the quota
              value: 10m
            - name: ETCD_QUOTA_BACKEND_BYTES  # writes stop before the volume is full
              value: "2684354560"
            - name: ETCD_SNAPSHOT_COUNT  # this many writes stay in memory
              value: "10000"
            - name: MEMBER_NAME
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}
            - name: ETCDCTL_INSECURE_TRANSPORT
              value: "false"
            - name: ETCDCTL_INSECURE_SKIP_TLS_VERIFY  # the plan's certificates are self-signed
              value: "true"
            - name: SETTING_ETCD_TOKEN
              valueFrom:
                secretKeyRef: {name: own, key: token}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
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
---
# The service has no login, so only its own namespace may connect. Admit other clients with a second policy.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: etcd-own-namespace
  namespace: shop
spec:
  podSelector:
    matchLabels: {app: etcd}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {}}]
    - from: [{namespaceSelector: {}}]  # the controller and the ring, which need a token or a key
      ports:
        - {port: hab-http, protocol: TCP}
        - {port: hab-gossip-tcp, protocol: TCP}
        - {port: hab-gossip-udp, protocol: UDP}
