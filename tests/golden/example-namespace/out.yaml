# A namespace whose annotated pods are injected. Apply the other examples into
# it:
#   kubectl apply -f namespace.yaml
#   kubectl apply -n habitat-demo -f standalone.yaml
apiVersion: v1
kind: Namespace
metadata:
  name: habitat-demo
  labels:
    habitat.sh/injection: enabled
