# acme/ledger 6.8.0, release 20261201000000.
# The image must contain Habitat. The webhook configures its Supervisor, ports, probes, and volumes.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ledger
  namespace: shop
spec:
  replicas: 3
  minReadySeconds: 10  # a release that crashes soon after its start stops the rollout
  serviceName: ledger-members
  podManagementPolicy: Parallel  # no pod waits for another one to be Ready before it starts
  selector:
    matchLabels: {app: ledger}
  template:
    metadata:
      labels: {app: ledger}
      annotations:
        habitat.sh/service: ledger
        habitat.sh/resolve-members: "true"  # the pods can resolve the host names of each other
        habitat.sh/config-update: rollout  # a changed ConfigMap or Secret restarts no running member
        habitat.sh/ready-port: ledger  # a pod is not Ready before this port is open
        habitat.sh/data-volume: data
        habitat.sh/license: accept-no-persist  # accepts Chef's license for these pods
        # To change a default, remove "# " from the next line, and from the setting with its [table]:
        # habitat.sh/config: |
          # port = 7000
    spec:
      topologySpreadConstraints:  # prefer a different node for each pod
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: ledger}
      affinity:  # prefer a different zone, too, if the nodes have zones
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app: ledger}
      containers:
        - name: ledger
          # The nodes need this image. To pull it from your registry, write the registry before it.
          image: acme/ledger:6.8.0-20261201000000
          ports:
            - {name: ledger, containerPort: 7000}
          env:
            - name: CLUSTER_SIZE
              value: "3"
            - name: CLUSTER_MEMBERS
              value: ledger-0 ledger-1 ledger-2
          volumeMounts:
            - {name: data, mountPath: /hab/svc/ledger/var, subPath: var}  # the volume also keeps this folder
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
  name: ledger
  namespace: shop
spec:
  selector: {app: ledger}
  ports:
    - {name: ledger, port: 7000}
---
# Gives each pod a name in DNS. It is not for clients.
apiVersion: v1
kind: Service
metadata:
  name: ledger-members
  namespace: shop
spec:
  clusterIP: None
  publishNotReadyAddresses: true  # the members have to find each other before they can be Ready
  selector: {app: ledger}
  ports:
    - {name: ledger, port: 7000}
---
# A drain evicts one pod at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ledger
  namespace: shop
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: ledger}
