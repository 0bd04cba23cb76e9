# Binds to Services beside one to a group. The bind in the container's own args wins over the annotation.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shop
spec:
  selector:
    matchLabels: {app: shop}
  template:
    metadata:
      labels: {app: shop}
      annotations:
        habitat.sh/service: shop
        habitat.sh/ring: shop
        habitat.sh/license: accept-no-persist
        habitat.sh/bind: backend:service/web:http, database:service/postgresql-leader.data, cache:memcached.default, queue:service/queue
    spec:
      containers:
        - name: shop
          image: registry.example.com/acme/shop:1.4.0
          args: [--bind=queue:rabbitmq.default]
