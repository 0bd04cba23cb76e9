"""Build injected pods for tests, either to create on an API server or with a status as if they were running."""

import copy
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

from webhook.inject.annotations.context import ONLY_DEFAULT_RING, EngineSettings, InjectionContext
from webhook.inject.engine import inject
from webhook.inject.patch import apply
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import RingPod

Pod = dict[str, Any]

NOW = datetime(2026, 3, 1, 12, 0, tzinfo=UTC)


def injected_pod(
    name: str, namespace: str = "shop", /, *, implicit_rings: frozenset[str] = ONLY_DEFAULT_RING, **annotations: str
) -> Pod:
    """Return a pod as the webhook injects it. A keyword such as `ring_key` sets the annotation habitat.sh/ring-key.

    Its namespace keeps the ring default, unless `implicit_rings` is empty.
    """
    settings = {"service": "web", "license": "accept-no-persist"} | {
        k.replace("_", "-"): v for k, v in annotations.items()
    }
    bare: Pod = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": name,
            "namespace": namespace,
            "annotations": {f"habitat.sh/{k}": v for k, v in settings.items()},
        },
        "spec": {"containers": [{"name": "web", "image": "registry.example.com/acme/web:1.0"}]},
    }
    context = InjectionContext(namespace, settings=EngineSettings(shared_rings=None), implicit_rings=implicit_rings)
    outcome = inject(bare, context)
    assert outcome.operations, outcome.message()
    return apply(bare, outcome.operations)


def labeled_pod(name: str, namespace: str = "shop", ring: str = "default") -> Pod:
    """Return a pod that a user has labeled with a ring, and that was not injected."""
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "namespace": namespace, "labels": {"habitat.sh/ring": ring}},
        "spec": {"containers": [{"name": "web", "image": "registry.example.com/acme/web:1.0"}]},
    }


def stored(
    pod: Pod,
    address: str = "",
    *,
    peers: list[str] | None = None,
    age: int = 300,
    running: bool = True,
    started: bool = False,
    ready: bool = True,
    going: bool = False,
    node: str = "node-1",
    owner: str = "",
    generation: str | None = None,
    labels: dict[str, str | None] | None = None,
) -> Pod:
    """Return the pod as the API server would send it `age` seconds after its creation.

    `going` makes it a terminating pod. `started` means that its container has run before. `labels` are merged into its
    own labels, where None removes one.
    """
    result = copy.deepcopy(pod)
    metadata = result["metadata"]
    metadata |= {
        "uid": f"uid-{metadata['namespace']}-{metadata['name']}",
        "resourceVersion": "7",
        "creationTimestamp": datetime.fromtimestamp(NOW.timestamp() - age, UTC).isoformat(),
    }
    annotations = metadata.setdefault("annotations", {})
    if peers is not None:
        annotations["habitat.sh/peers"] = "\n".join(peers)
    if generation is not None:
        annotations["habitat.sh/config-generation"] = generation
    if going:
        metadata["deletionTimestamp"] = NOW.isoformat()
    if owner:
        metadata["ownerReferences"] = [
            {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": owner, "uid": "u", "controller": True}
        ]
    metadata["labels"] = {k: v for k, v in (metadata["labels"] | (labels or {})).items() if v is not None}
    result["spec"]["nodeName"] = node
    state = {"running": {"startedAt": NOW.isoformat()}} if running else {"waiting": {"reason": "ContainerCreating"}}
    result["status"] = {
        "phase": "Running" if running else "Pending",
        "conditions": [{"type": "Ready", "status": "True" if running and ready else "False"}],
        "containerStatuses": [{"name": "web", "state": state, "restartCount": int(started)}],
    }
    if address:
        result["status"] |= {"podIP": address, "podIPs": [{"ip": address}]}
    return result


def a_ring_pod(name: str, address: str = "", namespace: str = "shop", /, **options: Any) -> RingPod:
    """Return the RingPod of an injected pod. Keywords are the options of `stored`, or else annotations."""
    state_options = stored.__kwdefaults__ or {}
    state = {k: v for k, v in options.items() if k in state_options}
    annotations = {k: v for k, v in options.items() if k not in state_options}
    return ring_pod(stored(injected_pod(name, namespace, **annotations), address, **state))


def with_fields(pod: RingPod, **fields: Any) -> RingPod:
    """Return a copy of the pod with other values. A name such as `key_secret` sets the field of a part."""
    changes: dict[str, Any] = {}
    for name, value in fields.items():
        part, _, field = name.partition("_")
        if field and part in ("key", "config", "gateway"):
            changes[part] = replace(changes.get(part, getattr(pod, part)), **{field: value})
        else:
            changes[name] = value
    return replace(pod, **changes)
