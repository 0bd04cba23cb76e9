{{- include "habitat-webhook.completeValues" . }}
{{- $name := include "habitat-webhook.fullname" . }}
{{- $scope := dict "root" . "component" "controller" "role" .Values.controller "name" (printf "%s-controller" $name) }}
{{- $days := .Values.certificates.managed }}
{{- if lt (int $days.caDays) (mul 3 (int $days.leafDays) | int) }}
  {{- fail (printf "certificates.managed.caDays is %d and leafDays is %d: a CA must be valid at least three times as long as the certificate. Set caDays to %d or more, or lower leafDays." (int $days.caDays) (int $days.leafDays) (mul 3 (int $days.leafDays))) }}
{{- end }}
# The controller. The roles of the same name have its permissions.
{{- if .Values.controller.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "habitat-webhook.controllerAccount" . | toYaml }}
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" (merge (dict "annotations" .Values.controller.serviceAccount.annotations) $scope) | nindent 2 }}
automountServiceAccountToken: false
---
{{- end }}
# The controller lists the rings that run without a key here, and the webhook gives their new pods none. There is no data in
# the chart, so that an upgrade keeps the list.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-keyless-rings
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-controller
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.deploymentMetadata" $scope | nindent 2 }}
spec:
  replicas: {{ .Values.controller.replicas }}
  selector:
    matchLabels:
      {{- include "habitat-webhook.selector" $scope | nindent 6 }}
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  template:
    metadata:
      {{- include "habitat-webhook.podMetadata" $scope | nindent 6 }}
    spec:
      serviceAccountName: {{ include "habitat-webhook.controllerAccount" . | toYaml }}
      automountServiceAccountToken: true
      {{- include "habitat-webhook.pod" $scope | nindent 6 }}
      containers:
        - name: controller
          {{- include "habitat-webhook.container" $scope | nindent 10 }}
          args:
            - controller
            - {{ printf "--metrics-listen=%s:%d" .Values.listenAddress (int .Values.controller.healthPort) | quote }}
            - --certificates={{ eq .Values.certificates.mode "managed" | ternary "managed" "none" }}
            {{- if eq .Values.certificates.mode "managed" }}
            - --cluster-domain={{ .Values.clusterDomain }}
            - --ca-days={{ $days.caDays }}
            - --leaf-days={{ $days.leafDays }}
            {{- end }}
            {{- if .Values.fullnameOverride }}
            - --service={{ $name }}
            - --keyless-rings={{ $name }}-keyless-rings
            {{- end }}
            {{- with .Values.rings.shared }}
            - --shared-rings={{ include "habitat-webhook.sharedRings" . }}
            {{- end }}
            - --adopt-keys={{ join "," .Values.rings.adoptKeys }}
            {{- with include "habitat-webhook.scopeFlags" . | trim }}
            {{- . | nindent 12 }}
            {{- end }}
            {{- if .Values.rings.startRollouts }}
            - --start-rollouts
            {{- end }}
            {{- with .Values.controller.objectLabels }}
            - {{ printf "--object-labels=%s" (toJson .) | quote }}
            {{- end }}
            {{- with .Values.controller.objectAnnotations }}
            - {{ printf "--object-annotations=%s" (toJson .) | quote }}
            {{- end }}
            {{- if not .Values.controller.injectionCheck }}
            - --injection-check=0
            {{- end }}
            {{- if .Values.rings.watchSecrets }}
            - --watch-secrets
            {{- end }}
            {{- with .Values.follow }}
            {{- if .enabled }}
            - --follow
            - --follow-builder={{ .builder }}
            - --follow-target={{ .target }}
            - --follow-interval={{ .interval }}
            - --follow-registries={{ join "," .registries }}
            {{- if not .checkImages }}
            - --follow-unchecked
            {{- end }}
            {{- if .builderTokenSecret }}
            - --follow-token-file=/etc/habitat-webhook/builder/token
            {{- end }}
            {{- if .registrySecret }}
            - --follow-registry-config=/etc/habitat-webhook/registries/config.json
            {{- end }}
            {{- if .caConfigMap }}
            - --follow-ca=/etc/habitat-webhook/ca/ca.crt
            {{- end }}
            {{- if $.Values.images.build }}
            - --follow-image-builder=http://{{ $name }}-image-builder.{{ $.Release.Namespace }}.svc:8081
            {{- end }}
            {{- end }}
            {{- end }}
            # The controller does not report pods of these namespaces as not injected.
            - --policy=/etc/habitat-webhook/policy/policy.yaml
            {{- with .Values.admission.excludedNamespaces }}
            - --excluded-namespaces={{ join "," . }}
            {{- end }}
            - --log-level={{ .Values.logLevel }}
            {{- range .Values.controller.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          ports:
            - {name: health, containerPort: {{ .Values.controller.healthPort }}, protocol: TCP}
          volumeMounts:
            - {name: policy, mountPath: /etc/habitat-webhook/policy, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- if .Values.follow.enabled }}
            {{- if .Values.follow.builderTokenSecret }}
            - {name: builder, mountPath: /etc/habitat-webhook/builder, readOnly: true}
            {{- end }}
            {{- if .Values.follow.registrySecret }}
            - {name: registries, mountPath: /etc/habitat-webhook/registries, readOnly: true}
            {{- end }}
            {{- if .Values.follow.caConfigMap }}
            - {name: ca, mountPath: /etc/habitat-webhook/ca, readOnly: true}
            {{- end }}
            {{- end }}
      volumes:
        # Optional, so that certificates and rings work without a policy.
        - name: policy
          configMap:
            name: {{ include "habitat-webhook.policyConfigMap" . }}
            items: [{key: policy.yaml, path: policy.yaml}]
            optional: true
        - name: tmp
          emptyDir: {medium: Memory, sizeLimit: 8Mi}
        {{- if .Values.follow.enabled }}
        {{- with .Values.follow.builderTokenSecret }}
        - name: builder
          secret: {secretName: {{ . }}, items: [{key: token, path: token}], optional: true}
        {{- end }}
        {{- with .Values.follow.registrySecret }}
        - name: registries
          secret: {secretName: {{ . }}, items: [{key: .dockerconfigjson, path: config.json}], optional: true}
        {{- end }}
        {{- with .Values.follow.caConfigMap }}
        - name: ca
          configMap: {name: {{ . }}, items: [{key: ca.crt, path: ca.crt}], optional: true}
        {{- end }}
        {{- end }}
---
{{ include "habitat-webhook.budget" $scope }}
