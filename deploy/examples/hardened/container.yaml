# The fields that kustomization.yaml copies into each container. kustomize does
# not print this object.
apiVersion: example.com/v1
kind: Container
metadata:
  name: hardened
  annotations:
    config.kubernetes.io/local-config: "true"
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL, NET_RAW]}  # some rules require NET_RAW by name
