"""Keep track of the copies of a group's data, and compare them.

`in_sync` adds copies to the record, `lag` removes those that miss writes, and `losses` those that were erased. `order`
says which copy is best, by the results of `comparison`. `replication` has all that depends on how the service
replicates. `first_record` and `edits` find the data of a group that has no history of its own.
"""
