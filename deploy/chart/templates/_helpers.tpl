{{/*
Most templates below take a dict with root (the top context), component (admission or controller) and role (its values).
*/}}

{{/*
Add the defaults that the values of an earlier release lack. `helm upgrade --reuse-values` replaces this chart's
values.yaml by that of the installed release (helm, pkg/action/upgrade.go, reuseValues). Values of this release are left
alone, because there a missing value is one that the user has set to null.
*/}}
{{- define "habitat-webhook.addNewValues" -}}
{{- range $release := (.Files.Get "added-values.yaml" | fromYamlArray) -}}
{{- if or (not $release.switches) (include "habitat-webhook.lacksAny" (dict "values" $.Values "paths" $release.switches)) -}}
{{- include "habitat-webhook.addMissing" (dict "values" $.Values "defaults" $release.values) -}}
{{- end -}}
{{- end -}}
{{- end }}
{{- define "habitat-webhook.lacksAny" -}}
{{- range $path := .paths -}}
{{- $value := $.values -}}
{{- range splitList "." $path -}}
{{- $value = get ($value | default dict) . -}}
{{- end -}}
{{- if not (kindIs "bool" $value) }}true{{ end -}}
{{- end -}}
{{- end }}
{{- define "habitat-webhook.addMissing" -}}
{{- range $key, $default := .defaults -}}
{{- if not (hasKey $.values $key) -}}
{{- $_ := set $.values $key $default -}}
{{- else if and (kindIs "map" $default) (kindIs "map" (get $.values $key)) -}}
{{- include "habitat-webhook.addMissing" (dict "values" (get $.values $key) "defaults" $default) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* The prefix of all object names. Templates call this first, so it also completes the values. */}}
{{- define "habitat-webhook.fullname" -}}
{{- include "habitat-webhook.addNewValues" . -}}
{{ .Values.fullnameOverride | default "habitat-webhook" }}
{{- end }}

{{/* Names of the ServiceAccounts. */}}
{{- define "habitat-webhook.serveAccount" -}}
{{ .Values.serve.serviceAccount.name | default (include "habitat-webhook.fullname" .) }}
{{- end }}
{{- define "habitat-webhook.controllerAccount" -}}
{{ .Values.controller.serviceAccount.name | default (printf "%s-controller" (include "habitat-webhook.fullname" .)) }}
{{- end }}

{{/* Name of the ConfigMap with the policy. */}}
{{- define "habitat-webhook.policyConfigMap" -}}
{{ .Values.policy.configMap | default (printf "%s-policy" (include "habitat-webhook.fullname" .)) }}
{{- end }}

{{/* Labels and annotations of an object. The object can add its own. */}}
{{- define "habitat-webhook.metadata" -}}
labels:
  {{- toYaml (merge (fromYaml (include "habitat-webhook.labels" .)) (.labels | default dict)) | nindent 2 }}
{{- with merge dict (.annotations | default dict) (.root.Values.commonAnnotations | default dict) }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* Labels of an object. */}}
{{- define "habitat-webhook.labels" -}}
{{- $version := dict "app.kubernetes.io/version" .root.Chart.AppVersion -}}
{{- toYaml (merge (fromYaml (include "habitat-webhook.selector" .)) $version (.root.Values.commonLabels | default dict)) -}}
{{- end }}

{{/* Labels that select the pods of a role. They must never change, because a Deployment's selector is immutable. */}}
{{- define "habitat-webhook.selector" -}}
app.kubernetes.io/name: habitat-webhook
app.kubernetes.io/component: {{ .component }}
{{- end }}

