"""Turn the state of a group into messages, labels, and explanations. These modules never choose a leader.

`phases` says what is sent and who may have the label. `messages` and `roles` build the messages. `labels`,
`follower_label`, and `switchover_responses` plan the writes to pods. `waiting` explains why a group waits.
`outage_start` records since when a group has not served.
"""
