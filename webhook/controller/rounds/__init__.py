"""Talk to the Supervisors of each ring in rounds, for healing, leaders, and binds (testbed/supervisor.md#gossip).

`loop` runs the rounds of all rings on its `workers`, and `webhook.rings.rounds` says what a round does. `client` probes
Supervisors over `tcp`, and sends them messages over `zmtp`, with the keys of `own_keys`. `connections` notices at once
when a leader ends. `limiter` gives each namespace its share of the `probe_pool` and of the memory.
"""
