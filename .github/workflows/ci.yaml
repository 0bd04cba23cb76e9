# Runs what `make test-all` runs on a developer's machine, and builds, installs and runs what a release publishes.
name: ci

on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # release.yaml publishes only after all of these jobs have passed

permissions: {}

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    name: ${{ matrix.suite }} ${{ matrix.kubernetes }}
    strategy:
      fail-fast: false
      matrix:
        suite: [test, test-cluster, test-testbed, test-go, test-node, test-faults]
        kubernetes: [""]
        include:
          - { suite: test-cluster, kubernetes: "1.30" } # the oldest release that the product supports
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Run the suite as root, which the tests on nodes need
        run: |
          sudo modprobe br_netfilter
          sudo --preserve-env=HOME,SUITES,KUBERNETES .ci/run
        env:
          SUITES: ${{ matrix.suite }}
          KUBERNETES: ${{ matrix.kubernetes }}
      - if: failure()
        run: if [ -d build ]; then sudo chown -R "$USER" build; fi
      - name: Keep the logs of a failure
        if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: logs-${{ matrix.suite }}-${{ strategy.job-index }}
          path: build/node-logs
          if-no-files-found: ignore

  # The README's commands, as a user who is not root.
  python:
    name: Python ${{ matrix.python }}
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.12", "3.13", "3.14"] # `make docs` writes these from pyproject.toml
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version: ${{ matrix.python }}
      - run: make run ONCE=1
      - run: make test

  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
    env:
      BUILDX_NO_DEFAULT_ATTESTATIONS: "1" # `kind load` takes only the image itself
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false

      - name: Install fixed versions of Helm and kind
        run: .github/install-tools helm kind

      - name: Build the image, and run it
        run: |
          VERSION=$(sed -n 's/^version: //p' deploy/chart/Chart.yaml)
          echo "VERSION=$VERSION" >>"$GITHUB_ENV"
          make image
          docker run --rm --read-only "habitat-webhook:$VERSION" version --client

      - name: Build the image without a builder, and run it
        run: |
          make image BUILDER=none TAG=without-builder
          docker load --input "dist/habitat-webhook-$VERSION.tar"
          docker run --rm --read-only "without-builder:$VERSION" version --client

      - name: Build the wheel and the chart
        run: |
          digest=$(docker image inspect --format '{{.Id}}' "habitat-webhook:$VERSION")
          python3 -m tools.release "$VERSION" --image "ghcr.io/ci/habitat-webhook@$digest"

      - name: Install the wheel, and run the command line
        run: |
          pipx install dist/*.whl
          habitat-webhook inject deploy/examples/standalone.yaml --diff

      - name: Install the chart, and check that a pod is injected
        run: |
          kind create cluster
          kind load docker-image "habitat-webhook:$VERSION"
          helm install habitat-webhook "dist/habitat-webhook-$VERSION.tgz" --set image.repository=habitat-webhook \
            --namespace habitat-webhook --create-namespace --wait
          habitat-webhook check --wait 120

      - name: Install and uninstall with only the command line
        run: |
          kind create cluster --name plain
          kind load docker-image --name plain "habitat-webhook:$VERSION"
          cd "$(mktemp -d)"
          habitat-webhook install --image habitat-webhook | kubectl apply -f -
          habitat-webhook check --wait 120
          habitat-webhook uninstall | kubectl delete --ignore-not-found -f -

      - if: failure()
        run: for cluster in $(kind get clusters); do kind export logs --name "$cluster" "build/kind-logs/$cluster"; done
      - name: Keep the logs of a failure
        if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: logs-kind
          path: build/kind-logs
          if-no-files-found: ignore

  # The same build as in release.yaml. It starts the program on each platform.
  platforms:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: docker/setup-qemu-action@96fe6ef7f33517b61c61be40b68a1882f3264fb8 # v4.2.0
        with:
          platforms: arm64
      - uses: docker/setup-buildx-action@37fe631027851001ddb9b187196cc803df7f5f0e # v4.3.0
      - uses: docker/build-push-action@53b7df96c91f9c12dcc8a07bcb9ccacbed38856a # v7.3.0
        with:
          context: .
          platforms: linux/amd64,linux/arm64
          push: false
