{{- include "habitat-webhook.completeValues" . }}
{{- $name := include "habitat-webhook.fullname" . }}
{{- include "habitat-webhook.checkPolicy" . }}
{{- if not .Values.policy.configMap }}
# The cluster-wide policy. See docs/policy.md. Check changes with `habitat-webhook policy check`. If the policy is invalid,
# the last good one stays in force.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-policy
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" (dict "root" . "component" "admission") | nindent 2 }}
data:
  policy.yaml: |
    apiVersion: policy.habitat.sh/v1
    kind: Policy
    {{- omit .Values.policy.document "apiVersion" "kind" | toYaml | nindent 4 }}
{{- end }}
