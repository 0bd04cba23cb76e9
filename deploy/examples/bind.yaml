# A provider and a consumer. The consumer binds to the provider's Service, so it
# keeps serving while the provider's pods are replaced (docs/binds.md).
#
# Each has its own ring, and the consumer gets only the provider's exports.
apiVersion: v1
kind: Service
metadata:
  name: sessions
spec:
  selector: {app: sessions}
  ports:
    - {name: memcached, port: 11211}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: sessions
spec:
  selector:
    matchLabels: {app: sessions}
  template:
    metadata:
      labels: {app: sessions}
      annotations:
        habitat.sh/service: memcached
        habitat.sh/group: production
        # Accepts Chef's license for this pod.
        habitat.sh/license: accept-no-persist
    spec:
      containers:
        - name: memcached
          # Built by `habitat-webhook image core/memcached`, which prints its
          # tag.
          image: registry.example.com/core/memcached:1.6.9-20260101000000
          ports:
            - {name: memcached, containerPort: 11211}
          resources:
            requests: {cpu: 250m, memory: 256Mi}
            limits: {memory: 512Mi}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  replicas: 2
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
      annotations:
        habitat.sh/service: shop
        habitat.sh/group: production
        # NAME:service/SERVICE. The package's plan declares NAME in pkg_binds.
        # With an unknown name, the Supervisor exits.
        # Separate several binds by commas.
        habitat.sh/bind: sessions:service/sessions
        # strict: the shop starts when it has the bind. relaxed: it starts at once.
        habitat.sh/binding-mode: strict
        # Accepts Chef's license for these pods.
        habitat.sh/license: accept-no-persist
    spec:
      containers:
        - name: shop
          # Built by `habitat-webhook image acme/shop`, which prints its tag.
          image: registry.example.com/acme/shop:1.4.0-20260101000000
          ports:
            - {name: http, containerPort: 8080}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
