"""Simulate the kubelets of a real API server. No container runs.

`nodes` watches the pods that the scheduler binds, and reports the status that `pod` builds for them. `registration`
keeps the Node objects Ready, and `logs` answers `kubectl logs`. All pods live on the one event loop of `loop`.
`testbed.simulation` extends these nodes, so that their pods run simulated Supervisors. `testbed.rings.model` has nodes
without an API server, in virtual time. Both take their delays from `timing`, and their probes from
`testbed.supervisor.running.probes`.
"""
