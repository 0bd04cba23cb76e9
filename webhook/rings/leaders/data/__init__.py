"""Keep track of the copies of a group's data, and compare them.

`in_sync` adds copies to the record, and `losses` removes those that miss writes or were erased. `order` says which copy
is best. `replication` has all that depends on how the service replicates.
`first_record` and `edits` find the data of a group that has no history of its own.
"""