{{/* Metadata of a role's pods. The role's template can add podAnnotations. */}}
{{- define "habitat-webhook.podMetadata" -}}
{{- $own := fromYaml (include "habitat-webhook.selector" .) -}}
labels:
  {{- toYaml (merge $own (.role.podLabels | default dict) (.root.Values.commonLabels | default dict)) | nindent 2 }}
{{- with merge dict (.podAnnotations | default dict) (.role.podAnnotations | default dict) (.root.Values.commonAnnotations | default dict) }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/*
The image. A released chart names its own in an annotation, REPOSITORY@DIGEST, and pins it by that digest, unless a value
asks for another image. global.imageRegistry is not for repositories that the user has set with a registry.
*/}}
{{- define "habitat-webhook.image" -}}
{{- $image := .Values.image -}}
{{- $repository := $image.repository -}}
{{- $released := index .Chart.Annotations "habitat.sh/image" | default "" -}}
{{- $isReleased := hasPrefix (printf "%s@" $repository) $released -}}
{{- $host := regexFind "^([^/]*[.:][^/]*|localhost)/" $repository -}}
{{- $registry := (.Values.global).imageRegistry -}}
{{- if and $registry (or $isReleased (not $host)) -}}
{{- $repository = printf "%s/%s" (trimSuffix "/" $registry) (trimPrefix $host $repository) -}}
{{- $isReleased = false -}}
{{- end -}}
{{- if $image.digest -}}
{{ $repository }}@{{ $image.digest }}
{{- else if and $isReleased (not $image.tag) -}}
{{ $released }}
{{- else -}}
{{ $repository }}:{{ $image.tag | default .Chart.AppVersion }}
{{- end }}
{{- end }}

{{/* Secrets with registry credentials, in the form of a pod spec. Values may be plain names, or have that form. */}}
{{- define "habitat-webhook.pullSecrets" -}}
{{- $secrets := list -}}
{{- range concat ((.Values.global).imagePullSecrets | default list) (.Values.image.pullSecrets | default list) -}}
{{- $secrets = append $secrets (kindIs "map" . | ternary . (dict "name" .)) -}}
{{- end -}}
{{- uniq $secrets | toYaml -}}
{{- end }}

{{/*
Whether `serve` calls the API server: true or false. Otherwise it gets no token.
*/}}
{{- define "habitat-webhook.serveUsesTheAPI" -}}
{{ eq .Values.serve.namespaces "watch" }}
{{- end }}

{{/* Whether `serve` writes Events: true or false. */}}
{{- define "habitat-webhook.serveWritesEvents" -}}
{{ and .Values.serve.events (eq .Values.serve.namespaces "watch") }}
{{- end }}

{{/* Whether `serve` guards the rollouts of leader groups: true or false. */}}
{{- define "habitat-webhook.guardsRollouts" -}}
{{ and .Values.admission.rolloutGuard (eq .Values.serve.namespaces "watch") }}
{{- end }}

{{/* Identity and scheduling fields of a role's pods. */}}
{{- define "habitat-webhook.pod" -}}
# Variables of the Service (HABITAT_WEBHOOK_SERVICE_HOST, …) would have the same prefix as the settings.
enableServiceLinks: false
{{- with include "habitat-webhook.pullSecrets" .root | fromYamlArray }}
imagePullSecrets:
  {{- toYaml . | nindent 2 }}
{{- end }}
securityContext:
  runAsNonRoot: true
  {{- with .root.Values.runAsUser }}
  runAsUser: {{ int64 . }}
  runAsGroup: {{ int64 . }}
  fsGroup: {{ int64 . }}
  {{- end }}
  seccompProfile: {type: RuntimeDefault}
{{- with .root.Values.priorityClassName }}
{{- /* The kubelet never evicts a critical pod, so a full cache of the image builder would evict other pods instead. */}}
{{- if not (and (eq $.component "image-builder") (hasPrefix "system-" .)) }}
priorityClassName: {{ . }}
{{- end }}
{{- end }}
{{- with .role.nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .role.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .role.affinity }}
affinity:
  {{- toYaml . | nindent 2 }}
{{- end }}
topologySpreadConstraints:
{{- if .role.topologySpreadConstraints }}
  {{- toYaml .role.topologySpreadConstraints | nindent 2 }}
{{- else }}
  # matchLabelKeys: spread the pods of each revision separately. nodeTaintsPolicy: ignore nodes that are being drained.
  - topologyKey: kubernetes.io/hostname
    maxSkew: 1
    whenUnsatisfiable: DoNotSchedule
    nodeTaintsPolicy: Honor
    labelSelector: &pods
      matchLabels:
        {{- include "habitat-webhook.selector" . | nindent 8 }}
    matchLabelKeys: [pod-template-hash]
  - topologyKey: topology.kubernetes.io/zone
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector: *pods
    matchLabelKeys: [pod-template-hash]
{{- end }}
{{- end }}

