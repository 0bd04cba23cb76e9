{{- include "habitat-webhook.completeValues" . }}
{{- $name := include "habitat-webhook.fullname" . }}
{{- $sideEffects := eq (include "habitat-webhook.serveWritesEvents" .) "true" | ternary "NoneOnDryRun" "None" }}
# Which pods the API server sends to habitat-webhook, and how.
#
# Two entries, because a selector cannot express "or":
#   inject.habitat.sh         namespaces labeled habitat.sh/injection=enabled, pods that are annotated
#   optin.inject.habitat.sh   namespaces without that label, pods that say habitat.sh/inject: "true"
# Neither matches namespaces labeled habitat.sh/injection=disabled. docs/what-is-injected.md has the rules.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: {{ $name }}
  {{- include "habitat-webhook.configurationMetadata" . | trim | nindent 2 }}
webhooks:
  - name: inject.habitat.sh
    admissionReviewVersions: [v1]
    clientConfig: &client
      # No caBundle, not even an empty one, so that applying this file again keeps the published one.
      service:
        namespace: {{ .Release.Namespace }}
        name: {{ $name }}
        path: /mutate
        port: 443
    # With Fail, annotated pods are not created while the webhook is down; their controllers retry. Other pods are not
    # affected. With Ignore, annotated pods would not be injected, and usually crash. See docs/runbook.md.
    failurePolicy: {{ .Values.admission.failurePolicy }}
    # Also covers other API versions of the resource, converted to v1.
    matchPolicy: Equivalent
    # Call again if a later webhook changed the pod. Injection is idempotent.
    reinvocationPolicy: IfNeeded
    # None with --dry-run=server. Otherwise the webhook may write Events.
    sideEffects: {{ $sideEffects }}
    # A review takes milliseconds.
    timeoutSeconds: {{ .Values.admission.timeoutSeconds }}
    rules: &pods
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE]
        resources: [pods]
        scope: Namespaced
    namespaceSelector:
      matchExpressions:
        - {key: habitat.sh/injection, operator: In, values: [enabled]}
        # The API server sets this label. The webhook's own namespace is excluded, because otherwise its pods could not start
        # while it is down.
        - &never
          key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            {{- include "habitat-webhook.excluded" . | nindent 12 }}
        {{- with include "habitat-webhook.onlyWatched" $ }}{{ nindent 8 . }}{{ end }}
    # CEL, evaluated by the API server. Each access is guarded, because with failurePolicy Fail an expression that cannot be
    # evaluated rejects the pod. {{ if .Values.policy.optIn }}Pods without annotations are sent, too, because the policy may opt them in.
    {{- else }}Pods without our annotations are not sent.{{ end }}
    matchConditions:
      {{- if not .Values.policy.optIn }}
      - name: annotated
        expression: >-
          has(object.metadata.annotations) && ('habitat.sh/service' in object.metadata.annotations ||
          'habitat.sh/package' in object.metadata.annotations || 'habitat.sh/inject' in object.metadata.annotations)
      {{- end }}
      - name: not-opted-out
        expression: >-
          !has(object.metadata.annotations) || !('habitat.sh/inject' in object.metadata.annotations) ||
          object.metadata.annotations['habitat.sh/inject'] != 'false'

  - name: optin.inject.habitat.sh
    admissionReviewVersions: [v1]
    clientConfig: *client
    failurePolicy: {{ .Values.admission.failurePolicy }}
    matchPolicy: Equivalent
    reinvocationPolicy: IfNeeded
    sideEffects: {{ $sideEffects }}
    timeoutSeconds: {{ .Values.admission.timeoutSeconds }}
    rules: *pods
    namespaceSelector:
      matchExpressions:
        # NotIn also matches namespaces without the label.
        - {key: habitat.sh/injection, operator: NotIn, values: [enabled, disabled]}
        - *never
        {{- with include "habitat-webhook.onlyWatched" $ }}{{ nindent 8 . }}{{ end }}
    matchConditions:
      - name: opted-in
        expression: >-
          has(object.metadata.annotations) && 'habitat.sh/inject' in object.metadata.annotations &&
          object.metadata.annotations['habitat.sh/inject'] == 'true'
