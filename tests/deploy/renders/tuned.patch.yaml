- {op: remove, path: /Namespace habitat-webhook}
- {op: add, path: /NetworkPolicy habitat-webhook/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: remove, path: /NetworkPolicy habitat-webhook/spec/ingress/0}
- op: add
  path: /NetworkPolicy habitat-webhook/spec/ingress/0
  value:
    from:
    - ipBlock: {cidr: 10.0.0.0/28}
    - ipBlock: {cidr: 'fd00::/64'}
    ports:
    - {port: https, protocol: TCP}
- op: add
  path: /NetworkPolicy habitat-webhook/spec/ingress/1
  value:
    ports:
    - {port: health, protocol: TCP}
- {op: remove, path: /NetworkPolicy habitat-webhook/spec/egress/0/ports/0}
- op: add
  path: /NetworkPolicy habitat-webhook/spec/egress/0/ports/0
  value: {port: 443, protocol: TCP}
- op: add
  path: /NetworkPolicy habitat-webhook/spec/egress/0/ports/1
  value: {port: 6443, protocol: TCP}
- {op: add, path: /NetworkPolicy habitat-webhook-controller/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: remove, path: /NetworkPolicy habitat-webhook-controller/spec/egress/0/ports/0}
- op: add
  path: /NetworkPolicy habitat-webhook-controller/spec/egress/0/ports/0
  value: {port: 443, protocol: TCP}
- op: add
  path: /NetworkPolicy habitat-webhook-controller/spec/egress/0/ports/1
  value: {port: 6443, protocol: TCP}
- {op: remove, path: /ResourceQuota habitat-webhook-priority}
- {op: add, path: /PodDisruptionBudget habitat-webhook-controller/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /PodDisruptionBudget habitat-webhook/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ServiceAccount habitat-webhook-controller/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ServiceAccount habitat-webhook/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ConfigMap habitat-webhook-keyless-rings/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ConfigMap habitat-webhook-policy/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ClusterRole habitat-webhook-controller/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ClusterRole habitat-webhook-certificates/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ClusterRole habitat-webhook/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ClusterRoleBinding habitat-webhook-controller/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ClusterRoleBinding habitat-webhook-certificates/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ClusterRoleBinding habitat-webhook/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /Role habitat-webhook-controller/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /Role habitat-webhook-certificates/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /Role habitat-webhook/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /RoleBinding habitat-webhook-controller/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /RoleBinding habitat-webhook-certificates/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /RoleBinding habitat-webhook/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /Service habitat-webhook/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /Deployment habitat-webhook-controller/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /Deployment habitat-webhook-controller/spec/template/metadata/labels/example.com~1cost-center, value: '4711'}
- op: add
  path: /Deployment habitat-webhook-controller/spec/template/metadata/annotations
  value: {example.com/scrape: 'yes'}
- {op: remove, path: /Deployment habitat-webhook-controller/spec/template/spec/securityContext/runAsUser}
- {op: remove, path: /Deployment habitat-webhook-controller/spec/template/spec/securityContext/runAsGroup}
- {op: remove, path: /Deployment habitat-webhook-controller/spec/template/spec/securityContext/fsGroup}
- {op: replace, path: /Deployment habitat-webhook-controller/spec/template/spec/priorityClassName, value: platform}
- {op: replace, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/image, value: 'images.example.com/platform/habitat-webhook@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef'}
- {op: replace, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/imagePullPolicy, value: Always}
- {op: replace, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/1, value: '--metrics-listen=[::]:8080'}
- {op: replace, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/3, value: --cluster-domain=corp.example.com}
- {op: replace, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/4, value: --ca-days=90}
- {op: replace, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/5, value: --leaf-days=7}
- {op: remove, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/8}
- {op: add, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/8, value: '--excluded-namespaces=backup,kube-system'}
- {op: add, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/9, value: --log-level=warning}
- {op: add, path: /Deployment habitat-webhook-controller/spec/template/spec/containers/0/args/10, value: --workers=16}
- op: add
  path: /Deployment habitat-webhook-controller/spec/template/spec/imagePullSecrets
  value:
  - {name: images}
