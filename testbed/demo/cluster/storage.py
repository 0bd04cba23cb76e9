"""Stand in for the storage that a real cluster has: the mounted policy, and volumes for claims."""

import sys
from pathlib import Path
from typing import Any

from testbed.demo.cluster.install import POLICY_CONFIG_MAP, POLICY_KEY
from testbed.installation.rights import NAMESPACE
from webhook.common.kube.client import Client
from webhook.common.kube.errors import none_on_status
from webhook.common.kube.informer import Informer
from webhook.common.runtime.log import Log

Object = dict[str, Any]
_LOG = Log("error", sys.stderr.buffer)


def policy_mount(client: Client, directory: Path) -> Informer[str]:
    """Return an informer that copies the policy's ConfigMap to the file that both roles read, as a kubelet would."""

    def write(_: str | None, policy: str | None) -> None:
        if policy is not None:
            draft = directory / f"{POLICY_KEY}.new"
            draft.write_text(policy)
            draft.replace(directory / POLICY_KEY)

    return Informer(
        client,
        f"/api/v1/namespaces/{NAMESPACE}/configmaps",
        lambda config_map: config_map.get("data", {}).get(POLICY_KEY),
        write,
        name="policy",
        fields=f"metadata.name={POLICY_CONFIG_MAP}",
        log=_LOG,
    )


def volume_provisioner(client: Client) -> Informer[Object]:
    """Return an informer that creates a PersistentVolume for each new claim. No data is ever stored in it."""

    def provision(old: Object | None, claim: Object | None) -> None:
        if old is None and claim is not None and not claim["spec"].get("volumeName"):
            none_on_status(lambda: client.create("/api/v1/persistentvolumes", _volume_for(claim)), 409)

    return Informer(client, "/api/v1/persistentvolumeclaims", dict, provision, name="claims", log=_LOG)


def _volume_for(claim: Object) -> Object:
    metadata, spec = claim["metadata"], claim["spec"]
    return {
        "metadata": {"name": f"simulated-{metadata['uid']}"},
        "spec": {
            "capacity": spec["resources"]["requests"],
            "accessModes": spec["accessModes"],
            "storageClassName": spec.get("storageClassName", ""),
            "claimRef": {key: metadata[key] for key in ("namespace", "name", "uid")},
            "hostPath": {"path": "/simulated"},
        },
    }
