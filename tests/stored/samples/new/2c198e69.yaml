# acme/ledger 6.8.0, release 20261201000000.
# The image must contain Habitat. The webhook configures its Supervisor, ports, probes, and volumes.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: ledger
  namespace: shop
spec:
  replicas: 1
  minReadySeconds: 10  # a release that crashes soon after its start stops the rollout
  serviceName: ledger
  podManagementPolicy: Parallel  # no pod waits for another one to be Ready before it starts
  selector:
    matchLabels: {app: ledger}
  template:
    metadata:
      labels: {app: ledger}
      annotations:
        habitat.sh/service: ledger
        new.habitat.sh/recommended: private-files  # the service owns its volume, and its private files stay private
        habitat.sh/ready-port: ledger  # a pod is not Ready before this port is open
        habitat.sh/data-volume: data
        habitat.sh/license: accept-no-persist  # accepts Chef's license for these pods
        # To change a default, remove "# " from the next line, and from the setting with its [table]:
        # habitat.sh/config: |
          # port = 7000
    spec:
      containers:
        - name: ledger
          # The nodes need this image. To pull it from your registry, write the registry before it.
          image: acme/ledger:6.8.0-20261201000000
          ports:
            - {name: ledger, containerPort: 7000}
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
  name: ledger
  namespace: shop
spec:
  selector: {app: ledger}
  ports:
    - {name: ledger, port: 7000}
