{{- include "habitat-webhook.completeValues" . }}
{{- /* In kube-system, no quota is needed, and ours would also count the critical pods of other add-ons. */}}
{{- if and (hasPrefix "system-" .Values.priorityClassName) (ne .Release.Namespace "kube-system") }}
{{- $name := include "habitat-webhook.fullname" . }}
# Some clusters, such as GKE, allow pods of this priority only in namespaces with a quota for it. This quota is high enough
# for every installation.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: {{ $name }}-priority
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" (dict "root" $ "component" "installation") | nindent 2 }}
spec:
  hard:
    pods: "100"
  scopeSelector:
    matchExpressions:
      - {scopeName: PriorityClass, operator: In, values: [{{ .Values.priorityClassName }}]}
{{- end }}