- {op: add, path: /Deployment habitat-webhook/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: replace, path: /Deployment habitat-webhook/spec/replicas, value: 3}
- {op: add, path: /Deployment habitat-webhook/spec/template/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /Deployment habitat-webhook/spec/template/metadata/labels/example.com~1team, value: platform}
- op: add
  path: /Deployment habitat-webhook/spec/template/metadata/annotations
  value: {example.com/scrape: 'yes'}
- {op: remove, path: /Deployment habitat-webhook/spec/template/spec/securityContext/runAsUser}
- {op: remove, path: /Deployment habitat-webhook/spec/template/spec/securityContext/runAsGroup}
- {op: remove, path: /Deployment habitat-webhook/spec/template/spec/securityContext/fsGroup}
- {op: replace, path: /Deployment habitat-webhook/spec/template/spec/priorityClassName, value: platform}
- {op: add, path: /Deployment habitat-webhook/spec/template/spec/nodeSelector/node-role.kubernetes.io~1control-plane, value: ''}
- {op: remove, path: /Deployment habitat-webhook/spec/template/spec/topologySpreadConstraints/0}
- {op: remove, path: /Deployment habitat-webhook/spec/template/spec/topologySpreadConstraints/0}
- op: add
  path: /Deployment habitat-webhook/spec/template/spec/topologySpreadConstraints/0
  value:
    labelSelector:
      matchLabels: {app.kubernetes.io/component: admission}
    maxSkew: 2
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
- {op: replace, path: /Deployment habitat-webhook/spec/template/spec/terminationGracePeriodSeconds, value: 35}
- {op: replace, path: /Deployment habitat-webhook/spec/template/spec/containers/0/image, value: 'images.example.com/platform/habitat-webhook@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef'}
- {op: replace, path: /Deployment habitat-webhook/spec/template/spec/containers/0/imagePullPolicy, value: Always}
- {op: add, path: /Deployment habitat-webhook/spec/template/spec/containers/0/resources/limits/cpu, value: '1'}
- {op: replace, path: /Deployment habitat-webhook/spec/template/spec/containers/0/args/1, value: '--listen=[::]:10250'}
- {op: replace, path: /Deployment habitat-webhook/spec/template/spec/containers/0/args/2, value: '--metrics-listen=[::]:8080'}
- {op: replace, path: /Deployment habitat-webhook/spec/template/spec/containers/0/args/7, value: --cluster-domain=corp.example.com}
- {op: remove, path: /Deployment habitat-webhook/spec/template/spec/containers/0/args/10}
- {op: remove, path: /Deployment habitat-webhook/spec/template/spec/containers/0/args/10}
- {op: remove, path: /Deployment habitat-webhook/spec/template/spec/containers/0/args/10}
- {op: add, path: /Deployment habitat-webhook/spec/template/spec/containers/0/args/10, value: --client-ca=/etc/habitat-webhook/client-ca/ca.crt}
- {op: add, path: /Deployment habitat-webhook/spec/template/spec/containers/0/args/11, value: --shutdown-delay=5}
- {op: add, path: /Deployment habitat-webhook/spec/template/spec/containers/0/args/12, value: --drain-timeout=20}
- {op: add, path: /Deployment habitat-webhook/spec/template/spec/containers/0/args/13, value: --log-level=warning}
- {op: add, path: /Deployment habitat-webhook/spec/template/spec/containers/0/args/14, value: --threads=4}
- op: add
  path: /Deployment habitat-webhook/spec/template/spec/containers/0/volumeMounts/2
  value: {name: client-ca, mountPath: /etc/habitat-webhook/client-ca, readOnly: true}
- op: add
  path: /Deployment habitat-webhook/spec/template/spec/volumes/2
  value:
    name: client-ca
    configMap:
      name: api-server-ca
      items:
      - {key: ca.crt, path: ca.crt}
- op: add
  path: /Deployment habitat-webhook/spec/template/spec/imagePullSecrets
  value:
  - {name: images}
- op: add
  path: /Deployment habitat-webhook/spec/template/spec/tolerations
  value:
  - {effect: NoSchedule, key: node-role.kubernetes.io/control-plane, operator: Exists}
- op: add
  path: /Deployment habitat-webhook/spec/template/spec/affinity
  value:
    nodeAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - preference:
          matchExpressions:
          - {key: spot, operator: DoesNotExist}
        weight: 1
