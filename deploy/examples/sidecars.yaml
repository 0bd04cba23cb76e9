# A pod with a native sidecar (an init container with restartPolicy Always) and
# a second container. Only one container runs the Supervisor. habitat.sh/container
# names it, which is optional here, because it has the name of the service.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redis-exporter
spec:
  selector:
    matchLabels: {app: redis-exporter}
  template:
    metadata:
      labels: {app: redis-exporter}
      annotations:
        habitat.sh/service: redis
        habitat.sh/group: observed
        habitat.sh/container: redis
        # Accepts Chef's license for this pod.
        habitat.sh/license: accept-no-persist
    spec:
      initContainers:
        - name: log-shipper
          image: fluent/fluent-bit:3.1.9
          restartPolicy: Always
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL, NET_RAW]}
          resources:
            requests: {cpu: 20m, memory: 32Mi}
            limits: {memory: 64Mi}
      containers:
        - name: exporter
          image: oliver006/redis_exporter:v1.62.0
          ports:
            - {name: metrics, containerPort: 9121}
          readinessProbe:
            tcpSocket: {port: metrics}
            periodSeconds: 10
          resources:
            requests: {cpu: 20m, memory: 32Mi}
            limits: {memory: 64Mi}
        - name: redis
          # Built by `habitat-webhook image core/redis`, which prints its tag.
          image: registry.example.com/core/redis:4.0.14-20260101000000
          ports:
            - {name: redis, containerPort: 6379}
          # The webhook keeps your own probe. Only the readiness and startup
          # probes are added.
          livenessProbe:
            exec: {command: [redis-cli, ping]}
            initialDelaySeconds: 30
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
