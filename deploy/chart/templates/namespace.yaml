{{- include "habitat-webhook.completeValues" . }}
{{- if .Values.namespace.create }}
{{- $scope := dict "root" . "component" "installation" }}
apiVersion: v1
kind: Namespace
metadata:
  name: {{ .Release.Namespace }}
  {{- with .Values.commonAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  labels:
    {{- include "habitat-webhook.labels" $scope | nindent 4 }}
    # All pods meet `restricted`{{ if .Values.serve.hostNetwork }}, except for the node's network, which needs `privileged`{{ end }}.
    pod-security.kubernetes.io/enforce: {{ .Values.serve.hostNetwork | ternary "privileged" "restricted" }}
{{- end }}
