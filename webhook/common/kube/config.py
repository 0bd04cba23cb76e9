"""Find the cluster and the credential: the pod's ServiceAccount, or a kubeconfig."""

import os
from pathlib import Path

from webhook.common.kube import credentials
from webhook.common.kube import service_account as serviceaccount
from webhook.common.kube.access import Access
from webhook.common.kube.kubeconfig import NoContextError

DEFAULT_KUBECONFIG = "~/.kube/config"


def load(kubeconfig: Path | None, context: str, *, connections: int, as_user: bool = False) -> Access:
    """Load the given kubeconfig, or else the pod's ServiceAccount, or else $KUBECONFIG or ~/.kube/config.

    An empty `context` means the current one, and a named one selects the kubeconfig even in a pod. `connections` is the
    number of connections that stay open; more are opened on demand. `as_user` prefers $KUBECONFIG and ~/.kube/config to
    the ServiceAccount, as kubectl does.

    Raises ConfigError.
    """
    in_pod = kubeconfig is None and not context and serviceaccount.exists()
    if in_pod and not as_user:
        return serviceaccount.load(connections)
    candidates = [str(kubeconfig)] if kubeconfig else os.environ.get("KUBECONFIG", "").split(os.pathsep)
    names = [name for name in candidates if name] or [DEFAULT_KUBECONFIG]
    # Unlike Path.expanduser, this leaves "~" alone if the user has no home directory, as in many containers.
    files = [Path(os.path.expanduser(name)) for name in names]  # noqa: PTH111
    try:
        return credentials.load(files, context, connections)
    except NoContextError:
        if not in_pod:
            raise
    return serviceaccount.load(connections)
