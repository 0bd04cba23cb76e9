# yaml-language-server: $schema=../../policy.schema.json
# For one team with one cluster: defaults for all pods, and few rules.
#
# This policy accepts Chef's license for all pods. Read it first: https://www.chef.io/end-user-license-agreement
apiVersion: policy.habitat.sh/v1
kind: Policy
sidecars: [log-shipper]
rules:
  - name: same-everywhere
    description: Defaults for all pods. A pod or its namespace can override them.
    defaults:
      license: accept-no-persist
      channel: stable
      log-format: json
      health-check-interval: 30

  - name: own-images-need-no-annotation
    description: Pods with our Redis image join the ring, even if their chart does not know Habitat.
    match:
      images: ["registry.example.com/habitat/redis:*"]
    inject: true
    defaults:
      service: redis

  - name: images-do-not-change
    description: A package that is updated in a running pod is lost when the pod is replaced.
    action: warn
    deny:
      update-strategy: [at-once, rolling]
    message: Roll out a new image instead.
