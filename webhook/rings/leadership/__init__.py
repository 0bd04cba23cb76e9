"""Decide which member leads each service group, so that no failure erases the last copy of its data.

Start reading at `rules`, which has the five rules, and at `machine`, the state machine that follows them.

- Its input is a `group` as one round has observed it, and a `state`, of which the `record` is stored.
- `updates` brings that state up to date, with `in_sync` for who has the data and `votes` for the members' own result.
- `succession` says when a leader hands over and to whom, and `handover` in which steps.
- `messages` and `terms` build what is sent, and `waiting` explains to people why a group waits.

`tracker` runs the machine for each group of a ring. `leader_label` and `follower_label` turn its decisions into the
labels that Services select, and `switchover` defines the requests of users.
"""
