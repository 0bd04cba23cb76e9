{{- include "habitat-webhook.completeValues" . }}
{{- /*
Grant the roles of the table in _permissions.tpl. Without watchNamespaces, one ClusterRole has the rules for the teams and
for the cluster. With it, each listed namespace gets a Role.
*/}}
{{- $roles := include "habitat-webhook.roles" . | fromYamlArray }}
{{- $namespaces := .Values.watchNamespaces }}
{{- range $role := $roles }}
  {{- $_ := set $role "root" $ }}
  {{- $teams := include "habitat-webhook.rulesOf" (list $ .teams) }}
  {{- $cluster := include "habitat-webhook.rulesOf" (list $ .cluster) }}
  {{- with $namespaces | empty | ternary (list $teams $cluster | compact | join "\n") $cluster }}
    {{- include "habitat-webhook.role" (merge (dict "rules" .) $role) }}
  {{- end }}
  {{- range $teams | empty | ternary list $namespaces }}
    {{- include "habitat-webhook.role" (merge (dict "rules" $teams "namespace" .) $role) }}
  {{- end }}
  {{- with include "habitat-webhook.rulesOf" (list $ .own) }}
    {{- include "habitat-webhook.role" (merge (dict "rules" . "namespace" $.Release.Namespace) $role) }}
  {{- end }}
{{- end }}
