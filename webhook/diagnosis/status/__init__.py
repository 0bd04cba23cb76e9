"""Build the report of `habitat-webhook status` from pods, Services and logs. This package does no I/O.

`build_report` groups the pods by ring. For each ring, `facts` derives what is known about it, and the functions in
`rules` and `leaders` turn those facts into findings. The result is a `report.RingReport`. `health` decides which
leader is shown for each `leader_group`, and whether its open election is a finding.

Why a pod is not ready is worked out beforehand, from its container status (`startup`), its volumes (`mounts`) and its
log (`causes`, `service_log`). `failures` turns that evidence into findings, which also quote Kubernetes (`quotes`).
`services` reports risks that a manifest leaves open (`safeguards`, `replication`). `reported` reads what the controller
has published on the ring's Service, and `failover` estimates the time without a leader after a node has died. `outages`
reports the result: a group that cannot serve its clients. `client_services`, `leader_services`, and `service_targets`
check what the users' Services lead to, and `gateways` finds gateways that others can read. `freshness` reports a
controller that does not work, by its Lease or by `undone_work`.
"""
