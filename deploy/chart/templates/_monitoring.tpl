{{/*
The endpoint of a monitor. Takes the values of monitoring. The operator's enforcedNamespaceLabel overwrites the label
namespace after these relabelings, so the series of groups get a copy of it, unless the scrape has already made one.
*/}}
{{- define "habitat-webhook.endpoint" -}}
- port: health
  path: /metrics
  interval: {{ .interval }}
  honorLabels: true
  metricRelabelings:
    - action: replace
      sourceLabels: [__name__, exported_namespace, namespace]
      regex: habitat_webhook_(?:group_.+|workload_crash_looping_pods|omitted_groups_and_workloads);;(.+)
      targetLabel: exported_namespace
{{- end }}

{{/* The alert rules, with the namespace of the release, and with the time at which cert-manager renews. */}}
{{- define "habitat-webhook.alerts" -}}
{{- $rules := .Files.Get "dashboards/alerts.yaml" -}}
{{- $rules = replace "namespace: habitat-webhook}" (printf "namespace: %q}" .Release.Namespace) $rules -}}
{{- if and (eq .Values.certificates.mode "certManager") .Values.certificates.certManager.renewBefore -}}
{{- $renewBefore := include "habitat-webhook.seconds" .Values.certificates.certManager.renewBefore -}}
{{- $rules = replace ", Inf)" (printf ", 3 * %s)" $renewBefore) $rules -}}
{{- end -}}
{{- $rules -}}
{{- end }}
