{{- /* The permissions of `serve`. serve.namespaces=none removes all of them. */}}
{{- define "habitat-webhook.serveRules" }}
{{- if eq (include "habitat-webhook.guardsRollouts" .) "true" }}
# The rollout guard reads the pods of a StatefulSet by name, which also shows their literal variables.
- apiGroups: [""]
  resources: [pods]
  verbs: [get]
# The rollout guard reads a StatefulSet by name.
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get]
{{- end }}
{{- if eq (include "habitat-webhook.serveWritesEvents" .) "true" }}
{{ include "habitat-webhook.eventRule" "Warnings on the owners of pods." }}
{{- end }}
{{- end }}

{{- define "habitat-webhook.serveClusterRules" }}
# For the labels and the defaults of namespaces. get reads a namespace that is not cached yet.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get, list, watch]
{{- end }}

{{- define "habitat-webhook.serveOwnRules" }}
# The list of rings without a key, which the controller writes.
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [{{ include "habitat-webhook.fullname" . }}-keyless-rings]
  verbs: [list, watch]
{{- if and .Values.watchNamespaces (eq (include "habitat-webhook.serveWritesEvents" .) "true") }}
{{ include "habitat-webhook.eventRule" "An Event about an invalid policy." }}
{{- end }}
{{- end }}

{{- if eq (include "habitat-webhook.serveUsesTheAPI" .) "true" }}
{{- $name := include "habitat-webhook.fullname" . }}
{{- $role := dict "root" . "component" "admission" "name" $name "account" (include "habitat-webhook.serveAccount" .) }}
{{- $rules := dict "namespaced" (include "habitat-webhook.serveRules" .) "cluster" (include "habitat-webhook.serveClusterRules" .) }}
{{- include "habitat-webhook.grant" (merge $rules $role) }}
{{- include "habitat-webhook.role" (merge (dict "namespace" .Release.Namespace "rules" (include "habitat-webhook.serveOwnRules" .)) $role) }}
{{- end }}
