"""Talk to Supervisors on behalf of the healers (testbed/supervisor.md#gossip).

`loop` runs the rounds of all rings, `client` probes Supervisors and sends them messages, and `connections` notices at
once when a leader ends.
"""
