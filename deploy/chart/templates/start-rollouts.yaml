{{- if .Values.rings.startRollouts }}
{{- $name := include "habitat-webhook.fullname" . }}
{{- $scope := dict "root" . "component" "controller" }}
# For rings.startRollouts: permission to start a rollout after a change of configuration. confinement-workloads.yaml limits it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-start-rollouts
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
rules:
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}-start-rollouts
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}-start-rollouts
subjects:
  - kind: ServiceAccount
    name: {{ include "habitat-webhook.controllerAccount" . | toYaml }}
    namespace: {{ .Release.Namespace }}
{{- end }}
