"""Read a cluster on behalf of commands, with the user's kubeconfig.

These modules make the API requests, and pass the objects to webhook/diagnosis. `connection` connects, and turns API
errors into messages for the user. `installation` reads the installed webhook. `ring_reader` reads pods and Services
once, `ring_watcher` continuously, `pod_logs` their logs, and `evidence` the objects that they depend on. `reads`
records what could not be read. `doctor` serves the command with that name, `pod_watch` serves `switchover`,
and `existing_installation` serves `install` and `uninstall`.
"""
