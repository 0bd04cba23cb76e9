apiVersion: v1
kind: List
metadata: {resourceVersion: ""}
items:
  - apiVersion: apps/v1
    kind: Deployment
    metadata:
      name: basket
      namespace: shop
      labels:
        app: basket
      annotations:
        example.com/owner: shop
    spec:
      replicas: 1
      selector:
        matchLabels:
          habitat-name: basket
      template:
        metadata:
          labels:
            habitat-name: basket
          annotations:
            habitat.sh/service: basket
            habitat.sh/topology: standalone
            habitat.sh/ring: default
        spec:
          containers:
            - name: habitat-service
              image: acme/basket:1
  - apiVersion: networking.k8s.io/v1
    kind: NetworkPolicy
    metadata: {name: gossip, namespace: shop}
    spec:
      podSelector: {matchLabels: {habitat: "true", topology: leader}}
