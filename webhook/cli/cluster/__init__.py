"""Read a cluster on behalf of commands, with the user's kubeconfig.

These modules make the API requests, pass the objects to webhook/diagnosis, and turn API errors into messages for the
user. `installation` connects and reads the installed webhook. `rings` reads pods and Services once or continuously, and
`pod_logs` their logs. `doctor`, `pod_watch`, `preflight` and `existing_installation` serve the commands `doctor`,
`switchover`, `new`, and `install` and `uninstall`.
"""
