# core/redis 8.2.1, release 20261102120000.
# The image must contain Habitat. The webhook configures its Supervisor, ports, probes, and volumes.
# Builder did not send the package itself, so its hooks and its use of data are not known.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis
spec:
  replicas: 3
  minReadySeconds: 10  # a release that crashes soon after its start stops the rollout
  serviceName: redis
  podManagementPolicy: Parallel  # no pod waits for another one to be Ready before it starts
  selector:
    matchLabels: {app: redis}
  template:
    metadata:
      labels: {app: redis}
      annotations:
        habitat.sh/service: redis
        habitat.sh/topology: leader  # the pods elect a leader
        habitat.sh/shutdown-timeout: "60"  # seconds to save its data when a new leader restarts the service
        # Another pod takes over before a crashed leader restarts (Supervisor 1.6.491 or newer).
        habitat.sh/restart-delay: "10"
        habitat.sh/leader-fenced-after: "12"  # seconds after which a leader that has lost its followers refuses writes
        habitat.sh/data-volume: data
        habitat.sh/health-check-interval: "5"  # seconds between runs of a health-check hook
        habitat.sh/license: accept-no-persist  # accepts Chef's license for these pods
        # min-slaves-to-write: a leader without a follower refuses writes, so it stops when it is cut off.
        # appendonly: a power failure loses only the last two seconds; never add this to a Redis that has data.
        habitat.sh/config: |
          min-slaves-to-write = 1
          appendonly = "yes"
        # To see the default configuration: habitat-webhook new core/redis --defaults
    spec:
      topologySpreadConstraints:  # prefer a different node for each pod
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: redis}
      affinity:  # prefer a different zone, too, if the nodes have zones
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector:
                  matchLabels: {app: redis}
      containers:
        - name: redis
          image: registry.example.com/core/redis:8.2.1-20261102120000
          ports:
            - {name: redis, containerPort: 6379}
            - {name: cluster, containerPort: 16379}
          resources:  # a node evicts pods without requests first; raise them as the data grows
            requests: {cpu: 100m, memory: 128Mi}
          readinessProbe:
            exec:
              command:
                - /bin/sh
                - "-c"
                - redis-cli ping | grep -q PONG && redis-cli info replication | grep -Eq "^(role:master|master_link_status:up)"
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 2
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
---
# Reaches all members.
apiVersion: v1
kind: Service
metadata:
  name: redis
spec:
  selector: {app: redis}
  ports:
    - {name: redis, port: 6379}
    - {name: cluster, port: 16379}
---
# Reaches only the leader, for example for writes. The controller keeps the label on the pod that leads.
apiVersion: v1
kind: Service
metadata:
  name: redis-leader
spec:
  selector: {app: redis, habitat.sh/leader: "true"}
  ports:
    - {name: redis, port: 6379}
    - {name: cluster, port: 16379}
---
# Reaches the Ready members that do not lead, for example for reads.
apiVersion: v1
kind: Service
metadata:
  name: redis-followers
spec:
  selector: {app: redis, habitat.sh/follower: "true"}
  ports:
    - {name: redis, port: 6379}
    - {name: cluster, port: 16379}
---
# A drain evicts one pod at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: redis
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: redis}
