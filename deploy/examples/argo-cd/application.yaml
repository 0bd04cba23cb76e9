# The Application of the chart. See docs/integrations.md.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: habitat-webhook
  namespace: argocd
  annotations:
    argocd.argoproj.io/sync-wave: "-1"  # before the Applications of the teams, which have wave 0
spec:
  project: default
  source:
    repoURL: https://git.example.com/platform.git  # has a copy of this repository's deploy/chart
    path: deploy/chart
    helm:
      valuesObject:
        image: {repository: registry.example.com/platform/habitat-webhook}
  destination: {server: https://kubernetes.default.svc, namespace: habitat-webhook}
  syncPolicy:
    automated: {prune: true, selfHeal: true}
    syncOptions: [CreateNamespace=true, RespectIgnoreDifferences=true]
  ignoreDifferences:  # The controller writes caBundle.
    - group: admissionregistration.k8s.io
      kind: MutatingWebhookConfiguration
      name: habitat-webhook
      jqPathExpressions: ['.webhooks[]?.clientConfig.caBundle']
    - group: admissionregistration.k8s.io
      kind: ValidatingWebhookConfiguration
      name: habitat-webhook
      jqPathExpressions: ['.webhooks[]?.clientConfig.caBundle']
