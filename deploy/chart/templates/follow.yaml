{{- if .Values.follow.enabled }}
{{- $name := include "habitat-webhook.fullname" . }}
{{- $scope := dict "root" . "component" "controller" }}
# For follow.enabled: permission to update the images of workloads that follow a Builder channel.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-follow
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
rules:
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [list, watch, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}-follow
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}-follow
subjects:
  - kind: ServiceAccount
    name: {{ include "habitat-webhook.controllerAccount" . | toYaml }}
    namespace: {{ .Release.Namespace }}
{{- end }}
