# A leader and two followers. All three pods gossip in one ring, and the controller
# replaces the leader when it fails.
#
# A group of three survives the loss of one member. The pods have no volumes, so
# the data is lost if all of them stop at the same time: docs/leaders.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redis-leader
spec:
  replicas: 3
  selector:
    matchLabels: {app: redis-leader}
  strategy:
    # One pod at a time. An old pod stops only when a new one is Ready, and so
    # has the data.
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  template:
    metadata:
      labels: {app: redis-leader}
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
        habitat.sh/group: production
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
      # Spreads the members over nodes, so that a failed node affects only one.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: redis-leader}
      # Spreads them over zones, too. A second constraint above would turn off
      # both on nodes that have no zone.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app: redis-leader}
---
# A drain evicts one member at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: redis-leader
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: redis-leader}
