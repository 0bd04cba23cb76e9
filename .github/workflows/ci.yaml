# Runs each suite of `make test-all` once, and builds, installs and runs what a release publishes.
# matrices.yaml adds the nightly tests, and other versions.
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
    name: ${{ matrix.suite }}
    strategy:
      fail-fast: false
      matrix:
        suite: [test, test-cluster, test-testbed, test-go, test-node, test-faults]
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
          python-version-file: .python-version
      - name: Run the suite as root, which the tests on nodes need
        run: |
          sudo modprobe br_netfilter
          sudo --preserve-env=HOME,SUITES PYTHON="$(.ci/python)" .ci/run
        env:
          SUITES: ${{ matrix.suite }}
      - if: failure()
        run: if [ -d build ]; then sudo chown -R "$USER" build; fi
      - name: Keep the logs of a failure
        if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: logs-${{ matrix.suite }}
          path: build/node-logs
          if-no-files-found: ignore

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
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version-file: .python-version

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
          pipx install --python "$(.ci/python)" dist/*.whl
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
