- {op: remove, path: /Namespace habitat-webhook}
- {op: remove, path: /ClusterRole habitat-webhook-certificates}
- {op: remove, path: /ClusterRoleBinding habitat-webhook-certificates}
- {op: remove, path: /Role habitat-webhook-certificates}
- {op: remove, path: /RoleBinding habitat-webhook-certificates}
- {op: replace, path: /Deployment habitat-webhook-controller/metadata/annotations/chart.habitat.sh~1permissions, value: '{"habitat-webhook-controller":{"cluster":[{"apiGroups":[""],"resources":["namespaces"],"verbs":["list"]}],"own":[{"apiGroups":["coordination.k8s.io"],"resourceNames":["habitat-webhook-controller"],"resources":["leases"],"verbs":["get","update"]},{"apiGroups":[""],"resourceNames":["habitat-webhook-ring-keys"],"resources":["secrets"],"verbs":["get"]},{"apiGroups":[""],"resourceNames":["habitat-webhook-keyless-rings"],"resources":["configmaps"],"verbs":["patch"]},{"apiGroups":["coordination.k8s.io"],"resources":["leases"],"verbs":["create"]},{"apiGroups":[""],"resources":["secrets"],"verbs":["create"]}],"teams":[{"apiGroups":[""],"resources":["pods"],"verbs":["list","watch","patch"]},{"apiGroups":[""],"resources":["events"],"verbs":["list"]},{"apiGroups":[""],"resources":["services"],"verbs":["list","watch","create","update","delete"]},{"apiGroups":[""],"resources":["persistentvolumeclaims"],"verbs":["get"]},{"apiGroups":[""],"resources":["configmaps"],"verbs":["get","list","watch"]},{"apiGroups":[""],"resources":["secrets"],"verbs":["create"]},{"apiGroups":[""],"resources":["secrets"],"verbs":["delete"]},{"apiGroups":[""],"resourceNames":["habitat-ring-key-copies"],"resources":["secrets"],"verbs":["get","update"]},{"apiGroups":[""],"resourceNames":["habitat-ring-default-key"],"resources":["secrets"],"verbs":["get"]},{"apiGroups":["events.k8s.io"],"resources":["events"],"verbs":["create","patch"]}]}}'}
- {op: remove, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/2}
- {op: remove, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/2}
- {op: remove, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/2}
- {op: remove, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/2}
- {op: add, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/2, value: --certificates=none}
- {op: add, path: /MutatingWebhookConfiguration habitat-webhook/metadata/annotations/cert-manager.io~1inject-ca-from, value: habitat-webhook/habitat-webhook-tls}
- {op: remove, path: /MutatingWebhookConfiguration habitat-webhook/metadata/labels/habitat.sh~1ca-bundle}
- {op: add, path: /ValidatingWebhookConfiguration habitat-webhook/metadata/annotations/cert-manager.io~1inject-ca-from, value: habitat-webhook/habitat-webhook-tls}
- {op: remove, path: /ValidatingWebhookConfiguration habitat-webhook/metadata/labels/habitat.sh~1ca-bundle}
- {op: remove, path: /ValidatingAdmissionPolicy habitat-webhook-controller-secrets/spec/variables/6}
- {op: replace, path: /ValidatingAdmissionPolicy habitat-webhook-controller-secrets/spec/validations/0/expression, value: request.operation == 'CREATE' || variables.removable || variables.copies}
- {op: replace, path: /ValidatingAdmissionPolicy habitat-webhook-controller-secrets/spec/validations/1/expression, value: 'variables.master || variables.copies || request.operation != ''CREATE'' || object.metadata.name.matches(''^habitat-ring-.+-(key|gateway-token)$'') && has(object.metadata.labels) && ''app.kubernetes.io/managed-by'' in object.metadata.labels && object.metadata.labels[''app.kubernetes.io/managed-by''] == ''habitat-webhook'''}
- {op: replace, path: /ValidatingAdmissionPolicy habitat-webhook-controller-secrets/spec/validations/2/expression, value: variables.master || variables.copies || request.operation != 'CREATE' || has(object.immutable) && object.immutable}
- {op: replace, path: /ValidatingAdmissionPolicy habitat-webhook-controller-secrets/spec/validations/3/expression, value: 'variables.master || variables.copies || request.operation != ''CREATE'' || object.type == ''Opaque'' && has(object.data) && size(object.data) == 1 && (object.metadata.name.endsWith(''-key'') ? ''ring-key'' in object.data : ''token'' in object.data && size(object.data[''token'']) > 0)'}
- {op: remove, path: /ValidatingAdmissionPolicy habitat-webhook-controller-webhooks}
- {op: remove, path: /ValidatingAdmissionPolicyBinding habitat-webhook-controller-webhooks}
- op: add
  path: /Certificate habitat-webhook-tls
  value:
    apiVersion: cert-manager.io/v1
    kind: Certificate
    metadata:
      name: habitat-webhook-tls
      namespace: habitat-webhook
      labels: {app.kubernetes.io/component: admission, app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/version: version-placeholder}
    spec:
      secretName: habitat-webhook-tls
      dnsNames: [habitat-webhook.habitat-webhook.svc, habitat-webhook.habitat-webhook.svc.cluster.local]
      duration: 240h
      renewBefore: 80h
      usages: [digital signature, server auth]
      privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
      issuerRef: {kind: ClusterIssuer, name: platform}
