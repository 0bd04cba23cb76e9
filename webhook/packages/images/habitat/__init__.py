"""Find, verify, and read Habitat packages.

- Names: `release` has packages, releases, and their image tags. `ident` has fully qualified identifiers.
- Builder: `builder_client` is the API client. `builder_lookup` searches channels with it, and `builder_depot` caches
  the files of `builder_download`. `defaults` has the settings that are needed without a client.
- Local files: `local_folder` indexes .hart files and keys. `local_hab` finds the caches of `hab`, and `local_build` the
  result of `hab pkg build`. `hab_settings` reads the Builder and the token of `hab`.
- `sources` combines local files and Builder. It returns only packages whose signature `hart` and `keys` have verified.
- Reading a package: `unpack` streams its files out of the `xz_archive` in a `hart`, and records its metadata in
  `contents`.
- Describing a service for `new`: a `description` comes from the package's files (`inspection`), or from the plan that
  Builder shows (`plan_source`). `ports` infers its ports.
- `supervisors` chooses Supervisor 1.6 or 2, based on the differences that `templates` finds.
"""
