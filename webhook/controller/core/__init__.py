"""Give the pods of each ring their peers, their key, their token, and a headless Service.

`controller` watches pods into `index`, and queues the rings that have changed. For each of them, `reconciler` runs a
list of steps, such as those of `peers`, `keys`, `tokens`, and `services`. `reconciliation` has what the steps share,
`writes` patches pods in parallel, and `secrets` creates Secrets. `key_copies` guards against the loss of the master
key, and `empty_rings` cleans up. `keyless` tells the webhook which rings have no key, and which are implicit.

The core imports no feature. `../features.py` adds those that are on.
"""