{{/* A Kubernetes quantity, such as 80Mi, as a plain number. */}}
{{- define "habitat-webhook.quantity" -}}
{{- $number := regexFind "^[+]?[0-9.]+([eE][-+]?[0-9]+)?" (toString .) -}}
{{- $decimal := dict "n" 1e-9 "u" 1e-6 "m" 1e-3 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18 -}}
{{- $binary := dict "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 -}}
{{- mulf (float64 $number) (get (merge $decimal $binary) (trimPrefix $number (toString .)) | default 1) -}}
{{- end }}

{{/*
The resources of a role. A default request is lowered to the user's limit, because Kubernetes refuses a higher one.
Templates cannot tell defaults from the user's values, so the default requests of all releases are listed here.
*/}}
{{- define "habitat-webhook.resources" -}}
{{- $resources := deepCopy (. | default dict) -}}
{{- range $name, $request := $resources.requests -}}
{{- $limit := get ($resources.limits | default dict) $name -}}
{{- if and $limit (has (printf "%s=%v" $name $request) (list "cpu=50m" "memory=64Mi" "memory=96Mi" "memory=128Mi")) -}}
{{- if lt (include "habitat-webhook.quantity" $limit | float64) (include "habitat-webhook.quantity" $request | float64) -}}
{{- $_ := set $resources.requests $name $limit -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toYaml $resources -}}
{{- end }}

{{/*
Fields of a role's container. `settings` has the variables for settings that some release does not know: a pinned image of
that release would exit on the flag, but ignores the variable. Like flags, they take precedence over the role's `env`.
*/}}
{{- define "habitat-webhook.container" -}}
image: {{ include "habitat-webhook.image" .root | quote }}
imagePullPolicy: {{ .root.Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL, NET_RAW]} # Some rules require NET_RAW by name.
resources:
  {{- include "habitat-webhook.resources" .role.resources | nindent 2 }}
{{- with merge (dict) (.settings | default dict) (.role.env | default dict) }}
env:
  {{- range $name, $value := . }}
  - {name: {{ $name }}, value: {{ $value | quote }}}
  {{- end }}
{{- end }}
# Liveness only checks that the process responds. Readiness needs a certificate (serve) or a filled cache (controller).
startupProbe:
  httpGet: {path: /livez, port: health}
  periodSeconds: 1
  failureThreshold: 60
livenessProbe:
  httpGet: {path: /livez, port: health}
  periodSeconds: 10
  timeoutSeconds: 5
readinessProbe:
  httpGet: {path: /readyz, port: health}
  periodSeconds: 3
  timeoutSeconds: 3
  failureThreshold: 2
{{- end }}

{{/* "true" if the PodDisruptionBudget of a role allows no eviction. Kubernetes rounds a percentage up. */}}
{{- define "habitat-webhook.blocksDrains" -}}
{{- $replicas := int .replicas -}}
{{- $minAvailable := toString .podDisruptionBudget.minAvailable -}}
{{- $needed := $minAvailable | trimSuffix "%" | int -}}
{{- if hasSuffix "%" $minAvailable -}}
{{- $needed = div (add (mul $needed $replicas) 99) 100 -}}
{{- end -}}
{{- $allowsNone := has (toString .podDisruptionBudget.maxUnavailable) (list "0" "0%") -}}
{{- if and .podDisruptionBudget.enabled (gt $replicas 1) (or $allowsNone (ge (int $needed) $replicas)) -}}
true
{{- end -}}
{{- end -}}

{{/* A PodDisruptionBudget, if there are two or more pods. Unhealthy ones can always be evicted. */}}
{{- define "habitat-webhook.budget" -}}
{{- $budget := .role.podDisruptionBudget -}}
{{- $minAvailable := toString $budget.minAvailable -}}
{{- $maxUnavailable := toString $budget.maxUnavailable -}}
{{- if and $minAvailable $maxUnavailable -}}
{{- fail (printf "the podDisruptionBudget of %s has minAvailable %s and maxUnavailable %s: Kubernetes allows one of them. Remove the other." .name $minAvailable $maxUnavailable) -}}
{{- end -}}
{{- if and $budget.enabled (gt (int .role.replicas) 1) -}}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .name }}
  namespace: {{ .root.Release.Namespace }}
  {{- include "habitat-webhook.metadata" . | nindent 2 }}
