"""Answer the reviews of pods and workloads that the API server sends, by the cluster's policy: this is the webhook.

A review takes three steps. `request` parses it. `context` gathers what the engine needs to know: the namespace (from
`namespaces`), the policy, and what is known about rings (from `keyless` and `default_rings`). Then `pods` or
`workloads` runs the engine, and returns a `response` for the API server and a `decision` for the log and the metrics.

The command line judges files with `workloads.judge_workload`, too, so it gets every warning that the server has.
`warnings` declares what `kubectl apply` warns about, `storage` adds the warnings about claims, `edits` those about
updates that lose data, `settings` those about the service's settings, `fields` those about fields that do not reach the
service, `installation` those about features that are off, and `mesh` those about proxies. `hazards` decides which of
them refuse the workload.

`events` reports the warnings about pods on their owners. `protection` decides whether the data of a pod is safe, also
for the controller and `status`. `rollouts` decides when a StatefulSet may delete a member of a leader group. `server`
serves HTTP, and `policy` reads and applies the policy.
"""
