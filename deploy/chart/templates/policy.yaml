{{- $name := include "habitat-webhook.fullname" . }}
{{- with .Values.policy.configMap }}
{{- $annotations := dig "metadata" "annotations" dict (lookup "v1" "ConfigMap" $.Release.Namespace . | default dict) }}
{{- $isOurs := and (eq . (printf "%s-policy" $name)) (eq (get $annotations "meta.helm.sh/release-name") $.Release.Name) }}
{{- if and $isOurs (ne (get $annotations "helm.sh/resource-policy") "keep") }}
  {{- fail (printf "policy.configMap is %s, which this release has created: Helm would delete it, and new webhook pods would wait forever. Annotate it with helm.sh/resource-policy=keep, or copy the policy into a ConfigMap with another name." .) }}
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
