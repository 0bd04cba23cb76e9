# Let injected pods reach each other, and DNS. Add whatever else your services call. See docs/rings.md.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: habitat-egress, namespace: shop}
spec:
  podSelector:
    matchExpressions: [{key: habitat.sh/service, operator: Exists}]
  policyTypes: [Egress]
  egress:
    - to:  # gossip, replication, and binds
        - podSelector:
            matchExpressions: [{key: habitat.sh/service, operator: Exists}]
      ports:
        - {port: 9638, protocol: UDP}
        - {port: 9638, protocol: TCP}
        - {port: 6379}
        - {port: 5432}
        - {port: 8080}
    - to:  # DNS
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: kube-system}
      ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
    - to:  # DNS on OpenShift
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: openshift-dns}
      ports: [{port: 5353, protocol: UDP}, {port: 5353, protocol: TCP}]
