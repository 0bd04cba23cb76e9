the chart with the defaults:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with docs/install.md, YAML block 1:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: registry.example.com/platform/habitat-webhook
  the images of Deployment habitat-webhook: registry.example.com/platform/habitat-webhook
the chart with docs/install.md, YAML block 4:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: registry.example.com/platform/habitat-webhook
  the images of Deployment habitat-webhook: registry.example.com/platform/habitat-webhook
the chart with docs/install.md, YAML block 5:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: registry.example.com/platform/habitat-webhook
  the images of Deployment habitat-webhook: registry.example.com/platform/habitat-webhook
the chart with docs/releases.md, YAML block 2:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with docs/releases.md, YAML block 3:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook-image-builder: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with docs/rings.md, YAML block 2:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
the chart with docs/runbook.md, YAML block 1:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook
  the images of Deployment habitat-webhook: habitat-webhook
certs status:
  the exit code: '0'
check:
  the exit code: '1'
check --pre:
  the exit code: '1'
check --wait 120:
  the exit code: '1'
convert -f habitats.yaml --license accept-no-persist:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment web: acme/web
doctor:
  the exit code: '1'
doctor --fix:
  the exit code: '1'
doctor --policy policy.yaml:
  the exit code: '1'
image core/redis --key-fingerprint core=FINGERPRINT --output redis.tar (a new package):
  the exit code: '0'
  the image: docker.io/core/redis:8.2.1-20261102120000
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --key-fingerprint core=FINGERPRINT --output redis.tar (a package of 2024):
  the exit code: '0'
  the image: docker.io/core/redis:7.2.4-20240601000000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/7.2.4/20240601000000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --key-fingerprint core=FINGERPRINT --output redis.tar (a template for Supervisor 1.6):
  the exit code: '0'
  the image: docker.io/core/redis:8.2.1-20261102120000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --key-fingerprint core=FINGERPRINT --output redis.tar (a template for Supervisor 2):
  the exit code: '0'
  the image: docker.io/core/redis:8.2.1-20261102120000
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --output redis.tar (a new package):
  the exit code: '0'
  the image: docker.io/core/redis:8.2.1-20261102120000
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --output redis.tar (a package of 2024):
  the exit code: '0'
  the image: docker.io/core/redis:7.2.4-20240601000000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/7.2.4/20240601000000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --output redis.tar (a template for Supervisor 1.6):
  the exit code: '0'
  the image: docker.io/core/redis:8.2.1-20261102120000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --output redis.tar (a template for Supervisor 2):
  the exit code: '0'
  the image: docker.io/core/redis:8.2.1-20261102120000
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --push registry.example.com (a new package):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --push registry.example.com (a new package, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --push registry.example.com (a package of 2024):
  the exit code: '0'
  the image: registry.example.com/core/redis:7.2.4-20240601000000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/7.2.4/20240601000000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --push registry.example.com (a package of 2024, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/core/redis:7.2.4-20240601000000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/7.2.4/20240601000000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --push registry.example.com (a template for Supervisor 1.6):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --push registry.example.com (a template for Supervisor 1.6, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --push registry.example.com (a template for Supervisor 2):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --push registry.example.com (a template for Supervisor 2, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com (a new package):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com (a new package, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com (a package of 2024):
  the exit code: '0'
  the image: registry.example.com/core/redis:7.2.4-20240601000000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/7.2.4/20240601000000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com (a package of 2024, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/core/redis:7.2.4-20240601000000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/7.2.4/20240601000000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com (a template for Supervisor 1.6):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com (a template for Supervisor 1.6, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com (a template for Supervisor 2):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com (a template for Supervisor 2, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com/acme/orders:1.0.0 (a new package):
  the exit code: '0'
  the image: registry.example.com/acme/orders:1.0.0
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com/acme/orders:1.0.0 (a new package, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/acme/orders:1.0.0
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com/acme/orders:1.0.0 (a package of 2024):
  the exit code: '0'
  the image: registry.example.com/acme/orders:1.0.0
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/7.2.4/20240601000000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com/acme/orders:1.0.0 (a package of 2024, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/acme/orders:1.0.0
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/7.2.4/20240601000000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com/acme/orders:1.0.0 (a template for Supervisor 1.6):
  the exit code: '0'
  the image: registry.example.com/acme/orders:1.0.0
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
? image results/ --push registry.example.com/acme/orders:1.0.0 (a template for Supervisor 1.6, after the release has pushed it)
: the exit code: '0'
  the image: registry.example.com/acme/orders:1.0.0
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com/acme/orders:1.0.0 (a template for Supervisor 2):
  the exit code: '0'
  the image: registry.example.com/acme/orders:1.0.0
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
? image results/ --push registry.example.com/acme/orders:1.0.0 (a template for Supervisor 2, after the release has pushed it)
: the exit code: '0'
  the image: registry.example.com/acme/orders:1.0.0
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
inject -:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment web: acme/web:1.0.0-20260101000000
inject - -n shop:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment web: acme/web:1.0.0-20260101000000
inject - -n shop -o report --strict:
  the exit code: '1'
inject deployment.yaml --diff:
  the exit code: '0'
inject manifests/ -R -n shop -o report --strict:
  the exit code: '1'
inject manifests/ -R -n shop -o report --strict --ignore GraceTooShort:
  the exit code: '1'
install --image habitat-webhook:0.12.0:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook:0.12.0
  the images of Deployment habitat-webhook: habitat-webhook:0.12.0
install --image registry.example.com/habitat-webhook:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: registry.example.com/habitat-webhook
  the images of Deployment habitat-webhook: registry.example.com/habitat-webhook
install --image registry.example.com/habitat-webhook --policy policy.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: registry.example.com/habitat-webhook
  the images of Deployment habitat-webhook: registry.example.com/habitat-webhook
install --image registry.example.com/platform/habitat-webhook:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: registry.example.com/platform/habitat-webhook
  the images of Deployment habitat-webhook: registry.example.com/platform/habitat-webhook
install --image registry.example.com/platform/habitat-webhook --pull-secret registry:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: registry.example.com/platform/habitat-webhook
  the images of Deployment habitat-webhook: registry.example.com/platform/habitat-webhook
install --image registry.example.com/platform/habitat-webhook:NEW-TAG --policy policy.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: registry.example.com/platform/habitat-webhook:NEW-TAG
  the images of Deployment habitat-webhook: registry.example.com/platform/habitat-webhook:NEW-TAG
new core/redis --image registry.example.com --accept-license:
  the exit code: '0'
  the API server: accepts them
  the images of StatefulSet redis: registry.example.com/core/redis:8.2.1-20261102120000
new core/redis -n shop --image registry.example.com --topology leader --storage 1Gi --accept-license:
  the exit code: '0'
  the API server: accepts them
  the images of StatefulSet redis: registry.example.com/core/redis:8.2.1-20261102120000
new core/redis -n shop --image registry.example.com --topology leader --storage 1Gi --accept-license --replicas 1:
  the exit code: '0'
  the API server: accepts them
  the images of StatefulSet redis: registry.example.com/core/redis:8.2.1-20261102120000
new core/redis -n shop --topology leader --accept-license:
  the exit code: '0'
  the API server: accepts them
  the images of StatefulSet redis: core/redis:8.2.1-20261102120000
new results/ --image registry.example.com --accept-license:
  the exit code: '0'
  the API server: accepts them
  the images of StatefulSet redis: registry.example.com/core/redis:8.2.1-20261102120000
outdated manifests/ --recursive:
  the exit code: '1'
outdated manifests/ --recursive --write:
  the exit code: '0'
policy check policy.yaml:
  the exit code: '0'
policy explain -f deployment.yaml --policy policy.yaml --namespace-labels habitat.sh/injection=enabled,tier=production:
  the exit code: '0'
policy test policies/:
  the exit code: '0'
ring prune -n shop:
  the exit code: '0'
ring prune -n shop '$ring':
  the exit code: '0'
ring prune -n shop --dry-run:
  the exit code: '0'
status:
  the exit code: '1'
status --namespace=shop:
  the exit code: '1'
status -A:
  the exit code: '1'
status -n shop:
  the exit code: '1'
status -n shop -o wide:
  the exit code: '1'
uninject -:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment web: acme/web:1.0.0-20260101000000
uninstall:
  the exit code: '0'
