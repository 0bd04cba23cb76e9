{{/*
Grant permissions to a ServiceAccount. Takes root, component, name, account, and two texts with rules: `namespaced` for
objects in the namespaces of the teams, and optionally `cluster` for cluster-scoped objects.

Without watchNamespaces, one ClusterRole has all rules. With it, each listed namespace gets a Role.
*/}}
{{- define "habitat-webhook.grant" -}}
{{- $namespaces := .root.Values.watchNamespaces | default list }}
{{- $cluster := trim (.cluster | default "") }}
{{- $namespaced := trim .namespaced }}
{{- with $namespaces | empty | ternary (list $namespaced $cluster | compact | join "\n") $cluster }}
{{- include "habitat-webhook.role" (merge (dict "rules" .) $) }}
{{- end }}
{{- range $namespaced | empty | ternary list $namespaces }}
{{- include "habitat-webhook.role" (merge (dict "rules" $namespaced "namespace" .) $) }}
{{- end }}
{{- end }}

{{/* A role and its binding. Takes root, component, name, account, rules, and for a Role its namespace. */}}
{{- define "habitat-webhook.role" -}}
{{- $kind := .namespace | empty | ternary "ClusterRole" "Role" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  name: {{ .name }}
  {{- with .namespace }}
  namespace: {{ toYaml . }}
  {{- end }}
  {{- include "habitat-webhook.metadata" . | nindent 2 }}
rules:
  {{- trim .rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  name: {{ .name }}
  {{- with .namespace }}
  namespace: {{ toYaml . }}
  {{- end }}
  {{- include "habitat-webhook.metadata" . | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ $kind }}
  name: {{ .name }}
subjects:
  - kind: ServiceAccount
    name: {{ toYaml .account }}
    namespace: {{ .root.Release.Namespace }}
{{- end }}

{{/* The rule for writing Events. */}}
{{- define "habitat-webhook.eventRule" -}}
# {{ . }} patch counts repeated ones.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
{{- end }}

{{/* The requirement of a namespaceSelector for watchNamespaces, as an item of a list, or nothing. */}}
{{- define "habitat-webhook.onlyWatched" -}}
{{- with .Values.watchNamespaces -}}
- {key: kubernetes.io/metadata.name, operator: In, values: {{ toJson . }}}
{{- end -}}
{{- end }}

{{/* The variables for the settings that both roles need about the scope and the features. */}}
{{- define "habitat-webhook.scopeSettings" -}}
{{- with .Values.watchNamespaces }}
HABITAT_WEBHOOK_WATCH_NAMESPACES: {{ join "," . | quote }}
{{- end }}
{{- if not .Values.rings.watchConfigMaps }}
HABITAT_WEBHOOK_IGNORE_CONFIG_MAPS: "true"
{{- end }}
{{- end }}
