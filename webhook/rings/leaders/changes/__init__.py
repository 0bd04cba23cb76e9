"""Decide who replaces whom. These modules return the next state, and send nothing.

`updates` brings the state up to date. `failover` replaces a leader that has failed, and `handover` one that runs, for
the reasons in `succession`. Both end in an `appointment`.
"""
