"""`habitat-webhook new`: print a manifest that runs a Habitat package.

`command` calls `webhook.packages.generator`. Before that, `existing_workload` reads what the cluster has of the
workload. Afterwards, `preflight` finds out what the manifest will meet in its namespace.
"""
