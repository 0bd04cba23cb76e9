"""Run the real controller's planning code against a simulated cluster, in virtual time.

`world` puts the cluster together and checks its invariants: start reading there. It consists of an `apiserver`, the
nodes in `kubelet` that run Supervisors from `testbed.supervisor`, and two `controllers`, which write leader labels
through `labels`. `group` adds one Deployment and a client that sends requests to it.

`cluster` puts the same parts together for one leader group whose nodes fail, with the Kubernetes controllers of its
`workload`. Its controllers run on the nodes, and their `connections` time out, which suspends one of their `tasks`.

Unit tests use `pods` and `client` to build pods, reports, and Supervisor clients without a cluster.
"""
