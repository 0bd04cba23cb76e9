"""Tell each team about its groups, by Events and by the series of `group_metrics`.

`feature` periodically writes `repeated_events` about `outages` and `scaled_plans`. `unready` knows since when a
workload has had no Ready pod.
"""
