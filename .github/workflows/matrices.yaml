# Runs the nightly tests, and tries the README's commands, the oldest supported Kubernetes, and each platform of the image.
name: matrices

on:
  schedule:
    - cron: "47 1 * * *"
  workflow_dispatch:
  workflow_call: # release.yaml publishes only after all of these jobs have passed

permissions: {}

concurrency:
  group: matrices-${{ github.ref }}
  cancel-in-progress: false

jobs:
  # As a user who is not root.
  readme:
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
      # Ubuntu 24.04 restricts user namespaces, and Chromium aborts without them (actions/runner-images#12096).
      - name: Allow the sandbox of Chromium
        run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: make run ONCE=1
      - run: make test
      - run: make test-faults HISTORIES=100

  nightly:
    strategy:
      fail-fast: false
      matrix:
        suite: [test, test-cluster, test-testbed, test-go, test-node, test-windows]
        kubernetes: [""] # the default
        include:
          - { suite: test-cluster, kubernetes: "1.30" } # the oldest supported release
    runs-on: ubuntu-24.04
    timeout-minutes: 60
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
          sudo --preserve-env=HOME,SUITES,KUBERNETES NIGHTLY=1 PYTHON="$(.ci/python)" .ci/run
        env:
          SUITES: ${{ matrix.suite }}
          KUBERNETES: ${{ matrix.kubernetes }}
      - if: failure()
        run: if [ -d build ]; then sudo chown -R "$USER" build; fi
      - name: Keep the logs of a failure
        if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: logs-nightly-${{ matrix.suite }}
          path: build/node-logs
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
