"""Carry out what `webhook.rings.leaders` decides, which is where a leader is chosen.

Start reading at `feature`. `records` stores which members have the data, and `labels` moves the labels that Services
select. `staleness` confirms the cache before an appointment, and `restores` keeps the pods of a restored group apart.
`shutdown` says whether the controller should finish a change of the leader before it stops.
"""
