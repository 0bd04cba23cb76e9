{{- include "habitat-webhook.completeValues" . }}
{{- if .Values.networkPolicy.enabled }}
{{- $name := include "habitat-webhook.fullname" . }}
{{- $admission := dict "root" . "component" "admission" }}
{{- $controller := dict "root" . "component" "controller" }}
# Incoming: these ports, from any address, because selectors cannot match the API server and kubelets. To restrict it, set
# networkPolicy.apiServerAddresses.
# Outgoing: {{ eq (include "habitat-webhook.serveUsesTheAPI" .) "true" | ternary "the API server, to read namespaces. To restrict it, set networkPolicy.apiServerPorts" "nothing" }}.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" $admission | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "habitat-webhook.selector" $admission | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    {{- if .Values.networkPolicy.apiServerAddresses }}
    - from:
        {{- range .Values.networkPolicy.apiServerAddresses }}
        - ipBlock: {cidr: {{ . | quote }}}
        {{- end }}
      ports:
        - {port: https, protocol: TCP}
    - ports:
        - {port: health, protocol: TCP}
    {{- else }}
    - ports:
        - {port: https, protocol: TCP}
        - {port: health, protocol: TCP}
    {{- end }}
  {{- if eq (include "habitat-webhook.serveUsesTheAPI" .) "true" }}
  egress:
    {{- include "habitat-webhook.toAPIServer" . | nindent 4 }}
  {{- end }}
---
# Incoming: health and metrics. Outgoing: the API server, at the ports of networkPolicy.apiServerPorts, and Supervisors of
# injected pods, at all ports because annotations can change them.{{ if .Values.follow.enabled }} Also Builder and registries.{{ end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-controller
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" $controller | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "habitat-webhook.selector" $controller | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports:
        - {port: health, protocol: TCP}
  egress:
    {{- include "habitat-webhook.toAPIServer" . | nindent 4 }}
    {{- if eq .Values.rings.gossip "managed" }}
    - to:
        - namespaceSelector: {{ with include "habitat-webhook.onlyWatched" . }}{matchExpressions: [{{ trimPrefix "- " . }}]}{{ else }}{}{{ end }}
          podSelector:
            matchExpressions:
              - {key: habitat.sh/service, operator: Exists}
      ports:
        - {protocol: TCP}
    {{- end }}
    {{- if .Values.follow.enabled }}
    # Builder and registries. Their addresses change, and so does the port where there is a proxy.
    - ports:
        - {protocol: TCP}
    {{- end }}
{{- if .Values.images.build }}
{{- $builder := dict "root" . "component" "image-builder" }}
---
# Incoming: requests of the controller; health and metrics. Outgoing: Builder and registries, whose addresses change.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}-image-builder
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" $builder | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "habitat-webhook.selector" $builder | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "habitat-webhook.selector" $controller | nindent 14 }}
      ports:
        - {port: images, protocol: TCP}
    - ports:
        - {port: health, protocol: TCP}
  egress:
    - ports:
        - {protocol: TCP}
        - {port: 53, protocol: UDP}
        - {port: 5353, protocol: UDP}
{{- end }}
{{- end }}

{{- define "habitat-webhook.toAPIServer" -}}
- ports:
    {{- range .Values.networkPolicy.apiServerPorts }}
    - {port: {{ int . }}, protocol: TCP}
    {{- else }}
    - {protocol: TCP}
    {{- end }}
    # DNS, if the API server is configured by name. OpenShift's DNS pods listen on 5353.
    - {port: 53, protocol: UDP}
    - {port: 5353, protocol: UDP}
{{- end }}
