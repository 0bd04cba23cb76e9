# Runs the tests on the newest Kubernetes and Prometheus. Both have to be compiled, which takes too long for each commit.
name: newest-kubernetes

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions: {}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        suite: [test-node, test-cluster, test-testbed, test-go]
    env:
      KUBERNETES: "1.37" # the release of testbed/controlplane/modules/controlplane/go.mod
      SUITE: ${{ matrix.suite }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version-file: .python-version
      - name: Install the programs that the tests need
        run: |
          sudo apt-get update -qq
          sudo apt-get install -qq -y busybox-static containernetworking-plugins docker-registry iproute2 nftables \
            postgresql redis-server skopeo
          # The runner's Docker brings containerd and runc, and conflicts with Ubuntu's packages of them.
          command -v containerd || sudo apt-get install -qq -y containerd runc
          sudo modprobe br_netfilter
      - name: Compile Kubernetes, and run the suite as root
        run: sudo --preserve-env=HOME make "$SUITE" NIGHTLY=1 KUBERNETES="$KUBERNETES" PYTHON="$(.ci/python)"
      - if: failure()
        run: if [ -d build ]; then sudo chown -R "$USER" build; fi
      - name: Keep the logs of a failure
        if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: logs-${{ matrix.suite }}
          path: build/node-logs
          if-no-files-found: ignore
