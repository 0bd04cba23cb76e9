{{/*
The table of permissions. A role names templates of _rules.tpl for up to three places: the namespaces of the teams,
objects without a namespace, and the installation's own namespace.
*/}}
{{- define "habitat-webhook.roles" -}}
{{- $name := include "habitat-webhook.fullname" . }}
- {name: {{ $name }}-controller, component: controller, teams: controllerRules, cluster: controllerClusterRules, own: controllerOwnRules}
{{- if eq .Values.certificates.mode "managed" }}
- {name: {{ $name }}-certificates, component: controller, cluster: bundleRules, own: certificateRules}
{{- end }}
{{- if .Values.rings.watchSecrets }}
- {name: {{ $name }}-watch-secrets, component: controller, teams: secretRules}
{{- end }}
{{- if .Values.follow.enabled }}
- {name: {{ $name }}-follow, component: controller, teams: followRules}
{{- end }}
{{- if .Values.rings.startRollouts }}
- {name: {{ $name }}-start-rollouts, component: controller, teams: rolloutRules}
{{- end }}
{{- if eq (include "habitat-webhook.serveUsesTheAPI" .) "true" }}
- {name: {{ quote $name }}, component: admission, teams: serveRules, cluster: serveClusterRules, own: serveOwnRules}
{{- end }}
{{- end }}

{{/* The text of some rules. Takes a list of root and the name of their template, which may be empty. */}}
{{- define "habitat-webhook.rulesOf" -}}
{{- with last . }}{{ include (print "habitat-webhook." .) (first $) | trim }}{{ end -}}
{{- end }}

{{/*
The labels and annotations of a role's Deployment. One annotation has its part of the table, which `habitat-webhook check`
compares with what the API server allows. The RBAC objects cannot say that, because they may be what is missing.
*/}}
{{- define "habitat-webhook.deploymentMetadata" -}}
{{- $table := dict }}
{{- range $role := include "habitat-webhook.roles" .root | fromYamlArray }}
  {{- if eq $role.component $.component }}
    {{- $places := dict }}
    {{- range $place, $template := pick $role "teams" "cluster" "own" }}
      {{- with include "habitat-webhook.rulesOf" (list $.root $template) }}
        {{- $_ := set $places $place (fromYamlArray .) }}
      {{- end }}
    {{- end }}
    {{- $_ := set $table $role.name $places }}
  {{- end }}
{{- end }}
{{- $annotations := merge (dict "chart.habitat.sh/permissions" (toJson $table)) (.role.deploymentAnnotations | default dict) }}
{{- include "habitat-webhook.metadata" (merge (dict "annotations" $annotations) .) }}
{{- end }}

{{/* A role and its binding. Takes root, component, name, rules, and for a Role its namespace. */}}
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
    name: {{ include (eq .component "admission" | ternary "habitat-webhook.serveAccount" "habitat-webhook.controllerAccount") .root | toYaml }}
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

{{/* The flags that both roles need about the scope and the features. */}}
{{- define "habitat-webhook.scopeFlags" -}}
{{- with .Values.watchNamespaces }}
- --watch-namespaces={{ join "," . }}
{{- end }}
{{- if ne .Values.rings.gossip "managed" }}
- --gossip={{ .Values.rings.gossip }}
{{- end }}
{{- if not .Values.rings.watchConfigMaps }}
- --ignore-config-maps
{{- end }}
{{- end }}
