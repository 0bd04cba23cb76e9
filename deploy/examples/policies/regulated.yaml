# yaml-language-server: $schema=../../policy.schema.json
# For a cluster that is audited: a service in production keeps its release, and the license must be accepted explicitly.
# No rule limits the flag --auto-update, which updates the Supervisor itself, and gets only a warning. To prevent every
# download, also block Builder with a NetworkPolicy.
apiVersion: policy.habitat.sh/v1
kind: Policy
sharedRings: [shared.habitat-infra]
rules:
  - name: sandboxes-are-free
    description: Namespaces for experiments. The rules below do not apply to them.
    match:
      namespaces: ["sandbox-*"]
    defaults:
      group: sandbox

  - name: gossip-is-encrypted
    match:
      namespaces: ["!sandbox-*"]
    force:
      ring-key: managed
    deny:
      entrypoint: [custom]  # A container's own command could get around the other conditions of a rule.
    message: The controller creates the ring's key. Do not use your own.

  - name: production
    description: The Supervisor does not update a service at run time, and every pod names its team.
    match:
      namespaceSelector:
        matchExpressions:
          - {key: tier, operator: In, values: [production, staging]}
          - {key: exempt, operator: DoesNotExist}
    force:
      channel: stable
      update-strategy: none
      builder-url: https://bldr.example.com
    require: [license, group]
    allow:
      group: ["team-*"]
      probes: [readiness, startup, liveness]
      shutdown-timeout: {min: 1, max: 120}
      discovery: [managed, dns]
    deny:
      entrypoint: [custom]
      http-port: {max: 1023}
      gossip-port: {max: 1023}
    message: Ask the platform team for an exemption.

  - name: approved-images
    description: Images from other registries are refused, including those of sidecars.
    match:
      namespaceSelector:
        matchLabels: {tier: production}
      images: ["!registry.example.com/*"]
    refuse: images of production come from registry.example.com

  - name: no-supervisor-in-batch
    description: Jobs never end under a Supervisor.
    match:
      podSelector:
        matchExpressions:
          - {key: batch.kubernetes.io/job-name, operator: Exists}
    inject: never
