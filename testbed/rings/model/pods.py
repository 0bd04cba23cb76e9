"""Build numbered RingPods for unit tests."""

from datetime import UTC, datetime

from testbed.samples.ring_pods import with_fields
from webhook.common.names.rings import Ring
from webhook.rings.core.pods import Owner, RingPod

NOW = 1_800_000_000.0
RING, SHARED = Ring("shop", "default"), Ring("infra", "shared")
_DEFAULT_POD = RingPod(
    namespace="shop",
    name="web",
    uid="",
    ring=RING,
    ring_label="default",
    has_peers_file=True,
    injected=True,
    service_group="web.default",
    has_leader_topology=False,
    address="",
    created=0.0,
    terminating_or_finished=False,
    running_since=NOW - 3600,
    has_started=True,
    ready=True,
    node="n1",
    peers=None,
    peers_written_at=0.0,
    owner=Owner("apps/v1", "ReplicaSet", "web-1", "u-web"),
)


def numbered_pod(number: int, **fields: object) -> RingPod:
    """Return a pod whose identity follows from a number: pod 3 is web-3 at 10.0.0.3. A lower number is an older pod."""
    identity = {
        "name": f"web-{number}",
        "uid": f"u{number:05}",
        "address": f"10.0.{number >> 8}.{number & 255}",
        "created": NOW - 7200 + number,
    }
    return with_fields(_DEFAULT_POD, **(identity | fields))


def keyed_pod(namespace: str = "infra", ring: Ring = SHARED, **fields: object) -> RingPod:
    """Return a pod that uses its ring's managed key. It has just started, because master keys have real dates."""
    key_fields = {
        "namespace": namespace,
        "ring": ring,
        "key_secret": ring.key_secret_in(namespace),
        "key_present": True,
    }
    defaults = {
        "uid": f"{namespace} {ring} {fields}",
        "has_peers_file": False,
        "running_since": datetime.now(UTC).timestamp(),
    }
    return numbered_pod(1, **(key_fields | defaults | fields))
