"""Bring a changed ConfigMap or Secret to the pods that use it. `webhook.rings.configuration` has the decisions.

`feature` watches these objects, and `sources` reads them. `waves` notifies the pods that mount them, and `rollouts`
replaces the pods that have a copy.
"""
