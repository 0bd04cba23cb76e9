"""Describe what a round has observed. No other part of the package interprets the status of a pod.

`group` and `member` combine what Kubernetes and the Supervisors report. `readiness` says whether a Ready can be
trusted, `votes` whom the members have elected, and `dead` whom they have lost. `status` is for callers that have only
a pod.
"""
