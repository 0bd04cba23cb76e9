# Page for critical alerts, and send the others to a ticket queue. See docs/runbook.md.
apiVersion: monitoring.coreos.com/v1alpha1
kind: AlertmanagerConfig
metadata:
  name: habitat-webhook  # add the labels that your Alertmanager selects
spec:
  route:
    receiver: tickets
    matchers:
      - {name: alertname, matchType: "=~", value: "HabitatWebhook.+"}
    groupBy: [alertname, cluster, ring, group]
    groupInterval: 1m
    routes:
      - receiver: pager
        matchers:
          - {name: severity, matchType: "=", value: critical}
  receivers:
    - name: pager
      webhookConfigs:
        - {url: "https://pager.example.com/alerts", sendResolved: true}
    - name: tickets
      webhookConfigs:
        - {url: "https://tickets.example.com/alerts", sendResolved: true}
