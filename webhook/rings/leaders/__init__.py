"""Decide which member leads each service group, so that no failure and no edit erases the last copy of its data.

Start reading at `rules`, which has the six rules, and at `machine`, the pure function that follows them. It turns an
observation and a `state`, of which the `record` is stored, into a decision. Each layer imports only those before it:

1. `evidence` describes what a round has observed, and whether a pod's Ready can be trusted.
2. `data` tracks which members have the data, which copy is best, and what the kind of replication promises.
3. `changes` decides who replaces whom, as far as the `rules` allow.
4. `effects` says what is sent, and which pods have the labels.

The machine leaves the first election of a group to `self_election`. A controller without the Lease runs `standby`
instead. `tracker` runs either for each group that `group_builder` assembles. These two do the I/O, through `cluster`.
`pace` says when the next round runs. `terms` numbers the elections, `timings` has all times, and `switchover` defines
the requests of users.
"""
