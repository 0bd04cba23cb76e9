certs status:
  the exit code: '0'
check --pre:
  the exit code: '1'
check --wait 120:
  the exit code: '1'
convert -f habitat.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment web: acme/web
convert -f habitats.yaml --license accept-no-persist:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment web: acme/web
doctor:
  the exit code: '1'
image ORIGIN/NAME/VERSION/RELEASE --push registry.example.com (a new package, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image ORIGIN/NAME/VERSION/RELEASE --push registry.example.com (a package of 2024, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/core/redis:7.2.4-20240601000000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/7.2.4/20240601000000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
? image ORIGIN/NAME/VERSION/RELEASE --push registry.example.com (a template for Supervisor 1.6, after the release has pushed it)
: the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
? image ORIGIN/NAME/VERSION/RELEASE --push registry.example.com (a template for Supervisor 2, after the release has pushed it)
: the exit code: '0'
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
image core/redis --push registry.example.com (a package of 2024, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/core/redis:7.2.4-20240601000000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/7.2.4/20240601000000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image core/redis --push registry.example.com (a template for Supervisor 1.6, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '1.6'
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
image results/ --push registry.example.com (a new package, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '2'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/8.2.1/20261102120000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com (a package of 2024, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/core/redis:7.2.4-20240601000000
  its Supervisor: '1.6'
  its other packages: core/busybox-static/1.37.0/20260301111111 core/cacerts/2026.02.01/20260301121212 core/glibc/2.41/20260301101010 core/redis/7.2.4/20240601000000 core/zeromq/4.3.5/20260301131313
  its command: /init.sh run core/redis
  its ports: 6379/tcp 9631/tcp
image results/ --push registry.example.com (a template for Supervisor 1.6, after the release has pushed it):
  the exit code: '0'
  the image: registry.example.com/core/redis:8.2.1-20261102120000
  its Supervisor: '1.6'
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
inject deployment.yaml --diff:
  the exit code: '0'
inject manifests/ -o report:
  the exit code: '0'
install --image habitat-webhook:0.2.0-dev:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: habitat-webhook:0.2.0-dev
  the images of Deployment habitat-webhook: habitat-webhook:0.2.0-dev
install --image registry.example.com/habitat-webhook:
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
install --image registry.example.com/platform/habitat-webhook:0.2.0-dev-3f2a9c1 --policy policy.yaml:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment habitat-webhook-controller: registry.example.com/platform/habitat-webhook:0.2.0-dev-3f2a9c1
  the images of Deployment habitat-webhook: registry.example.com/platform/habitat-webhook:0.2.0-dev-3f2a9c1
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
status:
  the exit code: '1'
status --namespace=shop:
  the exit code: '1'
status -A:
  the exit code: '1'
status -n shop:
  the exit code: '1'
status -w:
  the exit code: '0'
uninject -:
  the exit code: '0'
  the API server: accepts them
  the images of Deployment web: acme/web:1.0.0-20260101000000
uninstall:
  the exit code: '0'
version:
  the exit code: '0'
