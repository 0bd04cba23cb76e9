"""Speak a ring's own protocol: probe Supervisors, and send them repairs (docs/notes/supervisor.md#gossip)."""
