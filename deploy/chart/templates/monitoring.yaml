{{- include "habitat-webhook.completeValues" . }}
{{- $name := include "habitat-webhook.fullname" . }}
{{- $scope := dict "root" . "component" "monitoring" }}
{{- with .Values.monitoring }}
{{- $monitor := merge (dict "labels" .labels) $scope }}
{{- if eq .kind "PodMonitor" }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  {{- include "habitat-webhook.metadata" $monitor | nindent 2 }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: habitat-webhook
  podMetricsEndpoints:
    {{- include "habitat-webhook.endpoint" . | nindent 4 }}
{{- else if eq .kind "ServiceMonitor" }}
# Selects the pods of both roles. The webhook's own Service has no metrics port.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-metrics
  namespace: {{ $.Release.Namespace }}
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: habitat-webhook
  ports:
    - {name: health, port: 8080, targetPort: health, protocol: TCP}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  {{- include "habitat-webhook.metadata" $monitor | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "habitat-webhook.selector" $scope | nindent 6 }}
  endpoints:
    {{- include "habitat-webhook.endpoint" . | nindent 4 }}
{{- end }}
{{- if .alerts.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ $.Release.Namespace }}
  {{- include "habitat-webhook.metadata" (merge (dict "labels" .alerts.labels) $scope) | nindent 2 }}
spec:
  {{- include "habitat-webhook.alerts" $ | nindent 2 }}
{{- end }}
{{- if .dashboards.enabled }}
{{- range $path, $bytes := $.Files.Glob "dashboards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  namespace: {{ $.Release.Namespace }}
  {{- /* Flux would replace the variables of Grafana. */}}
  {{- $marker := dict "kustomize.toolkit.fluxcd.io/substitute" "disabled" }}
  {{- include "habitat-webhook.metadata" (merge (dict "labels" $.Values.monitoring.dashboards.labels "annotations" $marker) $scope) | nindent 2 }}
data:
  {{ base $path }}: |
    {{- toString $bytes | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
