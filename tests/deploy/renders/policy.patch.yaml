- {op: remove, path: /Namespace habitat-webhook}
- op: replace
  path: /ConfigMap habitat-webhook-policy/data/policy.yaml
  value: |
    apiVersion: policy.habitat.sh/v1
    kind: Policy
    rules:
    - defaults:
        http-port: 9700
        service: redis
      inject: true
      match:
        namespaces:
        - shop
      name: ports
    sidecars:
    - log-shipper
- {op: remove, path: /MutatingWebhookConfiguration habitat-webhook/webhooks/0/matchConditions/0}
- op: add
  path: /ValidatingWebhookConfiguration habitat-webhook/webhooks/2
  value:
    name: unannotated.validate.habitat.sh
    admissionReviewVersions: [v1]
    clientConfig:
      service: {namespace: habitat-webhook, name: habitat-webhook, path: /validate, port: 443}
    failurePolicy: Ignore
    matchPolicy: Equivalent
    sideEffects: None
    timeoutSeconds: 5
    rules:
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
    - apiGroups: [argoproj.io]
      apiVersions: [v1alpha1]
      operations: [CREATE, UPDATE]
      resources: [rollouts]
      scope: Namespaced
    namespaceSelector:
      matchExpressions:
      - key: habitat.sh/injection
        operator: In
        values: [enabled]
      - key: kubernetes.io/metadata.name
        operator: NotIn
        values: [kube-system, kube-node-lease, habitat-webhook]
    matchConditions:
    - {name: applied-by-somebody, expression: '!has(object.metadata.ownerReferences) || !object.metadata.ownerReferences.exists(o, has(o.controller) && o.controller && [o.apiVersion, o.kind] in [[''apps/v1'', ''Deployment''], [''batch/v1'', ''CronJob''], [''argoproj.io/v1alpha1'', ''Rollout'']])'}
    - {name: own-template, expression: '!has(object.spec.workloadRef)'}
    - {name: unannotated, expression: '![object, has(object.spec.template) ? object.spec.template : object, has(object.spec.jobTemplate) ? object.spec.jobTemplate : object, has(object.spec.jobTemplate) ? object.spec.jobTemplate.spec.template : object].exists(o, has(o.metadata) && has(o.metadata.annotations) && o.metadata.annotations.exists(name, name.startsWith(''habitat.sh/'')))'}
    - {name: changed, expression: 'request.operation != ''UPDATE'' || object.spec != oldObject.spec || has(object.metadata.annotations) && object.metadata.annotations.exists(name, name.startsWith(''habitat.sh/'') && !(has(oldObject.metadata.annotations) && name in oldObject.metadata.annotations && oldObject.metadata.annotations[name] == object.metadata.annotations[name]))'}
