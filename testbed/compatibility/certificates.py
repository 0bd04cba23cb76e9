"""Sample objects that hold an installation's certificates, for a stand-in API server."""

import base64
from datetime import UTC, datetime, timedelta
from typing import Any

from certs import authorities, leaf
from certs.authority import Authority
from certs.stores import MANAGED_BY

_SERVER_NAMES = ("webhook.habitat.svc", "webhook.habitat.svc.cluster.local")


def secret(data: dict[str, bytes], *, managed: bool = True) -> dict[str, Any]:
    """Return a Secret. With `managed`, it has the label that marks it as created by the controller."""
    metadata = {"uid": "u", "resourceVersion": "1", "labels": dict([MANAGED_BY]) if managed else {}}
    return {"metadata": metadata, "data": {key: base64.b64encode(value).decode() for key, value in data.items()}}


def certificate_objects(*, rotating: bool = False) -> dict[str, Any]:
    """Return both Secrets and the webhook configuration of a healthy installation, optionally during a CA rotation."""
    now = datetime.now(UTC)
    current, upcoming = (Authority.create(now=now, lifetime=timedelta(days=360)) for _ in range(2))
    trusted = authorities.Authorities(current, upcoming if rotating else None)
    bundle = trusted.bundle()
    certificate, key = current.issue(_SERVER_NAMES, now=now, lifetime=timedelta(days=30))
    serving = leaf.decode({"tls.crt": certificate, "tls.key": key, "ca.crt": bundle})
    webhook = {"name": "inject.habitat.sh", "clientConfig": {"caBundle": base64.b64encode(bundle).decode()}}
    configuration = {"metadata": {"name": "habitat-webhook", "uid": "u", "resourceVersion": "1"}, "webhooks": [webhook]}
    return {
        "habitat-webhook-ca": secret(authorities.encode(trusted)),
        "habitat-webhook-tls": secret(serving.encode(bundle)),
        "mutatingwebhookconfigurations": [configuration],
    }
