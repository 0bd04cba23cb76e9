"""Bring a new member what its ring knows, before gossip does.

`applied` copies the results of `hab config apply` and `hab file upload` to each member of the ring. `members` then
copies the Service rumors for which a pod with habitat.sh/wait-for-ring waits. That order matters, because the pod takes
those as the sign that it has everything.
"""
