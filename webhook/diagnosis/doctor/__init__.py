"""Find the pods and workloads of a cluster that need attention.

`examine` looks for findings one object at a time, `policy_preview` tries a policy on each, and `report` holds the
result. The objects are listed by webhook/diagnosis/cluster/doctor.py.
"""
