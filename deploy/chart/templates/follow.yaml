{{- define "habitat-webhook.followRules" }}
# To update the images of workloads that follow a Builder channel. This allows reading all workloads.
- apiGroups: [apps]
  resources: [deployments, statefulsets, daemonsets]
  verbs: [list, watch, patch]
{{- end }}

{{- if .Values.follow.enabled }}
{{- $name := printf "%s-follow" (include "habitat-webhook.fullname" .) }}
{{- $role := dict "root" . "component" "controller" "name" $name "account" (include "habitat-webhook.controllerAccount" .) }}
{{- include "habitat-webhook.grant" (set $role "namespaced" (include "habitat-webhook.followRules" .)) }}
{{- end }}
