the chart with the defaults:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with docs/follow-a-channel.md, YAML block 2:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with docs/follow-a-channel.md, YAML block 4:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with docs/install.md, YAML block 1:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: registry.example.com/platform/habitat-webhook
  the images of Deployment habitat-webhook: registry.example.com/platform/habitat-webhook
the chart with docs/operating.md, YAML block 1:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with docs/rings.md, YAML block 2:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with cert-manager-issuer.values.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with cert-manager.values.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with follow.values.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with host-network.values.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with minimal.values.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with policy-elsewhere.values.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with policy.values.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with rings.values.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with service-monitor.values.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with tuned.values.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: images.example.com/platform/habitat-webhook@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
  the images of Deployment habitat-webhook: images.example.com/platform/habitat-webhook@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
the chart with the lowest serve.resources.limits:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with the lowest controller.resources.limits:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
annotations group:
  the exit code: '0'
certs status:
  the exit code: '0'
check:
  the exit code: '1'
check --pre:
  the exit code: '1'
check --wait 120:
  the exit code: '1'
completion bash:
  the exit code: '0'
completion fish:
  the exit code: '0'
completion zsh:
  the exit code: '0'
convert -f habitat.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment web: acme/web
convert -f habitats.yaml --license accept-no-persist:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment web: acme/web
dashboard:
  the exit code: '0'
dashboard -A:
  the exit code: '0'
doctor:
  the exit code: '1'
doctor --fix:
  the exit code: '1'
explain deployment.yaml:
  the exit code: '0'
explain deployment.yaml --offline:
  the exit code: '0'
explain pod/web-7c5d-4kq2p:
  the exit code: '0'
inject - -n shop:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment web: acme/web:1.0.0-20260101000000
inject -f deployment.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment web: acme/web:1.0.0-20260101000000
inject -f deployment.yaml (bind.yaml):
  the exit code: '0'
  the API server: accepts them
  the images of Deployment database: core/postgresql:9.6.24
  the images of Deployment shop: registry.example.com/acme/shop:1.4.0
inject -f deployment.yaml (config-inline.yaml):
  the exit code: '0'
  the API server: accepts them
  the images of Deployment redis-tuned: core/redis:4.0.14
inject -f deployment.yaml (config-secret.yaml):
  the exit code: '0'
  the API server: accepts them
  the images of Deployment redis-secret: core/redis:4.0.14
inject -f deployment.yaml (external-peer.yaml):
  the exit code: '0'
  the API server: accepts them
  the images of Deployment redis-external: core/redis:4.0.14
inject -f deployment.yaml (files.yaml):
  the exit code: '0'
  the API server: accepts them
  the images of Deployment nginx: core/nginx:1.13.10
inject -f deployment.yaml (leader-service.yaml):
  the exit code: '0'
  the API server: accepts them
inject -f deployment.yaml (leader.yaml):
  the exit code: '0'
  the API server: accepts them
  the images of Deployment redis-leader: core/redis:4.0.14
inject -f deployment.yaml (namespace.yaml):
  the exit code: '0'
  the API server: accepts them
inject -f deployment.yaml (persistent.yaml):
  the exit code: '0'
  the API server: accepts them
  the images of StatefulSet postgresql: core/postgresql:9.6.24
inject -f deployment.yaml (restricted.yaml):
  the exit code: '0'
  the API server: accepts them
  the images of Deployment redis: core/redis:4.0.14
inject -f deployment.yaml (ring-key-managed.yaml):
  the exit code: '0'
  the API server: accepts them
  the images of Deployment consul: core/consul:1.7.3
inject -f deployment.yaml (ring-key-secret.yaml):
  the exit code: '0'
  the API server: accepts them
  the images of Deployment vault: core/vault:1.3.2
inject -f deployment.yaml (shared-ring.yaml):
  the exit code: '0'
  the API server: accepts them
  the images of Deployment cache: core/redis:4.0.14
  the images of Deployment billing: registry.example.com/acme/billing:2.1.0
inject -f deployment.yaml (sidecars.yaml):
  the exit code: '0'
  the API server: accepts them
  the images of Deployment redis-exporter: oliver006/redis_exporter:v1.62.0 core/redis:4.0.14
inject -f deployment.yaml (standalone.yaml):
  the exit code: '0'
  the API server: accepts them
  the images of Deployment redis: core/redis:4.0.14
inject deployment.yaml --diff:
  the exit code: '0'
inject manifests/ -o report:
  the exit code: '0'
outdated manifests/ --recursive:
  the exit code: '1'
outdated manifests/ --recursive --write:
  the exit code: '0'
playground:
  the exit code: '0'
policy check my-cluster/policy.yaml:
  the exit code: '0'
policy check policy.yaml:
  the exit code: '0'
policy explain -f deployment.yaml --policy policy.yaml --namespace-labels habitat.sh/injection=enabled,tier=production:
  the exit code: '0'
policy test policies/:
  the exit code: '0'
ring graph:
  the exit code: '0'
ring graph -o dot:
  the exit code: '0'
status:
  the exit code: '1'
status --namespace=shop:
  the exit code: '1'
status -A:
  the exit code: '1'
status -A -o json:
  the exit code: '1'
status -n shop:
  the exit code: '1'
status -w:
  the exit code: '0'
version:
  the exit code: '0'
