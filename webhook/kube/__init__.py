"""Call the Kubernetes API with raw JSON, as the pod's ServiceAccount or with a kubeconfig.

Only `plugins.py` imports the `kubernetes` package, so pods never do. Objects stay the dicts that the API returns, so
fields that are newer than this code survive a write, and informers keep only the values that their callers need.
"""
