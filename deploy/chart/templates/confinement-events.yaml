{{- include "habitat-webhook.completeValues" . }}
{{- $name := include "habitat-webhook.fullname" . }}
{{- $controller := dict "component" "controller" "name" (printf "%s-controller" $name) }}
{{- $_ := set $controller "account" (include "habitat-webhook.controllerAccount" .) }}
{{- $_ := set $controller "reporter" "habitat.sh/(ring|certificate|injection|follow)-controller" }}
{{- $writers := list $controller }}
{{- if eq (include "habitat-webhook.serveWritesEvents" .) "true" }}
{{- $account := include "habitat-webhook.serveAccount" . }}
{{- $serve := dict "component" "admission" "name" $name "account" $account "reporter" "habitat.sh/webhook" }}
{{- $writers = append $writers $serve }}
{{- end }}
{{- range $writers }}
{{- $scope := dict "root" $ "component" .component }}
{{- $user := printf "system:serviceaccount:%s:%s" $.Release.Namespace .account }}
---
# Events belong in the namespace of the object that they are about, so RBAC has to allow them everywhere. This policy limits
# the account to Events in its own name: otherwise a stolen token could forge or change those of other components.
# confinement.yaml explains the other policies.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ .name }}-events
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    # Also covers Events of the core API, which are the same objects.
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [events.k8s.io]
        apiVersions: [v1]
        operations: ["*"]
        scope: "*"
        resources: [events]
  matchConditions:
    - name: {{ .component }}
      expression: >-
        has(request.userInfo.username) &&
        request.userInfo.username == '{{ $user }}'
  variables:
    - name: writes
      expression: request.operation in ['CREATE', 'UPDATE']
    # An update counts a repeated Event, which has to be the account's own before and after it.
    - name: events
      expression: "request.operation == 'CREATE' ? [object] : [oldObject, object]"
  validations:
    - expression: variables.writes
      reason: Forbidden
      message: {{ .name }} may only create and update Events
    - expression: >-
        !variables.writes || variables.events.all(event, has(event.reportingController) &&
        event.reportingController.matches('^{{ replace "." "[.]" .reporter }}$') &&
        (!has(event.deprecatedSource) || !has(event.deprecatedSource.component)))
      reason: Forbidden
      message: >-
        {{ .name }} may write only its own Events: with the reportingController
        {{ .reporter }}, and without a deprecatedSource
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ .name }}-events
  {{- include "habitat-webhook.metadata" $scope | nindent 2 }}
spec:
  policyName: {{ .name }}-events
  validationActions: [Deny, Audit]
{{- end }}
