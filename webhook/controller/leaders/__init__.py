"""Carry out what `webhook.rings.leaders` decides, which is where a leader is chosen.

`records` stores which members have the data, and `labels` moves the labels that Services select. `staleness` confirms
the cache before an appointment, and `feature` keeps the pods of a restored group apart.
"""
