{{- include "habitat-webhook.completeValues" . }}
{{- $ := . }}
{{- $name := include "habitat-webhook.fullname" . }}
{{- $scope := dict "root" . "component" "admission" "role" .Values.serve "name" $name }}
{{- include "habitat-webhook.checkNamespaces" . }}
{{- $delay := int .Values.serve.shutdownDelay }}
{{- $drain := int .Values.serve.drainTimeout }}
{{- if and (eq .Values.admission.failurePolicy "Fail") (lt (int .Values.serve.replicas) 2) (not .Values.serve.allowSingleReplica) }}
  {{- fail "serve.replicas is 1 and admission.failurePolicy is Fail: no annotated pod could start while that replica is replaced or its node is down. Set serve.replicas to 2 or more. Alternatively, set admission.failurePolicy to Ignore, which creates pods without injection in the meantime, or, in a test cluster, set serve.allowSingleReplica to true." }}
{{- end }}
{{- if and .Values.serve.hostNetwork (eq (int .Values.serve.port) 10250) }}
  {{- fail "serve.hostNetwork is true and serve.port is 10250, which the kubelet uses on every node: no pod could start. Set serve.port to a port that is free on your nodes and reachable from the control plane." }}
{{- end }}
{{- if eq (int .Values.serve.port) (int .Values.serve.healthPort) }}
  {{- fail (printf "serve.port and serve.healthPort are both %d: they must differ. Change one of them." (int .Values.serve.port)) }}
{{- end }}
{{- $account := include "habitat-webhook.serveAccount" . }}
{{- if eq $account (include "habitat-webhook.controllerAccount" .) }}
  {{- fail (printf "serve and controller have the same ServiceAccount, %s: the webhook would have the permissions of the controller. Change serve.serviceAccount.name or controller.serviceAccount.name." $account) }}
{{- end }}
# The admission role. The roles of the same name have its permissions.
{{- if .Values.serve.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ toYaml $account }}
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.metadata" (merge (dict "annotations" .Values.serve.serviceAccount.annotations) $scope) | nindent 2 }}
automountServiceAccountToken: false
---
{{- end }}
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
    - {name: https, port: 443, targetPort: https, protocol: TCP, appProtocol: https}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
  {{- include "habitat-webhook.deploymentMetadata" $scope | nindent 2 }}
spec:
  replicas: {{ .Values.serve.replicas }}
  selector:
    matchLabels:
      {{- include "habitat-webhook.selector" $scope | nindent 6 }}
  strategy:
    {{- if .Values.serve.hostNetwork }}
    # Not 0: with the node's network, a new pod needs a node without an old one, and there may be none.
    rollingUpdate: {maxSurge: 1, maxUnavailable: 1}
    {{- else }}
    # A pod is stopped only when its replacement is ready.
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
    {{- end }}
  template:
    metadata:
      {{- include "habitat-webhook.podMetadata" $scope | nindent 6 }}
    spec:
      serviceAccountName: {{ toYaml $account }}
      automountServiceAccountToken: {{ include "habitat-webhook.serveUsesTheAPI" . }}
      {{- include "habitat-webhook.pod" $scope | nindent 6 }}
      {{- if .Values.serve.hostNetwork }}
      hostNetwork: true
      {{- end }}
      # --shutdown-delay, --drain-timeout, and a few seconds to exit.
      terminationGracePeriodSeconds: {{ add $delay $drain 10 }}
      containers:
        - name: serve
          {{- include "habitat-webhook.container" $scope | nindent 10 }}
          # No preStop hook: after SIGTERM the process keeps serving for --shutdown-delay. Meanwhile /readyz fails and
          # responses close their connections, which would not happen with a sleep in a hook.
          args:
            - serve
            - {{ printf "--listen=%s:%d" .Values.listenAddress (int .Values.serve.port) | quote }}
            - {{ printf "--metrics-listen=%s:%d" .Values.listenAddress (int .Values.serve.healthPort) | quote }}
            - --namespaces={{ .Values.serve.namespaces }}
            {{- if eq (include "habitat-webhook.serveWritesEvents" .) "true" }}
            - --events
            {{- end }}
            - --own-namespace={{ .Release.Namespace }}
            {{- if eq (include "habitat-webhook.serveUsesTheAPI" .) "true" }}
            - --keyless-rings={{ $name }}-keyless-rings
            {{- end }}
            - --cluster-domain={{ .Values.clusterDomain }}
            {{- with .Values.rings.shared }}
            - --shared-rings={{ include "habitat-webhook.sharedRings" . }}
            {{- end }}
            {{- with include "habitat-webhook.scopeFlags" . | trim }}
            {{- . | nindent 12 }}
            {{- end }}
            - --policy=/etc/habitat-webhook/policy/policy.yaml
            - --policy-config-map={{ include "habitat-webhook.policyConfigMap" . }}
            {{- if .Values.serve.clientCA }}
            - --client-ca=/etc/habitat-webhook/client-ca/ca.crt
            {{- end }}
            - --shutdown-delay={{ $delay }}
            - --drain-timeout={{ $drain }}
            - --log-level={{ .Values.logLevel }}
            {{- range .Values.serve.extraArgs }}
            - {{ . | quote }}
            {{- end }}
          ports:
            - {name: https, containerPort: {{ .Values.serve.port }}, protocol: TCP}
            - {name: health, containerPort: {{ .Values.serve.healthPort }}, protocol: TCP}
          volumeMounts:
            - {name: tls, mountPath: /etc/habitat-webhook/tls, readOnly: true}
            # A directory, because files mounted by subPath are never updated.
            - {name: policy, mountPath: /etc/habitat-webhook/policy, readOnly: true}
            {{- if .Values.serve.clientCA }}
            - {name: client-ca, mountPath: /etc/habitat-webhook/client-ca, readOnly: true}
            {{- end }}
            - {name: tmp, mountPath: /tmp}
      volumes:
        # Not optional: the kubelet retries until the Secret exists, and updates the files after a renewal.
        - name: tls
          secret:
            secretName: habitat-webhook-tls
            defaultMode: 288 # 0440: readable by the pod's group
            items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}]
        - name: policy
          configMap:
            name: {{ include "habitat-webhook.policyConfigMap" . }}
            items: [{key: policy.yaml, path: policy.yaml}]
        {{- with .Values.serve.clientCA }}
        - name: client-ca
          configMap:
            name: {{ . }}
            items: [{key: ca.crt, path: ca.crt}]
        {{- end }}
        # For the heartbeat of workers if /dev/shm is not available.
        - name: tmp
          emptyDir: {medium: Memory, sizeLimit: 8Mi}
---
{{ include "habitat-webhook.budget" $scope }}
