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
        habitat.sh/data-volume: data
        habitat.sh/license: accept-no-persist  # accepts Chef's license for these pods
        # To change a default, remove "# " from the next line, and from the setting with its [table]:
        # habitat.sh/config: |
          # threads = 1
    spec:
      containers:
        - name: ledger
          # The nodes need this image. To pull it from your registry, write the registry before it.
          image: acme/ledger:6.8.0-20261201000000
          # The package declares no ports. If it has clients, add its port:
          # ports:
          #   - {name: http, containerPort: PORT}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
---
# Gives each Ready pod a name in DNS, and lets clients reach these pods on any port.
apiVersion: v1
kind: Service
metadata:
  name: ledger
  namespace: shop
  annotations: {new.habitat.sh/generated: "true"}
spec:
  clusterIP: None
  selector: {app: ledger}
