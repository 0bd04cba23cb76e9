"""Bring a changed ConfigMap or Secret to the pods that use it. `webhook.rings.configuration` has the decisions.

`feature` reads these objects, and notifies the pods that mount them. `rollouts` replaces the pods that have a copy.
"""
