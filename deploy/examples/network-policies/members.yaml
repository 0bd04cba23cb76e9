# Admit the members of a cluster, its clients, and the controller. See docs/clustered-services.md.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: rabbitmq, namespace: shop}
spec:
  podSelector:
    matchLabels: {app: rabbitmq}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:  # the other members, on all ports
        - podSelector:
            matchLabels: {app: rabbitmq}
    - from:  # clients in this namespace, which may need a rule for their egress
        - podSelector: {}
      ports: [{port: 5672}]
    - from:  # the controller
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: habitat-webhook}
          podSelector:
            matchLabels: {app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/component: controller}
      ports: [{port: 9631}, {port: 9638}, {port: 9639}]
  egress:
    - to:
        - podSelector:
            matchLabels: {app: rabbitmq}
    - ports:  # DNS, which may run on the node
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
        - {port: 5353, protocol: UDP}  # OpenShift
        - {port: 5353, protocol: TCP}
