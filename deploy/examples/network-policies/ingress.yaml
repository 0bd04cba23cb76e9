# Admit the traffic of rings. The ports 6379, 5432, and 8080 stand for those of your services. See docs/rings.md.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: habitat, namespace: shop}
spec:
  podSelector:
    matchExpressions: [{key: habitat.sh/service, operator: Exists}]
  policyTypes: [Ingress]
  ingress:
    - from:  # the other members
        - podSelector:
            matchExpressions: [{key: habitat.sh/service, operator: Exists}]
      ports:
        - {port: 9638, protocol: UDP}
        - {port: 9638, protocol: TCP}
    - from:  # the controller
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: habitat-webhook}
          podSelector:
            matchLabels: {app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/component: controller}
      ports:
        - {port: 9631, protocol: TCP}
        - {port: 9638, protocol: TCP}
        - {port: 9639, protocol: TCP}
    - from:  # replication, clients, and the controller's checks
        - podSelector: {}  # add other clients, such as your ingress controller
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: habitat-webhook}
          podSelector:
            matchLabels: {app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/component: controller}
      ports: [{port: 6379}, {port: 5432}, {port: 8080}]
