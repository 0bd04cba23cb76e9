# The annotations that name another object. Copy this file, and list it under
# `configurations` in your kustomization.yaml.
nameReference:
  - kind: ConfigMap
    fieldSpecs:
      - path: spec/template/metadata/annotations/habitat.sh\/config-map
  - kind: Secret
    fieldSpecs:
      - path: spec/template/metadata/annotations/habitat.sh\/builder-auth-secret
      - path: spec/template/metadata/annotations/habitat.sh\/config-secret
      - path: spec/template/metadata/annotations/habitat.sh\/event-stream-token-secret
      - path: spec/template/metadata/annotations/habitat.sh\/files-secret
      - path: spec/template/metadata/annotations/habitat.sh\/gateway-auth-secret
      # A new name is a new key, so generate this Secret without a hash.
      - path: spec/template/metadata/annotations/habitat.sh\/ring-key
  - kind: PersistentVolumeClaim
    fieldSpecs:
      - path: spec/template/metadata/annotations/habitat.sh\/data-claim
