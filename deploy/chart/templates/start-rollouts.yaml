{{- define "habitat-webhook.rolloutRules" }}
# To start a rollout after a change of configuration.
- apiGroups: [apps]
  resources: [deployments, statefulsets, daemonsets]
  verbs: [patch]
{{- end }}

{{- if .Values.rings.startRollouts }}
{{- $name := printf "%s-start-rollouts" (include "habitat-webhook.fullname" .) }}
{{- $role := dict "root" . "component" "controller" "name" $name "account" (include "habitat-webhook.controllerAccount" .) }}
{{- include "habitat-webhook.grant" (set $role "namespaced" (include "habitat-webhook.rolloutRules" .)) }}
{{- end }}
