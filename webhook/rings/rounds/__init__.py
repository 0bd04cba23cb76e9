"""Probe the Supervisors of one ring, and send them what healing, leaders, and binds have planned.

`runner` runs one round, and returns its `result`. In it, `observer` probes the Supervisors that `schedule` selects, the
three features plan their messages, and `sender` sends those that still apply.
"""
