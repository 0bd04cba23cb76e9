# KEDA scales `web` by a number in a JSON response. Put in your own trigger. See docs/integrations.md.
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: web}
spec:
  scaleTargetRef: {name: web}
  minReplicaCount: 0
  maxReplicaCount: 5
  triggers:
    - type: metrics-api
      metadata: {url: "http://queue.shop/metric", valueLocation: waiting, targetValue: "1"}
