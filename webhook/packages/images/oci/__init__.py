"""Write OCI images, and exchange them with container registries.

- Formats: `image` models layers and manifests, and `archive` writes them to a file. `tarball` and `compress` write
  reproducible layers, and `sbom` lists its packages.
- Pushing: `push` is the entry point. It sends blobs with `upload`, and `mounts` remembers the repositories that have
  them. It reads existing tags with `tags`, and attaches the SBOM with `referrers`.
- Requests: a `repository` adds retries and redirects to a `session`, which responds to the registry's authentication
  challenge. `realms` decides which token services it trusts.
- Access: on a workstation, `connection` uses the `user_credentials` of Docker and Podman. In the cluster, `registry`
  restricts requests to the allowed registries, and checks whether images exist.
"""
