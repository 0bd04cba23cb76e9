"""Bring a changed ConfigMap or Secret to the pods that use it. `webhook.rings.configuration` has the decisions.

`feature` reads these objects. `waves` notifies the pods that mount them, and `rollouts` replaces those with a copy.
"""
