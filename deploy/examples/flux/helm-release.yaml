# The release of the chart. See docs/integrations.md. Drift detection needs no `ignore` rule, because the chart sets
# none of the fields that the controller writes.
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: habitat-webhook, namespace: flux-system}
spec:
  interval: 10m
  releaseName: habitat-webhook
  targetNamespace: habitat-webhook
  storageNamespace: habitat-webhook
  install: {createNamespace: true}
  driftDetection: {mode: enabled}
  chart:
    spec:
      chart: deploy/chart
      sourceRef: {kind: GitRepository, name: flux-system}
  values:
    image: {repository: registry.example.com/platform/habitat-webhook}
