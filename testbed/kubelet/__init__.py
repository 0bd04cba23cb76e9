"""Simulate kubelets. No container runs.

`lifecycle` is the kubelet: it assigns addresses, starts, probes, restarts, and stops containers, and reports their
status, with the delays of `timing`, on nodes that can fail. It needs only a clock. `testbed.rings.model` runs it in
virtual time, for an API server in memory.

`nodes` connects it to a real API server, on the event loop of `loop`. It watches the pods that the scheduler binds, and
sends the status that `pod` builds. `registration` keeps the Node objects Ready, and `logs` answers `kubectl logs`.
`testbed.simulation` adds a container runtime, whose containers run simulated Supervisors.
"""
