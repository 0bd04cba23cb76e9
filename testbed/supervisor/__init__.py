"""Model the Supervisor as testbed/supervisor.md describes it.

Contract tests start the model in injected pods, `testbed.rings.model` runs it in virtual time, and
`testbed.simulation` runs it behind real sockets.
"""
