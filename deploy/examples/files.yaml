# Files for a service: every key of the Secret becomes a file in
# /hab/svc/nginx/files.
#
# The Supervisor takes ownership of these files, so they cannot be a read-only
# mount. An init container (the same image, nothing to download) copies them
# into a volume of the pod. So only new pods get a changed Secret.
apiVersion: v1
kind: Secret
metadata:
  name: nginx-files
stringData:
  htpasswd: |
    demo:$apr1$example$notARealHashOnlyAnExample
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: nginx
spec:
  selector:
    matchLabels: {app: nginx}
  template:
    metadata:
      labels: {app: nginx}
      annotations:
        habitat.sh/service: nginx
        habitat.sh/files-secret: nginx-files
        # Accepts Chef's license for this pod.
        habitat.sh/license: accept-no-persist
    spec:
      containers:
        - name: nginx
          # Built by `habitat-webhook image core/nginx`, which prints its tag.
          image: registry.example.com/core/nginx:1.13.10-20260101000000
          ports:
            - {name: http, containerPort: 80}
          resources:
            requests: {cpu: 50m, memory: 96Mi}
            limits: {memory: 192Mi}
