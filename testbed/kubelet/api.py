"""Extend the product's API client with the requests of a kubelet."""

from pathlib import Path
from typing import TYPE_CHECKING, Any, Self

from webhook.common.kube.access import Access, Credentials
from webhook.common.kube.client import Client
from webhook.common.kube.transport import Server

if TYPE_CHECKING:
    from testbed.controlplane.client import Access as ClusterAccess

CONNECTIONS = 8


class KubeletClient(Client):
    """Connects with an administrator's certificate and key, so that it needs no kubeconfig."""

    def __init__(self, url: str, *, ca: Path, certificate: Path, key: Path) -> None:
        authority, credentials = ca.read_bytes(), Credentials("", certificate.read_bytes(), key.read_bytes())
        access = Access(Server(url, CONNECTIONS), lambda: authority, lambda: credentials)
        super().__init__(lambda _context: access, user_agent="simulated-kubelet")

    @classmethod
    def of(cls, access: ClusterAccess) -> Self:
        """Return a client for the administrator of a control plane."""
        assert access.client is not None
        return cls(access.url, ca=access.ca, certificate=access.client.certificate, key=access.client.key)

    def remove(self, path: str, uid: str) -> dict[str, Any]:
        """Delete a pod whose containers have ended. The API server keeps it while it has finalizers."""
        body = {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}}
        return self._request_json("delete", "DELETE", path, body=body)
