"""Talk to the Supervisors of each ring in rounds, for healing, leaders, and binds (testbed/supervisor.md#gossip).

`loop` runs the rounds of all rings on its `workers`, and `webhook.rings.rounds` says what a round does. `client` probes
Supervisors and sends them messages, with the keys of `own_keys`. The workers notice at once when a leader ends.
"""
