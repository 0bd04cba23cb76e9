"""Read a cluster on behalf of commands, with the user's kubeconfig.

These modules make the API requests, and pass the objects to webhook/diagnosis. `connection` connects, and `api_errors`
turns failures into messages for the user. `installation` reads the installed webhook. `ring_reader` reads pods and
Services once, `ring_watcher` continuously, `pod_logs` their logs, `unready_pods` their Events, and `evidence` the
objects that they depend on. `leases` and `reach` show whether the installation works for them. `injection_off` and
`moved_groups` judge their next pods. `reads` records what could not be read. `doctor` serves the command with that
name, `pod_watch` serves `switchover`, and `existing_installation` serves `install` and `uninstall`.
"""
