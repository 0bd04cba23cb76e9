# One ring for several namespaces: a platform team runs it, and an application
# joins it.
#
# Add the ring to the Helm values of the installation, rings.shared:
# [{ring: shared.habitat-infra, namespaces: [YOUR-NAMESPACE]}]. Otherwise the
# application's pods are refused. For NetworkPolicies, see docs/rings.md.
apiVersion: v1
kind: Namespace
metadata:
  name: habitat-infra
  labels:
    habitat.sh/injection: enabled
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cache
  namespace: habitat-infra
spec:
  replicas: 3
  selector:
    matchLabels: {app: cache}
  template:
    metadata:
      labels: {app: cache}
      annotations:
        habitat.sh/service: redis
        habitat.sh/topology: leader
        # Another pod takes over before a crashed leader restarts. Needs
        # Supervisor 1.6.491 or newer.
        habitat.sh/restart-delay: "10"
        # The time to save the data when a new leader restarts the service.
        habitat.sh/shutdown-timeout: "60"
        # Other pods may connect without a password. A leader without a follower
        # refuses writes, so that it stops when it is cut off.
        habitat.sh/config: |
          protected-mode = "no"
          min-slaves-to-write = 1
        # If others in this ring run redis, too, they need another group.
        habitat.sh/group: platform
        habitat.sh/ring: shared
        # The controller creates the ring's key in each namespace that joins.
        # Accepts Chef's license for these pods.
        habitat.sh/license: accept-no-persist
    spec:
      containers:
        - name: redis
          # Built by `habitat-webhook image core/redis`, which prints its tag.
          image: registry.example.com/core/redis:4.0.14-20260101000000
          ports:
            - {name: redis, containerPort: 6379}
          # A follower is Ready only when it has the leader's data. Otherwise a
          # rollout can lose all of it.
          readinessProbe:
            exec:
              command:
                - /bin/sh
                - -c
                - redis-cli ping | grep -q PONG && redis-cli info replication | grep -Eq "^(role:master|master_link_status:up)"
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 2
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
---
# A drain evicts one member at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: cache
  namespace: habitat-infra
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: cache}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: billing
  namespace: habitat-demo
spec:
  replicas: 2
  selector:
    matchLabels: {app: billing}
  template:
    metadata:
      labels: {app: billing}
      annotations:
        habitat.sh/service: billing
        # The ring `shared` of the namespace habitat-infra.
        habitat.sh/ring: shared.habitat-infra
        # A bind finds service groups in the whole ring, also in other namespaces.
        # In a leader group, `first` is the leader, so it changes only with that.
        habitat.sh/bind: cache:redis.platform
        # Accepts Chef's license for these pods.
        habitat.sh/license: accept-no-persist
    spec:
      containers:
        - name: billing
          # Built by `habitat-webhook image acme/billing`, which prints its tag.
          image: registry.example.com/acme/billing:2.1.0-20260101000000
          ports:
            - {name: http, containerPort: 8080}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
