{{- $name := include "habitat-webhook.fullname" . }}
{{- $scope := dict "root" . "component" "controller" }}
# The controller's permissions. The policies named habitat-webhook-controller-* limit them to certain objects and fields, so
# always apply both. Certificates and Secrets have separate roles, which are only created if they are needed.
#
# A ClusterRole, because every namespace can have injected pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-controller
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
rules:
  # To list the members of rings, and to write their annotations habitat.sh/peers and habitat.sh/config-generation, the labels
  # of leaders and followers, the deletion cost of leaders, and responses to requests for a switchover.
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch, patch]
  # To find pods that should have been injected but were not. Reads metadata only, every five minutes.
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [list]
  # To learn from the kubelet's Events that an image has no shell for the injected startup probe.
  - apiGroups: [""]
    resources: [events]
    verbs: [list]
  # Each ring has a headless Service, which the controller creates, repairs and deletes. It reads the others for binds.
  - apiGroups: [""]
    resources: [services]
    verbs: [list, watch, create, update, delete]
  # A leader group waits for the claim that has its data, unless that claim was deleted.
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get]
  # To deliver changed configuration. Watches metadata only, and gets the content of ConfigMaps that injected pods mount.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, watch]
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
  # Events on the Services of rings and on the owners of pods. patch counts repeated ones.
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $name }}-controller
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $name }}-controller
subjects:
  - kind: ServiceAccount
    name: {{ include "habitat-webhook.controllerAccount" . | toYaml }}
    namespace: {{ .Release.Namespace }}
---
# In its own namespace: the Lease for leader election, the master key from which all ring keys are derived, and the list of
# rings without a key.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-controller
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [habitat-webhook-controller]
    verbs: [get, update]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [habitat-webhook-ring-keys]
    verbs: [get]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ $name }}-keyless-rings]
    verbs: [patch]
  # Separate, because RBAC cannot limit create to names.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-controller
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-controller
subjects:
  - kind: ServiceAccount
    name: {{ include "habitat-webhook.controllerAccount" . | toYaml }}
    namespace: {{ .Release.Namespace }}
