apiVersion: apps/v1
kind: Deployment
metadata:
  name: ledger-db
spec:
  replicas: 1
  selector:
    matchLabels:
      habitat-name: ledger-db
  template:
    metadata:
      labels:
        habitat-name: ledger-db
      annotations:
        habitat.sh/service: postgresql
        habitat.sh/group: books
        habitat.sh/topology: standalone
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/postgresql:9.6
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ledger
spec:
  replicas: 2
  selector:
    matchLabels:
      habitat-name: ledger
  template:
    metadata:
      labels:
        habitat-name: ledger
      annotations:
        habitat.sh/service: ledger
        habitat.sh/topology: standalone
        habitat.sh/bind: database:postgresql.books,cache:redis.default
        habitat.sh/ring: default
    spec:
      containers:
      - name: habitat-service
        image: acme/ledger:7
---
# Still selects the pods: they keep this label.
apiVersion: v1
kind: Service
metadata: {name: ledger}
spec:
  type: NodePort
  selector: {habitat-name: ledger}
  ports: [{name: web, port: 8080}]
