"""Call the Kubernetes API with raw JSON, as the pod's ServiceAccount or with a kubeconfig.

`config` finds the cluster and the credentials, in the pod's `service_account` or in a `kubeconfig`. `user_credentials`
reads the user of a kubeconfig, which may name one of the `plugins`, or an `oidc` provider. `client` sends requests
through `transport`, which calls the `kubernetes` package with the settings of `tls`. It reads lists through `pages` and
watches through `watch`. The building blocks of a controller use the client: `informer`, `queue`, `election` and
`events` correspond to the packages of client-go with similar names. `webhook_configurations` reads and patches
caBundles.

Objects stay the dicts that the API returns, so fields that are newer than this code survive a write, and informers keep
only the values that their callers need.
"""
