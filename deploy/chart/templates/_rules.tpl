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
# To create ring keys and gateway tokens. To check whether a Secret exists, the controller sends a dry run, which needs no read permission.
- apiGroups: [""]
  resources: [secrets]
  verbs: [create]
# To delete the key and the token of a service group's ring, hours after its last pod. The admission policy protects all other Secrets.
- apiGroups: [""]
  resources: [secrets]
  verbs: [delete]
{{- with .Values.rings.adoptKeys }}
# To keep copies of the keys of these rings, in case the master key is lost.
- apiGroups: [""]
  resources: [secrets]
  resourceNames: [habitat-ring-key-copies]
  verbs: [get, update]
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
# The lists for the webhook: rings without a key, groups with applied values, and namespaces that keep the ring default.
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

{{- define "habitat-webhook.followRules" }}
# To update the images of workloads that follow a Builder channel. This allows reading all workloads.
- apiGroups: [apps]
  resources: [deployments, statefulsets, daemonsets]
  verbs: [list, watch, patch]
{{- end }}

{{- define "habitat-webhook.rolloutRules" }}
# To start a rollout after a change of configuration.
- apiGroups: [apps]
  resources: [deployments, statefulsets, daemonsets]
  verbs: [patch]
{{- end }}

{{- /* The permissions of `serve`. serve.namespaces=none removes all of them. */}}
{{- define "habitat-webhook.serveRules" }}
# To know the namespaces whose workloads keep sharing the ring default. Watches metadata only.
- apiGroups: [""]
  resources: [services]
  resourceNames: [habitat-ring-default]
  verbs: [list, watch]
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
# The lists of rings and groups that the controller writes.
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [{{ include "habitat-webhook.fullname" . }}-keyless-rings]
  verbs: [list, watch]
{{- if and .Values.watchNamespaces (eq (include "habitat-webhook.serveWritesEvents" .) "true") }}
{{ include "habitat-webhook.eventRule" "An Event about an invalid policy." }}
{{- end }}
{{- end }}
