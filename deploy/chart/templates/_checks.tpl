{{/*
Refuse namespaces with which the installation cannot work. Under `helm template`, `lookup` finds nothing, not even
kube-system, and every release looks new (helm, pkg/engine/funcs.go). So only the values are checked there.
*/}}
{{- define "habitat-webhook.checkNamespaces" -}}
{{- if and .Release.IsInstall (has .Release.Namespace (list "kube-system" "kube-public" "kube-node-lease")) }}
  {{- $isInstalled := lookup "apps/v1" "Deployment" .Release.Namespace (include "habitat-webhook.fullname" .) }}
  {{- if and (lookup "v1" "Namespace" "" "kube-system") (not $isInstalled) }}
    {{- fail (printf "the namespace %s belongs to Kubernetes, and has other pods. Install the chart in a namespace of its own, such as habitat-webhook." .Release.Namespace) }}
  {{- end }}
{{- end }}
{{- range .Values.watchNamespaces }}
  {{- if has . (include "habitat-webhook.excluded" $ | fromYamlArray) }}
    {{- fail (printf "watchNamespaces has %s, in which no pod is injected: it is kube-system, kube-node-lease, the webhook's own namespace, or in admission.excludedNamespaces. Remove it from one of the lists." .) }}
  {{- end }}
{{- end }}
{{- /* A parent chart may create the namespaces in the same release. */}}
{{- if not (contains "/charts/" .Template.BasePath) }}
  {{- with include "habitat-webhook.missingNamespaces" . }}
    {{- fail (printf "watchNamespaces has namespaces that do not exist, or are being deleted: %s. Helm could not create their Roles, and might leave the controller without its permissions. Correct the list, or create the namespaces first." .) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The namespaces of watchNamespaces that are known not to accept a Role, separated by commas. */}}
{{- define "habitat-webhook.missingNamespaces" -}}
{{- $missing := list }}
{{- range .Values.watchNamespaces }}
  {{- /* Helm has to read the Roles anyway, so only a new entry needs the permission to get its namespace. */}}
  {{- if not (lookup "rbac.authorization.k8s.io/v1" "Role" . (print (include "habitat-webhook.fullname" $) "-controller")) }}
    {{- if ne (lookup "v1" "Namespace" "" . | dig "status" "phase" "") "Active" }}
      {{- $missing = append $missing . }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if $missing }}
  {{- range regexSplit "(?m)^---" (include (print .Template.BasePath "/extra.yaml") .) -1 }}
    {{- $document := fromYaml . | default dict }}
    {{- range toString $document.kind | hasSuffix "List" | ternary $document.items (list $document) }}
      {{- if eq (toString .kind) "Namespace" }}
        {{- $missing = without $missing .metadata.name }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- if $missing }}
  {{- if lookup "v1" "Namespace" "" "kube-system" }}{{ join ", " $missing }}{{ end }}
{{- end }}
{{- end }}

{{/* Refuse an upgrade that would delete the policy. */}}
{{- define "habitat-webhook.checkPolicy" -}}
{{- with .Values.policy.configMap }}
{{- $annotations := dig "metadata" "annotations" dict (lookup "v1" "ConfigMap" $.Release.Namespace . | default dict) }}
{{- $isOurs := and (eq . (print (include "habitat-webhook.fullname" $) "-policy")) (eq (get $annotations "meta.helm.sh/release-name") $.Release.Name) }}
{{- if and $isOurs (ne (get $annotations "helm.sh/resource-policy") "keep") }}
  {{- fail (printf "policy.configMap is %s, which this release has created: Helm would delete it, and new webhook pods would wait forever. Annotate it with helm.sh/resource-policy=keep, or copy the policy into a ConfigMap with another name." .) }}
{{- end }}
{{- end }}
{{- end }}

{{/* Refuse what cert-manager would (cert-manager, internal/apis/certmanager/validation, ValidateDuration). Its default is 2160h. */}}
{{- define "habitat-webhook.checkDurations" -}}
{{- $duration := .duration | default "2160h" | include "habitat-webhook.seconds" | atoi }}
{{- $renewBefore := .renewBefore | default "5m" | include "habitat-webhook.seconds" | atoi }}
{{- if or (lt $duration 3600) (lt $renewBefore 300) (ge $renewBefore $duration) }}
  {{- fail (printf "certificates.certManager has duration %q and renewBefore %q: cert-manager needs a duration of at least 1h, and a shorter renewBefore of at least 5m. Set renewBefore to about a third of duration." .duration .renewBefore) }}
{{- end }}
{{- end }}
