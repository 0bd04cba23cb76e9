# Which container runs the Supervisor is not said: the error lists them. Above, the sidecar is known and set aside.
apiVersion: v1
kind: Pod
metadata:
  name: known-sidecar
  namespace: shop
  annotations: {habitat.sh/service: web, habitat.sh/license: accept-no-persist}
spec:
  containers:
    - {name: istio-proxy, image: registry.example.com/istio/proxyv2:1.30}
    - {name: web, image: registry.example.com/acme/web:1.0}
---
apiVersion: v1
kind: Pod
metadata:
  name: ambiguous
  namespace: shop
  annotations: {habitat.sh/service: web, habitat.sh/license: accept-no-persist}
spec:
  containers:
    - {name: shop, image: registry.example.com/acme/shop:1.0}
    - {name: api, image: registry.example.com/acme/api:1.0}
