# A kustomize component that adds to the other examples what Pod Security
# "restricted" and Kyverno's best practices require: docs/integrations.md#meet-the-rules-of-a-cluster.
# List this folder under `components` in your kustomization.yaml.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - container.yaml
patches:
  - target: {kind: Deployment|StatefulSet}
    patch: |
      - op: copy
        from: /spec/template/metadata/labels/app
        path: /spec/template/metadata/labels/app.kubernetes.io~1name
      - op: add
        path: /spec/template/spec/securityContext
        value:
          runAsNonRoot: true
          # The service's own user. In Habitat's images, only group 0 can write
          # below /hab.
          runAsUser: 42
          runAsGroup: 0
          seccompProfile: {type: RuntimeDefault}
          # Lets a service that is not root listen on a port below 1024.
          sysctls:
            - {name: net.ipv4.ip_unprivileged_port_start, value: "0"}
replacements:
  - source: {kind: Container, fieldPath: securityContext}
    targets:
      - select: {group: apps}
        fieldPaths: [spec.template.spec.containers.*.securityContext]
        options: {create: true}
