# A pod as `kubectl get -o yaml` shows an injected one, its group changed: injected anew, its peers forgotten.
apiVersion: v1
kind: Pod
metadata:
  name: copy
  namespace: shop
  labels: {habitat.sh/ring: default, habitat.sh/service: web, habitat.sh/group: blue, habitat.sh/topology: standalone}
  annotations:
    habitat.sh/service: web
    habitat.sh/group: green
    habitat.sh/license: accept-no-persist
    habitat.sh/peers: "10.244.0.7\n10.244.0.8\n"
    habitat.sh/injected: '{"version":"0.1.0","container":"web","digest":"0","added":{"args":["--group=blue","--peer-watch-file=/habitat/peers","--sys-ip-address=$(POD_IP)"],"env":["POD_IP","POD_NAME"],"volumes":["habitat-peers"],"volumeMounts":["/habitat"],"labels":["habitat.sh/ring","habitat.sh/service","habitat.sh/group","habitat.sh/topology"]},"created":["args","env","readinessProbe","volumes","volumeMounts","labels"],"sums":{"env":[798631208,2645908018],"readinessProbe":[1903656130,4150667020],"volumes":[3846790771],"volumeMounts":[550353942],"labels":[1052860110,1199329878,4134804917,2511422538]}}'
spec:
  containers:
    - name: web
      image: registry.example.com/acme/web:1.0
      args: [--group=blue, --peer-watch-file=/habitat/peers, --sys-ip-address=$(POD_IP)]
      env:
        - {name: POD_IP, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: status.podIP}}}
        - {name: POD_NAME, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}}
      readinessProbe:
        httpGet: {path: /services/web/blue/health, port: 9631, scheme: HTTP}
        periodSeconds: 3
        timeoutSeconds: 5
        failureThreshold: 3
        successThreshold: 1
      volumeMounts:
        - {name: habitat-peers, mountPath: /habitat, readOnly: true}
  volumes:
    - name: habitat-peers
      downwardAPI:
        defaultMode: 420
        items:
          - path: peers
            fieldRef: {apiVersion: v1, fieldPath: "metadata.annotations['habitat.sh/peers']"}
