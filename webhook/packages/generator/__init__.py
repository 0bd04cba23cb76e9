"""Generate the manifest for a Habitat package, as `habitat-webhook new` prints it.

`flags` turns the user's flags into the `WorkloadOptions` of `model`, and `existing` describes what already runs. Start
reading at `generate`, which calls these steps:

1. `defaults` adds what a public plan needs and what the running workload has, with `settings`, `passwords`,
   `clustered`, `gateway`, `network_policy`, `var_folder`, and `volume_owner`.
2. `manifest`, `pod_annotations`, `mounts`, and `other_objects` render the YAML.
3. `own_edits` adds what the user has put into the running workload, which `fields` splits up. `object_edits` does that
   for some fields of its Services and its PodDisruptionBudget.
4. `losses` refuses a manifest that would lose data, or have a public password.
5. `comparison` names each change of a live object, and the changes that kubectl cannot make.

`notes` lists what the user still has to do, with `data_notes`, `bind_notes`, and `setting_notes`.
"""
