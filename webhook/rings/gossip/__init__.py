"""Encode the messages that the controller sends to Supervisors (`message`), and decode their responses (`reported`).

testbed/supervisor.md#gossip describes the protocol.
"""
