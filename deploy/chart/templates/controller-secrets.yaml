{{- /*
For rings.watchSecrets. The controller reads only the Secrets that injected pods mount, but RBAC cannot name those, so a
stolen token could read all.
*/}}
{{- define "habitat-webhook.secretRules" }}
# To deliver a changed Secret within seconds instead of about a minute. This allows reading EVERY Secret.
- apiGroups: [""]
  resources: [secrets]
  verbs: [get, list, watch]
{{- end }}

{{- if .Values.rings.watchSecrets }}
{{- $name := printf "%s-watch-secrets" (include "habitat-webhook.fullname" .) }}
{{- $role := dict "root" . "component" "controller" "name" $name "account" (include "habitat-webhook.controllerAccount" .) }}
{{- include "habitat-webhook.grant" (set $role "namespaced" (include "habitat-webhook.secretRules" .)) }}
{{- end }}
