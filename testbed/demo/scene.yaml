# The demo: a proxy, a web service, and a database with a leader.
# These are plain Deployments. Edit them, and select Apply.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: demo-web
spec:
  replicas: 2
  selector:
    matchLabels: {app: demo-web}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 2}
  template:
    metadata:
      labels: {app: demo-web}
      annotations:
        habitat.sh/service: web
        # The demo shares one ring, to show how a split heals. Without this
        # line, each service has a ring of its own, and keeps its secrets.
        habitat.sh/ring: demo
        # This Service leads to the leader of the database.
        habitat.sh/bind: database:service/demo-db-leader
        habitat.sh/config-map: demo-web
        # Accepts Chef's license for these pods.
        habitat.sh/license: accept-no-persist
    spec:
      containers:
        - name: web
          image: registry.example.com/demo/web:1.0.0
          ports:
            - {name: http, containerPort: 8080}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: demo-proxy
spec:
  replicas: 2
  selector:
    matchLabels: {app: demo-proxy}
  template:
    metadata:
      labels: {app: demo-proxy}
      annotations:
        habitat.sh/service: proxy
        habitat.sh/ring: demo
        # The proxy gets the address of the Service, which no rollout changes.
        habitat.sh/bind: backend:service/demo-web
        # Accepts Chef's license for these pods.
        habitat.sh/license: accept-no-persist
    spec:
      containers:
        - name: proxy
          image: registry.example.com/demo/proxy:3.0.0
          ports:
            - {name: http, containerPort: 8000}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: demo-db
spec:
  replicas: 3
  selector:
    matchLabels: {app: demo-db}
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  template:
    metadata:
      labels: {app: demo-db}
      annotations:
        habitat.sh/service: db
        habitat.sh/ring: demo
        habitat.sh/topology: leader
        # The health check passes only when a follower has the data.
        habitat.sh/checks-replication: "true"
        habitat.sh/health-check-interval: "1"
        # Accepts Chef's license for these pods.
        habitat.sh/license: accept-no-persist
        # Only the simulation reads this. As in our PostgreSQL, a write
        # is acknowledged when a follower has it, too.
        simulated.service/behavior: >-
          {"synchronous": true, "fenced_by_followers": true,
          "prints_position": true, "hooks": ["reconfigure", "health-check"]}
    spec:
      containers:
        - name: db
          image: registry.example.com/demo/db:2.0.0
          ports:
            - {name: db, containerPort: 5432}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: demo-db}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: demo-web
data:
  user.toml: |
    greeting = "Hello"
---
# The client sends its page requests to this Service.
apiVersion: v1
kind: Service
metadata:
  name: demo-proxy
spec:
  selector: {app: demo-proxy}
  ports:
    - {name: http, port: 8000}
---
# The proxy binds to this Service, and passes the requests on to it.
apiVersion: v1
kind: Service
metadata:
  name: demo-web
spec:
  selector: {app: demo-web}
  ports:
    - {name: http, port: 8080}
---
# web binds to this Service, and the client sends its writes to it. The
# controller keeps the label habitat.sh/leader on the pod that leads.
apiVersion: v1
kind: Service
metadata:
  name: demo-db-leader
spec:
  selector: {app: demo-db, habitat.sh/leader: "true"}
  ports:
    - {name: db, port: 5432}
---
# With these budgets, a drain evicts one pod of each group at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: demo-proxy
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: demo-proxy}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: demo-web
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: demo-web}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: demo-db
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: demo-db}