- {op: add, path: /MutatingWebhookConfiguration habitat-webhook/metadata/annotations/example.com~1owner, value: platform}
- {op: add, path: /MutatingWebhookConfiguration habitat-webhook/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /MutatingWebhookConfiguration habitat-webhook/metadata/labels/example.com~1tier, value: critical}
- {op: replace, path: /MutatingWebhookConfiguration habitat-webhook/webhooks/0/failurePolicy, value: Ignore}
- {op: replace, path: /MutatingWebhookConfiguration habitat-webhook/webhooks/0/timeoutSeconds, value: 3}
- {op: add, path: /MutatingWebhookConfiguration habitat-webhook/webhooks/0/namespaceSelector/matchExpressions/1/values/3, value: backup}
- {op: replace, path: /MutatingWebhookConfiguration habitat-webhook/webhooks/1/failurePolicy, value: Ignore}
- {op: replace, path: /MutatingWebhookConfiguration habitat-webhook/webhooks/1/timeoutSeconds, value: 3}
- {op: add, path: /MutatingWebhookConfiguration habitat-webhook/webhooks/1/namespaceSelector/matchExpressions/1/values/3, value: backup}
- {op: add, path: /ValidatingWebhookConfiguration habitat-webhook/metadata/annotations/example.com~1owner, value: platform}
- {op: add, path: /ValidatingWebhookConfiguration habitat-webhook/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ValidatingWebhookConfiguration habitat-webhook/metadata/labels/example.com~1tier, value: critical}
- {op: replace, path: /ValidatingWebhookConfiguration habitat-webhook/webhooks/0/timeoutSeconds, value: 3}
- {op: add, path: /ValidatingWebhookConfiguration habitat-webhook/webhooks/0/namespaceSelector/matchExpressions/1/values/3, value: backup}
- {op: replace, path: /ValidatingWebhookConfiguration habitat-webhook/webhooks/1/timeoutSeconds, value: 3}
- {op: add, path: /ValidatingWebhookConfiguration habitat-webhook/webhooks/1/namespaceSelector/matchExpressions/1/values/3, value: backup}
- {op: replace, path: /ValidatingWebhookConfiguration habitat-webhook/webhooks/2/timeoutSeconds, value: 3}
- {op: add, path: /ValidatingWebhookConfiguration habitat-webhook/webhooks/2/namespaceSelector/matchExpressions/1/values/3, value: backup}
- {op: add, path: /ValidatingAdmissionPolicy habitat-webhook-controller-events/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ValidatingAdmissionPolicy habitat-webhook-events/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ValidatingAdmissionPolicy habitat-webhook-controller-pods/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ValidatingAdmissionPolicy habitat-webhook-controller-services/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ValidatingAdmissionPolicy habitat-webhook-controller-secrets/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ValidatingAdmissionPolicy habitat-webhook-controller-webhooks/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ValidatingAdmissionPolicyBinding habitat-webhook-controller-events/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ValidatingAdmissionPolicyBinding habitat-webhook-events/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ValidatingAdmissionPolicyBinding habitat-webhook-controller-pods/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ValidatingAdmissionPolicyBinding habitat-webhook-controller-services/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ValidatingAdmissionPolicyBinding habitat-webhook-controller-secrets/metadata/labels/example.com~1cost-center, value: '4711'}
- {op: add, path: /ValidatingAdmissionPolicyBinding habitat-webhook-controller-webhooks/metadata/labels/example.com~1cost-center, value: '4711'}
- op: add
  path: /PodMonitor habitat-webhook
  value:
    apiVersion: monitoring.coreos.com/v1
    kind: PodMonitor
    metadata:
      name: habitat-webhook
      namespace: habitat-webhook
      labels: {app.kubernetes.io/component: monitoring, app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/version: version-placeholder, example.com/cost-center: '4711', release: prometheus}
    spec:
      selector:
        matchLabels: {app.kubernetes.io/name: habitat-webhook}
      podMetricsEndpoints:
      - port: health
        path: /metrics
        interval: 15s
        honorLabels: true
        metricRelabelings:
        - action: replace
          sourceLabels: [__name__, exported_namespace, namespace]
          regex: habitat_webhook_(?:group_.+|workload_crash_looping_pods|omitted_groups_and_workloads);;(.+)
          targetLabel: exported_namespace
