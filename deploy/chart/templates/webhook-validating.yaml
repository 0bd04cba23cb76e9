{{- include "habitat-webhook.completeValues" . }}
{{- $guard := eq (include "habitat-webhook.guardsRollouts" .) "true" }}
{{- if or .Values.admission.workloads $guard }}
{{- $name := include "habitat-webhook.fullname" . }}
# The failurePolicy of these webhooks is always Ignore, so they refuse nothing while habitat-webhook is down.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: {{ $name }}
  {{- include "habitat-webhook.configurationMetadata" . | trim | nindent 2 }}
webhooks:
  {{- if .Values.admission.workloads }}
  # Validates workloads, so that `kubectl apply` reports problems and warnings (docs/reference/warnings.md).
  - name: validate.habitat.sh
    admissionReviewVersions: [v1]
    clientConfig: &client
      service:
        namespace: {{ .Release.Namespace }}
        name: {{ $name }}
        path: /validate
        port: 443
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    timeoutSeconds: {{ .Values.admission.timeoutSeconds }}
    # No subresources, so neither scaling nor status updates call the webhook.
    rules: &workloads
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [deployments, statefulsets, daemonsets, replicasets]
        scope: Namespaced
      - apiGroups: [batch]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [jobs, cronjobs]
        scope: Namespaced
      # This rule has no effect unless Argo Rollouts is installed.
      - apiGroups: [argoproj.io]
        apiVersions: [v1alpha1]
        operations: [CREATE, UPDATE]
        resources: [rollouts]
        scope: Namespaced
    namespaceSelector:
      matchExpressions:
        # Includes namespaces without the label, to warn if it was forgotten.
        - {key: habitat.sh/injection, operator: NotIn, values: [disabled]}
        - &never
          key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            {{- include "habitat-webhook.excluded" . | nindent 12 }}
        {{- with include "habitat-webhook.onlyWatched" $ }}{{ nindent 8 . }}{{ end }}
    matchConditions:
      # Skips ReplicaSets and Jobs whose owners were checked.
      - &applied
        name: applied-by-somebody
        expression: >-
          !has(object.metadata.ownerReferences) ||
          !object.metadata.ownerReferences.exists(o, has(o.controller) && o.controller &&
          [o.apiVersion, o.kind] in [['apps/v1', 'Deployment'], ['batch/v1', 'CronJob'], ['argoproj.io/v1alpha1', 'Rollout']])
      # The pod template of a Rollout with workloadRef is checked in the workload that has it.
      - &template
        name: own-template
        expression: '!has(object.spec.workloadRef)'
      # Our annotations on the pod template, or in places where they have no effect: on the workload, or on a CronJob's Jobs.
      - name: annotated
        expression: >-
          [object, has(object.spec.template) ? object.spec.template : object,
          has(object.spec.jobTemplate) ? object.spec.jobTemplate : object,
          has(object.spec.jobTemplate) ? object.spec.jobTemplate.spec.template : object].exists(o,
          has(o.metadata) && has(o.metadata.annotations) &&
          o.metadata.annotations.exists(name, name.startsWith('habitat.sh/')))
      # Changes to labels, finalizers, owners and other annotations do not call the webhook.
      - &changed
        name: changed
        expression: >-
          request.operation != 'UPDATE' || object.spec != oldObject.spec || has(object.metadata.annotations) &&
          object.metadata.annotations.exists(name, name.startsWith('habitat.sh/') &&
          !(has(oldObject.metadata.annotations) && name in oldObject.metadata.annotations &&
          oldObject.metadata.annotations[name] == object.metadata.annotations[name]))

  # A PodTemplate has no spec, so it needs its own conditions. An Argo Rollout can take its pods from one.
  - name: podtemplates.validate.habitat.sh
    admissionReviewVersions: [v1]
    clientConfig: *client
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    timeoutSeconds: {{ .Values.admission.timeoutSeconds }}
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [podtemplates]
        scope: Namespaced
    namespaceSelector:
      matchExpressions:
        - {key: habitat.sh/injection, operator: NotIn, values: [disabled]}
        - *never
        {{- with include "habitat-webhook.onlyWatched" $ }}{{ nindent 8 . }}{{ end }}
    matchConditions:
      - name: annotated
        expression: >-
          has(object.template.metadata) && has(object.template.metadata.annotations) &&
          object.template.metadata.annotations.exists(name, name.startsWith('habitat.sh/'))
  {{- if .Values.policy.optIn }}

  # Also workloads without annotations in labeled namespaces, because the policy may opt them in.
  - name: unannotated.validate.habitat.sh
    admissionReviewVersions: [v1]
    clientConfig: *client
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    timeoutSeconds: {{ .Values.admission.timeoutSeconds }}
    rules: *workloads
    namespaceSelector:
      matchExpressions:
        - {key: habitat.sh/injection, operator: In, values: [enabled]}
        - *never
        {{- with include "habitat-webhook.onlyWatched" $ }}{{ nindent 8 . }}{{ end }}
    matchConditions:
      - *applied
      - *template
      - name: unannotated
        expression: >-
          ![object, has(object.spec.template) ? object.spec.template : object,
          has(object.spec.jobTemplate) ? object.spec.jobTemplate : object,
          has(object.spec.jobTemplate) ? object.spec.jobTemplate.spec.template : object].exists(o,
          has(o.metadata) && has(o.metadata.annotations) &&
          o.metadata.annotations.exists(name, name.startsWith('habitat.sh/')))
      - *changed
  {{- end }}
  {{- end }}
  {{- if $guard }}

  # Makes the rollout of a StatefulSet replace one member of a leader group at a time (docs/leaders.md#rollouts-and-switchovers).
  - name: rollout.habitat.sh
    admissionReviewVersions: [v1]
    clientConfig:
      service:
        namespace: {{ .Release.Namespace }}
        name: {{ $name }}
        path: /guard-rollout
        port: 443
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    timeoutSeconds: {{ .Values.admission.timeoutSeconds }}
    rules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [DELETE]
        resources: [pods]
        scope: Namespaced
    namespaceSelector:
      matchExpressions:
        - {key: habitat.sh/injection, operator: NotIn, values: [disabled]}
        - key: kubernetes.io/metadata.name
          operator: NotIn
          values:
            {{- include "habitat-webhook.excluded" . | nindent 12 }}
        {{- with include "habitat-webhook.onlyWatched" $ }}{{ nindent 8 . }}{{ end }}
    objectSelector:
      matchLabels:
        habitat.sh/topology: leader
    matchConditions:
      # Deletions by people, kubelets, the garbage collector and all other controllers do not call the webhook.
      - name: statefulset-controller
        expression: request.userInfo.username == 'system:serviceaccount:kube-system:statefulset-controller'
  {{- end }}
{{- end }}
