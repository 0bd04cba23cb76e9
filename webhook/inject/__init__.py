"""Take a pod as a plain dict, and return the RFC 6902 operations that inject it.

The engine does no I/O, reads no clock, and keeps no state between calls. `engine.py` runs these steps:

- `decide.py` decides whether to inject the pod, and `target.py` finds the container that runs the Supervisor.
- `webhook.inject.annotations` resolves the pod's settings into a `SupervisorSpec`.
- One module for each part of the pod (`args.py`, `env.py`, `probes.py`, and so on) adds operations to a `Patch`.
- `record.py` records in an annotation what was added. `uninject.py` uses the record to remove an injection, and
  `reinject.py` to update one.

Design decisions:

- `failurePolicy` is `Fail`. A pod that is not injected crashes or runs unconfigured, and nothing repairs it later.
- The namespace label `disabled` beats a pod's `inject: "true"`. The owner of a namespace needs a switch that its
  users cannot override.
- There are two webhook entries, `inject.` and `optin.inject.habitat.sh`. A namespaceSelector cannot say "labeled, or
  the pod opts in".
- `inject: "yes"` is an error in an enabled namespace, and ignored elsewhere. A typo should be visible, but must not
  make other namespaces depend on the webhook.
- Pods with `hostNetwork` are injected, with a warning. They work, as long as there is one on each node.
- Contradictions are refused, such as a leader with `discovery: none`. Otherwise the pod waits or exits without an
  explanation.
- Names are checked more strictly than by the Supervisor. They also become Kubernetes labels and paths of the gateway.
- The container's own `args` and `env` win over annotations. They are what runs: a flag that is given twice stops the
  Supervisor.
- Only `args` changes: not `command`, and no `sup.toml`. The Supervisor's configuration file means different things in
  different versions.
- `habitat.sh/injected` lists what was added, with checksums. A second injection and `uninject` can tell injected
  parts from the user's, and old ones from edited ones.
- `habitat.sh/injected` also has the ports that were set. The controller would otherwise have to resolve flags and
  variables as the webhook does. If users forge the record, only their own pods cannot be reached.
- `uninject` and `inject` edit YAML in place, by our own editor. Libraries that write the document again change
  quotes, types and aliases, and are slow on large files.
- `$` in configuration and flags is written as `$$`. The kubelet expands `$(NAME)` in args and variables.
- The init container for files has the resources of the target container. Other values could violate quotas or change
  the pod's QoS class.
- The settings for the rules of a cluster, such as the size of emptyDirs, are in the policy. The webhook and the command
  line both read it, so they agree.
- `runAsUser: 42` without a group gets the same as 42:42. Some images give this user group 42. The additional
  emptyDirs do no harm.
- A Knative Service is checked, and not changed. Knative refuses the injected fields in its template, but passes the
  annotations on to its pods.
"""
