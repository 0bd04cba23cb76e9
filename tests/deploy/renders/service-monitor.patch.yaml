- {op: remove, path: /Namespace habitat-webhook}
- op: add
  path: /Service habitat-webhook-metrics
  value:
    apiVersion: v1
    kind: Service
    metadata:
      name: habitat-webhook-metrics
      namespace: habitat-webhook
      labels: {app.kubernetes.io/component: monitoring, app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/version: version-placeholder}
    spec:
      clusterIP: None
      selector: {app.kubernetes.io/name: habitat-webhook}
      ports:
      - {name: health, port: 8080, targetPort: health, protocol: TCP}
- op: add
  path: /ServiceMonitor habitat-webhook
  value:
    apiVersion: monitoring.coreos.com/v1
    kind: ServiceMonitor
    metadata:
      name: habitat-webhook
      namespace: habitat-webhook
      labels: {app.kubernetes.io/component: monitoring, app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/version: version-placeholder}
    spec:
      selector:
        matchLabels: {app.kubernetes.io/name: habitat-webhook, app.kubernetes.io/component: monitoring}
      endpoints:
      - port: health
        path: /metrics
        interval: 30s
        honorLabels: true
        metricRelabelings:
        - action: replace
          sourceLabels: [__name__, exported_namespace, namespace]
          regex: habitat_webhook_(?:group_.+|workload_crash_looping_pods|omitted_groups_and_workloads);;(.+)
          targetLabel: exported_namespace
