"""Decide which member leads each service group, so that no failure and no edit erases the last copy of its data.

Start reading at `rules`, which has the six rules, and at `machine`, the pure function that follows them. Its input is
a `group` as one round has observed it, and a `state`, of which the `record` is stored. It takes three steps:

1. `updates` brings the state up to date, with `in_sync` for who has the data, `edits` for data that is still in
   another group, and `votes` for the members' own result.
2. `failover` replaces a leader that has failed, and `handover` one that runs. `succession` says to whom, with the help
   of `ranking` where the package compares its copies.
3. `phases` says what is sent and who has the label in each phase. `messages`, `terms` and `roles` build the messages.

`self_election` takes the place of steps 2 and 3 for groups that the controller cannot or may not control. `pace` says
when the next round runs, and has no influence on a decision. `timings` has all times.

`tracker` runs the machine for each group of a ring, and does its I/O. `leader_label` and `follower_label` turn its
decisions into the labels that Services select. `switchover` defines the requests of users, and `waiting` explains to
them why a group waits.
"""
