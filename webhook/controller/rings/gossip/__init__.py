"""Speak a ring's own protocol: ask Supervisors what they know, and tell them who lives.

See docs/notes/supervisor.md#gossip.
"""
