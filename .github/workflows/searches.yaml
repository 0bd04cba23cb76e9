# The searches that take too long for each commit. CI checks a sample of them with fixed seeds.
name: searches

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions: {}

concurrency:
  group: searches
  cancel-in-progress: false

jobs:
  search:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: known histories, arguments: test-faults HISTORIES=1000 }
          - { name: new histories, arguments: "test-faults HISTORIES=10000 SEED=${{ github.run_number }}0000" }
          - { name: mutations, arguments: test-mutations }
          - { name: properties and seeds of the model, arguments: test NIGHTLY=1 HYPOTHESIS_PROFILE=thorough }
          - { name: sequences of rollouts, arguments: test-cluster HYPOTHESIS_PROFILE=thorough PYTEST=-krollout_sequences }
    runs-on: ubuntu-24.04
    timeout-minutes: 180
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
      - run: make $ARGUMENTS
        env:
          ARGUMENTS: ${{ matrix.arguments }}
