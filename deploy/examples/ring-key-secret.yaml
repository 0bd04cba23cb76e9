# A ring with a key of your own. All members need the same key: pods with
# another one never join, and their Supervisors do not report it.
#
# Create your own key. Never use this one:
#   hab ring key generate vault
#   kubectl create secret generic vault-ring --from-file=ring-key=<the file that was written>
# To change the key, all pods of the ring must stop: docs/security.md#rotate-a-key.
apiVersion: v1
kind: Secret
metadata:
  name: vault-ring
stringData:
  ring-key: |
    SYM-SEC-1
    vault-20260101000000

    YW4gZXhhbXBsZSBrZXksIG5vdCBmb3IgcmVhbCB1c2U=
---
# Lets the controller read this one Secret. Otherwise it cannot repair the ring,
# or appoint its leaders.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: habitat-webhook-vault-ring
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [vault-ring]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: habitat-webhook-vault-ring
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: habitat-webhook-vault-ring
subjects:
  - kind: ServiceAccount
    name: habitat-webhook-controller
    namespace: habitat-webhook
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: vault
spec:
  replicas: 3
  selector:
    matchLabels: {app: vault}
  template:
    metadata:
      labels: {app: vault}
      annotations:
        habitat.sh/service: vault
        habitat.sh/ring: vault
        habitat.sh/ring-key: vault-ring
        # Accepts Chef's license for these pods.
        habitat.sh/license: accept-no-persist
    spec:
      containers:
        - name: vault
          # Built by `habitat-webhook image core/vault`, which prints its tag.
          image: registry.example.com/core/vault:1.3.2-20260101000000
          ports:
            - {name: vault, containerPort: 8200}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 256Mi}
