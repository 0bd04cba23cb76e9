# All annotations that become flags, labels, or plain variables
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
  namespace: shop
spec:
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
      annotations:
        habitat.sh/service: web
        habitat.sh/group: blue
        habitat.sh/org: acme
        habitat.sh/topology: leader
        habitat.sh/leader-fenced-after: "12"
        habitat.sh/license: accept
        habitat.sh/bind: "db:postgresql.default@acme, cache:redis.blue"
        habitat.sh/binding-mode: relaxed
        habitat.sh/update-strategy: rolling
        habitat.sh/update-condition: track-channel
        habitat.sh/channel: stable
        habitat.sh/builder-url: https://bldr.example.com
        habitat.sh/builder-auth-secret: builder-token
        habitat.sh/service-update-period: "300"
        habitat.sh/ring: payments
        habitat.sh/ring-key: managed
        habitat.sh/gossip-port: "19638"
        habitat.sh/http-port: "19631"
        habitat.sh/ctl-port: "19632"
        habitat.sh/probes: readiness,startup
        habitat.sh/gateway-auth-secret: gateway-token
        habitat.sh/health-check-interval: "15"
        habitat.sh/shutdown-timeout: "20"
        habitat.sh/log-format: json
        habitat.sh/event-stream-application: shop
        habitat.sh/event-stream-environment: production
        habitat.sh/event-stream-site: frankfurt
        habitat.sh/event-stream-url: automate.example.com:4222
        habitat.sh/event-stream-token-secret: automate-token
        habitat.sh/event-meta: team=payments,tier=1
    spec:
      containers:
        - name: web
          image: registry.example.com/acme/web:1.0
