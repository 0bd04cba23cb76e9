"""`habitat-webhook new`: generate the manifest for a Habitat package.

`command` reads the package and turns the flags into the `WorkloadOptions` of `model`. `known_plan` completes them for
a public plan. From the package and these options, `manifest` and `mounts` render the YAML, and `notes` lists what the
user still has to set.
"""
