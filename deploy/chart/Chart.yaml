apiVersion: v2
name: habitat-webhook
description: Makes plain Kubernetes Deployments run under the Chef Habitat Supervisor
type: application
# Both are written by `make install-yaml`, because chart and image are released together.
version: 0.13.0-dev
appVersion: "0.13.0-dev"
# For ValidatingAdmissionPolicy in admissionregistration.k8s.io/v1.
kubeVersion: ">=1.30.0-0"
home: https://github.com/habitat-webhook/habitat-webhook
sources: [https://github.com/habitat-webhook/habitat-webhook]
keywords: [habitat, chef, admission, webhook, injector]
