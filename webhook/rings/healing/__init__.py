"""Keep each ring whole, in rounds of observe, plan, and act.

`healer` runs one round. In it, `observer` probes the Supervisors that `schedule` selects, `planner` decides which
messages repair the ring, and `sender` sends those that still apply. `webhook.rings.reporting` then summarizes
the round.
"""
