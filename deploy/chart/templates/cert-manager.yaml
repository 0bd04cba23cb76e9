{{- include "habitat-webhook.completeValues" . }}
{{- if eq .Values.certificates.mode "certManager" }}
{{- $name := include "habitat-webhook.fullname" . }}
{{- $scope := dict "root" . "component" "admission" }}
{{- $own := not .Values.certificates.certManager.issuerRef.name }}
{{- include "habitat-webhook.checkDurations" .Values.certificates.certManager }}
# The certificate that `serve` mounts.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-tls
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  secretName: habitat-webhook-tls
  dnsNames:
    - {{ $name }}.{{ .Release.Namespace }}.svc
    - {{ $name }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
  {{- with .Values.certificates.certManager.duration }}
  duration: {{ . }}
  {{- end }}
  {{- with .Values.certificates.certManager.renewBefore }}
  renewBefore: {{ . }}
  {{- end }}
  usages: [digital signature, server auth]
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef:
    {{- if $own }}
    name: {{ $name }}
    kind: Issuer
    {{- else }}
    {{- toYaml .Values.certificates.certManager.issuerRef | nindent 4 }}
    {{- end }}
{{- if $own }}
---
# The certificate has a CA, so that a renewed one still matches the published caBundle. A renewed self-signed certificate
# would fail until the API server has the new caBundle.
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  ca: {secretName: habitat-webhook-issuer}
---
# Ten years, because cert-manager replaces a CA without an overlap.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-issuer
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  secretName: habitat-webhook-issuer
  isCA: true
  commonName: habitat-webhook CA
  duration: 87600h
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  issuerRef: {name: {{ $name }}-issuer, kind: Issuer}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-issuer
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  selfSigned: {}
{{- end }}
{{- end }}
