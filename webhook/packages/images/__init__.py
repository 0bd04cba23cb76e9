"""Build container images from Habitat packages, and find the latest release in a Builder channel.

Each part imports only the parts that are listed after it:

- `service/` is the image builder, which builds missing images in the cluster for the controller.
- `building/` turns a package and its dependencies into layers. `follow` finds the package and the channel that a
  workload follows, and `naming` derives image names from packages.
- `habitat/` finds packages in Builder or in local files, verifies them, and reads them.
- `oci/` writes image archives and talks to registries. It has no Habitat types.
- `http`, `retry`, `cache`, `parallel`, and `progress` are shared utilities.

The `__init__` modules import nothing, so that the controller and `inject` load only the modules that they use.

These limits bound what a package can cost. Downloads and unpacked packages may each have 50 GiB, or `--max-size`; in
the cluster, a quarter and a half of `images.cacheSize`. A package has at most about 400,000 files, tar headers of
64 KiB, and an xz dictionary of 64 MiB, which is what `xz -9` uses. A download enters the cache only after its signature
has been verified, and an archive or a tag is replaced only when the new image is complete.
"""
