{{- /* For --certificates=managed: the controller issues the CA and the webhook's certificate, and publishes the CA. */}}
{{- define "habitat-webhook.bundleRules" }}
# To notice a changed caBundle at once. This allows reading all webhook configurations.
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
  verbs: [list, watch]
# To publish the CA in caBundle, and to repair it.
- apiGroups: [admissionregistration.k8s.io]
  resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations]
  resourceNames: [{{ include "habitat-webhook.fullname" . }}]
  verbs: [patch]
{{- end }}

{{- define "habitat-webhook.certificateRules" }}
# The CA and the certificate with their private keys. The controller polls these two Secrets.
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [habitat-webhook-ca, habitat-webhook-tls]
  verbs: [get, update]
# To create these two Secrets.
- apiGroups: [""]
  resources: [secrets]
  verbs: [create]
{{- if .Values.watchNamespaces }}
{{ include "habitat-webhook.eventRule" "Events about the certificates." }}
{{- end }}
{{- end }}

{{- if eq .Values.certificates.mode "managed" }}
{{- $name := printf "%s-certificates" (include "habitat-webhook.fullname" .) }}
{{- $role := dict "root" . "component" "controller" "name" $name "account" (include "habitat-webhook.controllerAccount" .) }}
{{- include "habitat-webhook.role" (merge (dict "rules" (include "habitat-webhook.bundleRules" .)) $role) }}
{{- include "habitat-webhook.role" (merge (dict "namespace" .Release.Namespace "rules" (include "habitat-webhook.certificateRules" .)) $role) }}
{{- end }}
