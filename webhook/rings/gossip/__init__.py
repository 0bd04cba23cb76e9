"""Encode the messages that the controller sends to Supervisors (`message`), and decode their responses (`reported`).

`reported_services` decodes the parts about services and binds, and `large_response` the responses of old rings.
testbed/supervisor.md#gossip describes the protocol.
"""
