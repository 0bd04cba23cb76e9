{{/*
Most templates below take a dict with root (the top context), component (admission or controller) and role (its values).
*/}}

{{/*
Add the values that are missing. Helm removes those that are null, and `helm upgrade --reuse-values` replaces this chart's
values.yaml by that of the installed release (helm, pkg/action/upgrade.go, reuseValues). Each template calls this first.
*/}}
{{- define "habitat-webhook.completeValues" -}}
{{- /*
Helm stores the values of 0.1.0 again with each --reuse-values, so an installation of any later version can still have
them. They lack `enabled` and adoptKeys, and the keys of their rings cannot be derived from the master key.
*/ -}}
{{- if and .Values.rings (not (hasKey .Values "enabled")) (not (hasKey .Values.rings "adoptKeys")) -}}
{{- $_ := set .Values.rings "adoptKeys" (list "default") -}}
{{- end -}}
{{- range $entry := .Files.Get "unset-values.yaml" | fromYamlArray -}}
{{- $path := first $entry | splitList "." -}}
{{- $group := $.Values -}}
{{- range initial $path -}}
{{- $group = get $group . -}}
{{- end -}}
{{- if kindIs "invalid" (index $group (last $path)) -}}
{{- $_ := set $group (last $path) (last $entry) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* The prefix of all object names. */}}
{{- define "habitat-webhook.fullname" -}}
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
  {{- include "habitat-webhook.labels" . | nindent 2 }}
{{- with mergeOverwrite dict .root.Values.commonAnnotations (.annotations | default dict) }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* Labels of an object. Its own win over the common ones. */}}
{{- define "habitat-webhook.labels" -}}
{{- $version := dict "app.kubernetes.io/version" .root.Chart.AppVersion -}}
{{- toYaml (mergeOverwrite dict .root.Values.commonLabels (.labels | default dict) $version (fromYaml (include "habitat-webhook.selector" .))) -}}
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
  {{- toYaml (mergeOverwrite dict .root.Values.commonLabels (.role.podLabels | default dict) $own) | nindent 2 }}
{{- with mergeOverwrite dict .root.Values.commonAnnotations (.role.podAnnotations | default dict) (.podAnnotations | default dict) }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/*
The image. A released chart names its own in an annotation, REPOSITORY@DIGEST, and pins it by that digest, unless a value
asks for another image. global.imageRegistry is not for repositories that the user has set with a registry.
*/}}
{{- define "habitat-webhook.image" -}}
{{- $ownTag := regexFind ":[^/:]+$" .Values.image.repository -}}
{{- $repository := trimSuffix $ownTag .Values.image.repository -}}
{{- $tag := .Values.image.tag | default (trimPrefix ":" $ownTag) -}}
{{- $released := index .Chart.Annotations "habitat.sh/image" | default "" -}}
{{- $isReleased := hasPrefix (printf "%s@" $repository) $released -}}
{{- $host := regexFind "^([^/]*[.:][^/]*|localhost)/" $repository -}}
{{- $registry := .Values.global.imageRegistry -}}
{{- if and $registry (or $isReleased (not $host)) -}}
{{- $repository = printf "%s/%s" (trimSuffix "/" $registry) (trimPrefix $host $repository) -}}
{{- $isReleased = false -}}
{{- end -}}
{{- if .Values.image.digest -}}
{{ $repository }}{{ $ownTag }}@{{ .Values.image.digest }}
{{- else if and $isReleased (not $tag) -}}
{{ $released }}
{{- else -}}
{{ $repository }}:{{ $tag | default .Chart.AppVersion }}
{{- end }}
{{- end }}

{{/* Secrets with registry credentials, in the form of a pod spec. Values may be plain names, or have that form. */}}
{{- define "habitat-webhook.pullSecrets" -}}
{{- $secrets := list -}}
{{- range concat .Values.global.imagePullSecrets .Values.image.pullSecrets -}}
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
{{- $resources := deepCopy . -}}
{{- range $amounts := pick $resources "requests" "limits" -}}
{{- range $name, $amount := $amounts -}}
{{- if kindIs "invalid" $amount -}}
{{- $_ := unset $amounts $name -}}
{{- end -}}
{{- end -}}
{{- end -}}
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

{{/* Fields of a role's container. */}}
{{- define "habitat-webhook.container" -}}
image: {{ include "habitat-webhook.image" .root | quote }}
imagePullPolicy: {{ .root.Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL, NET_RAW]} # Some rules require NET_RAW by name.
resources:
  {{- include "habitat-webhook.resources" .role.resources | nindent 2 }}
{{- with .role.env }}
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
{{- $annotations := mergeOverwrite dict .Values.commonAnnotations .Values.admission.annotations }}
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
  {{- include "habitat-webhook.labels" (dict "root" . "component" "admission" "labels" .Values.admission.labels) | nindent 2 }}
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

{{/* A duration of cert-manager, such as 1h30m, in seconds. */}}
{{- define "habitat-webhook.seconds" -}}
{{- $seconds := 0 -}}
{{- range regexFindAll "[0-9]+[hms]" . -1 -}}
{{- $seconds = add $seconds (mul (regexFind "[0-9]+" . | atoi) (get (dict "h" 3600 "m" 60 "s" 1) (regexFind "[hms]" .))) -}}
{{- end -}}
{{- $seconds -}}
{{- end -}}
