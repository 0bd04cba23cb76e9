# kustomize adds a prefix and a hash to the name of the ConfigMap. With
# name-references.yaml, it changes the annotation habitat.sh/config-map, too.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namePrefix: staging-
configurations:
  - name-references.yaml
resources:
  - deployment.yaml
configMapGenerator:
  - name: redis
    literals:
      - user.toml=tcp-backlog = 128
