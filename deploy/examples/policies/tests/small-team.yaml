apiVersion: policy.habitat.sh/v1
kind: PolicyTest
policy: ../small-team.yaml
cases:
  - name: a pod that names only its service gets all defaults
    file: ../../sidecars.yaml
    expect:
      decision: inject
      values: {channel: stable, log-format: json, health-check-interval: "30"}

  - name: a pod's annotation overrides a default
    workload:
      apiVersion: v1
      kind: Pod
      metadata:
        name: redis
        annotations: {habitat.sh/service: redis, habitat.sh/channel: unstable}
      spec:
        containers: [{name: redis, image: registry.example.com/redis}]
    expect:
      decision: inject
      rules: [same-everywhere, images-do-not-change]
      values: {channel: unstable, license: accept-no-persist}
      warnings: []

  - name: our image is injected without any annotation
    workload:
      apiVersion: v1
      kind: Pod
      metadata: {name: redis}
      spec:
        containers: [{name: redis, image: "registry.example.com/habitat/redis:7.2"}]
    expect:
      decision: inject
      rules: [same-everywhere, own-images-need-no-annotation, images-do-not-change]
      values: {service: redis}

  - name: a pod with our image can still opt out
    workload:
      apiVersion: v1
      kind: Pod
      metadata:
        name: redis
        annotations: {habitat.sh/inject: "false"}
      spec:
        containers: [{name: redis, image: "registry.example.com/habitat/redis:7.2"}]
    expect: {decision: skip, reason: OptedOut}

  - name: an update strategy causes a warning
    workload:
      apiVersion: v1
      kind: Pod
      metadata:
        name: redis
        annotations: {habitat.sh/service: redis, habitat.sh/update-strategy: rolling}
      spec:
        containers: [{name: redis, image: registry.example.com/redis}]
    expect:
      decision: inject
      warnings: ["*policy rule images-do-not-change*", "*changes packages in running pods"]

  - name: the log shipper is never the target
    workload:
      apiVersion: v1
      kind: Pod
      metadata:
        name: redis
        annotations: {habitat.sh/service: redis}
      spec:
        containers: [{name: log-shipper, image: shipper}, {name: redis, image: registry.example.com/redis}]
    expect: {decision: inject, warnings: []}
