"""`habitat-webhook new`: generate the manifest for a Habitat package.

`command` reads the package and the cluster, and turns the flags into the `WorkloadOptions` of `model`. `completion`
adds what a public plan needs and what the running workload has, with `settings` and `passwords`. From the package and
these options, `manifest`, `pod_annotations` and `mounts` render the YAML. `own_edits` adds what the user has put into
the running workload, which `workload_fields` splits up. `notes`, `setting_notes` and `bind_notes` list what the user
still has to do.
"""
