# acme/ledger 6.8.0, release 20261201000000.
# The image must contain Habitat. The webhook configures its Supervisor, ports, probes, and volumes.
# The pods have no volumes, so their data is lost when all of them stop. --storage SIZE adds volumes.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ledger
  namespace: shop
  annotations:  # tells the next run of `new` which settings came from --config
    new.habitat.sh/last-config-flags: workers = 4
spec:
  replicas: 1
  minReadySeconds: 10  # a release that crashes soon after its start stops the rollout
  strategy:
    rollingUpdate: {maxUnavailable: 0}  # an old pod stops only when a new one is available
  selector:
    matchLabels: {app: ledger}
  template:
    metadata:
      labels: {app: ledger}
      annotations:
        habitat.sh/service: ledger
        habitat.sh/ready-port: ledger  # a pod is not Ready before this port is open
        habitat.sh/license: accept-no-persist  # accepts Chef's license for these pods
        habitat.sh/config: |
          workers = 4
          timeout = 300
        # To see the default configuration: habitat-webhook new acme-ledger-6.8.0-20261201000000-x86_64-linux.hart --defaults
    spec:
      containers:
        - name: ledger
          # The nodes need this image. To pull it from your registry, write the registry before it.
          image: acme/ledger:6.8.0-20261201000000
          ports:
            - {name: ledger, containerPort: 7000}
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
