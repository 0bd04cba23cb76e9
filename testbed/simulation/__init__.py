"""Run simulated Supervisors in the pods of a real API server, behind sockets that a real controller can reach.

`nodes` is the container runtime of the simulated kubelet: it mounts a `pod`'s volumes, and starts its `process`. That
is the model of `testbed.supervisor.running` in real time, with the `ports` of a Supervisor on a loopback address from
`network`. `whole` checks whether the Supervisors of a ring agree.
"""