spec:
  {{- if $minAvailable }}
  minAvailable: {{ $minAvailable }}
  {{- else }}
  maxUnavailable: {{ $maxUnavailable | default 1 }}
  {{- end }}
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "habitat-webhook.selector" . | nindent 6 }}
{{- end }}
{{- end }}

{{/* Annotations and labels of a webhook configuration. */}}
{{- define "habitat-webhook.configurationMetadata" -}}
{{- $annotations := merge dict (.Values.admission.annotations | default dict) (.Values.commonAnnotations | default dict) }}
annotations:
  {{- if not (hasKey $annotations "admissions.enforcer/disabled") }}
  # Keeps AKS from adding to the namespaceSelector, which Argo CD and Helm would see as a conflict.
  admissions.enforcer/disabled: "true"
  {{- end }}
  {{- with $annotations }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  {{- with .Values.watchNamespaces }}
  # Tells the command line that the controller is limited, too, and not only this configuration.
  habitat.sh/watch-namespaces: {{ join "," . | quote }}
  {{- end }}
  {{- if eq .Values.certificates.mode "certManager" }}
  # cert-manager's cainjector writes the caBundle of all entries.
  cert-manager.io/inject-ca-from: {{ .Release.Namespace }}/{{ include "habitat-webhook.fullname" . }}-tls
  {{- end }}
labels:
  {{- $labels := fromYaml (include "habitat-webhook.labels" (dict "root" . "component" "admission")) }}
  {{- toYaml (merge $labels (.Values.admission.labels | default dict)) | nindent 2 }}
  {{- if eq .Values.certificates.mode "managed" }}
  # The controller publishes the CA in the caBundle of all entries, and repairs it.
  habitat.sh/ca-bundle: managed
  {{- end }}
{{- end }}

{{/* A CEL filter that drops the keys of controller.allowedMetadataKeys from a list, or nothing if there are none. */}}
{{- define "habitat-webhook.withoutAllowedKeys" -}}
{{- with .Values.controller.allowedMetadataKeys }}.filter(k, !(k in {{ toJson . }})){{ end -}}
{{- end }}

{{/* Namespaces in which no pod is injected, as a list. */}}
{{- define "habitat-webhook.excluded" -}}
{{- toYaml (uniq (concat (list "kube-system" "kube-node-lease" .Release.Namespace) .Values.admission.excludedNamespaces)) -}}
{{- end }}

{{/* The value of --shared-rings. Takes rings.shared. */}}
{{- define "habitat-webhook.sharedRings" -}}
{{- $entries := list -}}
{{- range $shared := . -}}
{{- if kindIs "string" $shared -}}
{{- $entries = append $entries $shared -}}
{{- else -}}
{{- range $shared.namespaces -}}
{{- $entries = append $entries (printf "%s:%s" $shared.ring .) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- join "," $entries -}}
{{- end -}}
