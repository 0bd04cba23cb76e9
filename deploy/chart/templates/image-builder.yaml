{{- include "habitat-webhook.completeValues" . }}
{{- if .Values.images.build }}
{{- if not .Values.follow.enabled }}
  {{- fail "images.build is true, but follow.enabled is false: images are built only for workloads that follow a channel. Set follow.enabled to true, or images.build to false." }}
{{- end }}
{{- if not .Values.follow.checkImages }}
  {{- fail "images.build is true, but follow.checkImages is false: the controller would not notice that an image is missing. Set follow.checkImages to true, or images.build to false." }}
{{- end }}
{{- if not .Values.follow.registries }}
  {{- fail "images.build is true, but follow.registries is empty: name the registries that get images, such as registry.example.com." }}
{{- end }}
{{- if not .Values.images.origins }}
  {{- fail "images.build is true, but images.origins is empty: name the origins whose packages become images, such as acme." }}
{{- end }}
{{- $name := printf "%s-image-builder" (include "habitat-webhook.fullname" .) }}
{{- $env := merge (dict "XDG_CACHE_HOME" "/var/cache") .Values.images.env }}
{{- $resources := deepCopy .Values.images.resources }}
{{- if not (or (get ($resources.requests | default dict) "ephemeral-storage") (get ($resources.limits | default dict) "ephemeral-storage")) }}
  {{- $_ := set $resources "requests" (merge (dict "ephemeral-storage" .Values.images.cacheSize) ($resources.requests | default dict)) }}
{{- end }}
{{- $role := merge (dict "env" $env "resources" $resources) .Values.images }}
{{- $scope := dict "root" . "component" "image-builder" "role" $role "name" $name }}
# For images.build: builds the missing images that the controller requests. It has no permissions in the cluster.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  # A second pod would only build the same images.
  replicas: 1
  selector:
    matchLabels:
      {{- include "habitat-webhook.selector" $scope | nindent 6 }}
  strategy: {type: Recreate}
  template:
    metadata:
      {{- /* The cache is an emptyDir, which would keep the cluster autoscaler from removing the node. */}}
      {{- $evictable := dict "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes" "cache" }}
      {{- include "habitat-webhook.podMetadata" (merge (dict "podAnnotations" $evictable) $scope) | nindent 6 }}
    spec:
      automountServiceAccountToken: false
      {{- include "habitat-webhook.pod" $scope | nindent 6 }}
      containers:
        - name: image-builder
          {{- include "habitat-webhook.container" $scope | nindent 10 }}
          args:
            - image-builder
            - {{ printf "--listen=%s:8081" .Values.listenAddress | quote }}
            - {{ printf "--metrics-listen=%s:8080" .Values.listenAddress | quote }}
            - --origins={{ join "," .Values.images.origins }}
            - --supervisor={{ .Values.images.supervisor }}
            - --cache-size={{ trimSuffix "Gi" .Values.images.cacheSize }}
            {{- if .Values.images.pushSecret }}
            - --registry-config=/etc/habitat-webhook/registries/config.json
            {{- end }}
            {{- with .Values.follow }}
            - --registries={{ join "," .registries }}
            - --builder={{ .builder }}
            - --target={{ .target }}
            {{- if .builderTokenSecret }}
            - --token-file=/etc/habitat-webhook/builder/token
            {{- end }}
            {{- if .caConfigMap }}
            - --ca=/etc/habitat-webhook/ca/ca.crt
            {{- end }}
            {{- end }}
            - --log-level={{ .Values.logLevel }}
            {{- range .Values.images.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          ports:
            - {name: images, containerPort: 8081, protocol: TCP}
            - {name: health, containerPort: 8080, protocol: TCP}
          volumeMounts:
            - {name: cache, mountPath: /var/cache}
            {{- if .Values.images.pushSecret }}
            - {name: registries, mountPath: /etc/habitat-webhook/registries, readOnly: true}
            {{- end }}
            {{- if .Values.follow.builderTokenSecret }}
            - {name: builder, mountPath: /etc/habitat-webhook/builder, readOnly: true}
            {{- end }}
            {{- if .Values.follow.caConfigMap }}
            - {name: ca, mountPath: /etc/habitat-webhook/ca, readOnly: true}
            {{- end }}
      volumes:
        - name: cache
          emptyDir: {sizeLimit: {{ .Values.images.cacheSize }}}
        # Optional, so that a message on the workloads says what is missing.
        {{- with .Values.images.pushSecret }}
        - name: registries
          secret: {secretName: {{ . }}, items: [{key: .dockerconfigjson, path: config.json}], optional: true}
        {{- end }}
        {{- with .Values.follow.builderTokenSecret }}
        - name: builder
          secret: {secretName: {{ . }}, items: [{key: token, path: token}], optional: true}
        {{- end }}
        {{- with .Values.follow.caConfigMap }}
        - name: ca
          configMap: {name: {{ . }}, items: [{key: ca.crt, path: ca.crt}], optional: true}
        {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  selector:
    {{- include "habitat-webhook.selector" $scope | nindent 4 }}
  ports:
    - {name: images, port: 8081, targetPort: images, protocol: TCP}
{{- end }}
