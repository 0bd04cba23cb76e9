{{- $name := include "habitat-webhook.fullname" . }}
{{- with .Values.policy.configMap }}
{{- $owner := dig "metadata" "annotations" "meta.helm.sh/release-name" "" (lookup "v1" "ConfigMap" $.Release.Namespace . | default dict) }}
{{- if and (eq . (printf "%s-policy" $name)) (eq $owner $.Release.Name) }}
  {{- fail (printf "policy.configMap is %s, which this release has created: Helm would delete it, and new webhook pods would wait forever. Copy the policy into a ConfigMap with another name, and set policy.configMap to that." .) }}
{{- end }}
{{- else }}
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
