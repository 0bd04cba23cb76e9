"""Encode the messages that the controller sends to Supervisors (`rumors`), and decode their responses (`reported`).

`reported_services` decodes the parts about services and binds, and `large_response` limits the memory of decoding.
testbed/supervisor.md#gossip describes the protocol.
"""
