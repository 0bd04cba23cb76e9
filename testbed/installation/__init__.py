"""Install parts of habitat-webhook in a test cluster, from the manifests that are shipped.

`chart` renders the chart with Helm, and `manifests` reads the committed renders. `rights` applies a role's
ServiceAccount, permissions, and admission policies, and `audit` shows which of the permissions were used.
`webhook_config` registers a webhook that runs outside the cluster. `tls` and `mount` provide its certificate as a
kubelet would.
"""
