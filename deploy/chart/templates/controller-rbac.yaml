{{- /*
The controller's permissions. The policies named habitat-webhook-controller-* limit them to certain objects and fields, so
always apply both. Certificates and Secrets have separate roles, which are only created if they are needed.

The comment above each rule becomes its reason in docs/reference/permissions.md.
*/}}
{{- define "habitat-webhook.controllerRules" }}
# To list the members of rings, and to write their peers and the controller's other annotations and labels.
- apiGroups: [""]
  resources: [pods]
  verbs: [list, watch, patch]
{{- if .Values.controller.injectionCheck }}
# To learn from the kubelet's Events that an image has no shell for the injected startup probe.
- apiGroups: [""]
  resources: [events]
  verbs: [list]
{{- end }}
# Each ring has a headless Service, which the controller creates, repairs and deletes. It reads the others for binds.
- apiGroups: [""]
  resources: [services]
  verbs: [list, watch, create, update, delete]
{{- if eq .Values.rings.gossip "managed" }}
# A leader group waits for the claim that has its data, unless that claim was deleted.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get]
{{- end }}
{{- if .Values.rings.watchConfigMaps }}
# To deliver changed configuration. Watches metadata only, and gets the content of ConfigMaps that injected pods mount.
- apiGroups: [""]
  resources: [configmaps]
  verbs: [get, list, watch]
{{- end }}
# To create ring keys and gateway tokens. A create with dryRun=All tells whether one exists, without permission to read it.
- apiGroups: [""]
  resources: [secrets]
  verbs: [create]
{{- with .Values.rings.adoptKeys }}
# To adopt the keys of the rings in rings.adoptKeys, if they are not derived from the master key.
- apiGroups: [""]
  resources: [secrets]
  resourceNames:
    {{- range . }}
    - habitat-ring-{{ . }}-key
    {{- end }}
  verbs: [get]
{{- end }}
{{ include "habitat-webhook.eventRule" "Events on the Services of rings and on the owners of pods." }}
{{- end }}

{{- define "habitat-webhook.controllerClusterRules" }}
{{- if .Values.controller.injectionCheck }}
# To find pods that should have been injected but were not. Reads metadata only, every five minutes.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [list]
{{- end }}
{{- end }}

{{- define "habitat-webhook.controllerOwnRules" }}
# The Lease says which controller is active.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [habitat-webhook-controller]
  verbs: [get, update]
# The master key, from which all ring keys are derived.
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [habitat-webhook-ring-keys]
  verbs: [get]
# The list of rings without a key, for the webhook.
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [{{ include "habitat-webhook.fullname" . }}-keyless-rings]
  verbs: [patch]
# To create the Lease. RBAC cannot limit create to names.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
# To create the master key.
- apiGroups: [""]
  resources: [secrets]
  verbs: [create]
{{- end }}

{{- $name := printf "%s-controller" (include "habitat-webhook.fullname" .) }}
{{- $role := dict "root" . "component" "controller" "name" $name "account" (include "habitat-webhook.controllerAccount" .) }}
{{- $rules := dict "namespaced" (include "habitat-webhook.controllerRules" .) "cluster" (include "habitat-webhook.controllerClusterRules" .) }}
{{- include "habitat-webhook.grant" (merge $rules $role) }}
{{- include "habitat-webhook.role" (merge (dict "namespace" .Release.Namespace "rules" (include "habitat-webhook.controllerOwnRules" .)) $role) }}
