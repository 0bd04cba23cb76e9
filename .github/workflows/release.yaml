# Turns a tag such as v0.2.0 into a signed image for amd64 and arm64, a signed chart, a GitHub release with
# install.yaml and the wheel of the command line, and the site of the manual. CONTRIBUTING.md explains how to use it.
name: release

on:
  push:
    tags: ["v*"]

permissions: {}

concurrency:
  group: release-${{ github.ref }}
  cancel-in-progress: false

defaults:
  run:
    shell: bash # stops at the first error, also in a pipe

jobs:
  ci:
    uses: $/.github/workflows/ci.yaml
    permissions:
      contents: read

  matrices:
    uses: $/.github/workflows/matrices.yaml
    permissions:
      contents: read

  release:
    needs: [ci, matrices]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write # create the GitHub release
      packages: write # push the image and the chart
      id-token: write # prove to Sigstore that this workflow signs
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version-file: .python-version

      - name: Install a fixed version of Helm
        run: .github/install-tools helm

      - name: Check the version and the links, and name the registry
        run: |
          python3 -m tools.release "${GITHUB_REF_NAME#v}" --source "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
          # Registries accept only lower case.
          echo "VERSION=${GITHUB_REF_NAME#v}" >>"$GITHUB_ENV"
          echo "REGISTRY=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >>"$GITHUB_ENV"

      - uses: docker/setup-qemu-action@96fe6ef7f33517b61c61be40b68a1882f3264fb8 # v4.2.0
        with:
          platforms: arm64
      - uses: docker/setup-buildx-action@37fe631027851001ddb9b187196cc803df7f5f0e # v4.3.0
      - uses: sigstore/cosign-installer@6f9f17788090df1f26f669e9d70d6ae9567deba6 # v4.1.2
      - uses: docker/login-action@4907a6ddec9925e35a0a9e82d7399ccc52663121 # v4.1.0
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}

      - name: Build and push the image
        id: image
        uses: docker/build-push-action@53b7df96c91f9c12dcc8a07bcb9ccacbed38856a # v7.3.0
        with:
          context: .
          platforms: linux/amd64,linux/arm64
          push: true
          sbom: true
          provenance: mode=max
          tags: ${{ env.REGISTRY }}/habitat-webhook:${{ env.VERSION }}
          labels: org.opencontainers.image.source=${{ github.server_url }}/${{ github.repository }}
          build-args: |
            VERSION=${{ env.VERSION }}
            REVISION=${{ github.sha }}

      - name: Sign the image
        run: cosign sign --yes "$REGISTRY/habitat-webhook@$DIGEST"
        env:
          DIGEST: ${{ steps.image.outputs.digest }}

      - name: Write install.yaml, the chart, the wheel and the release notes
        run: |
          python3 -m tools.release "$VERSION" --image "$REGISTRY/habitat-webhook@$DIGEST" \
            --source "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
        env:
          DIGEST: ${{ steps.image.outputs.digest }}

      - name: Push and sign the chart
        run: |
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$TOKEN"
          helm push "dist/habitat-webhook-$VERSION.tgz" "oci://$REGISTRY/charts" 2>&1 | tee push.log
          cosign sign --yes "$REGISTRY/charts/habitat-webhook@$(sed -n 's/^Digest: //p' push.log)"
        env:
          TOKEN: ${{ github.token }}

      - name: Create the GitHub release
        run: |
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "$GITHUB_REF_NAME" --notes-file dist/notes.md \
            dist/install.yaml dist/*.whl
        env:
          GH_TOKEN: ${{ github.token }}

  site:
    needs: release
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: read
      pages: write # publish the site
      id-token: write # prove to GitHub Pages that this workflow publishes
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version-file: .python-version
      - run: make site ONCE=1
      - uses: actions/upload-pages-artifact@fc324d3547104276b827a68afc52ff2a11cc49c9 # v5.0.0
        with:
          path: build/site
      - id: pages
        uses: actions/deploy-pages@368f82528645a54fb793d4d04e342629a3f51346 # v5.0.1
