"""Build and repair the headless Service of a ring. These functions take Services as the API server sends them.

It is headless, because a Supervisor records the address that a message came from, and a cluster IP would be the wrong
one (testbed/supervisor.md#membership).

Only ready pods with discovery managed are behind it. A pod with discovery dns contacts the first address that the name
resolves to, and only once. It stays alone if that address is dead, or its own.

The Service has IPv4 addresses only. `--peer` uses the first IPv4 address of a name and fails without one, and gossip
and gateway listen on 0.0.0.0. In a dual-stack cluster that prefers IPv6, the name would otherwise resolve to IPv6
addresses only. A cluster without IPv4 refuses the Service, and no ring can form in it.
"""

import copy
import re
from collections.abc import Iterator, Mapping
from itertools import islice
from typing import Any

from webhook.common.names.keys import PREFIX
from webhook.common.names.rings import Ring
from webhook.common.objects import implicit_rings
from webhook.common.text import quote_value
from webhook.inject.membership import RING_LABEL

Object = dict[str, Any]

MANAGED_BY = ("app.kubernetes.io/managed-by", "habitat-webhook")
"""The label of every object that the controller creates. It never changes a Service or Secret without this label."""

KEY_REVISION = PREFIX + "ring-key-revision"
"""This annotation has the revision of the ring's managed key, which is not secret. It shows the controller, which
cannot read the key's Secret, that the ring has a key (keys.py)."""

LEADER_CLAIMS = PREFIX + "leader-claims"
"""This annotation names the pods that may have the label habitat.sh/leader (see `effects.leader_label`)."""

LEADER_RECORDS = PREFIX + "leader-records"
"""This annotation says which members of each leader group have its data (leadership/record.py)."""

RING_STATE = PREFIX + "ring-state"
"""This annotation has what the ring's Supervisors report (reporting/health.py)."""

SERVICE_STATE = PREFIX + "service-state"
"""This annotation has the hooks and the crash loops of the ring's services (reporting/service_state.py)."""

UNREADY_SINCE = PREFIX + "unready-since"
"""This annotation says since when workloads have had no Ready pod (reporting/unready.py)."""

HEADLESS = "None"
GOSSIP_PORT, HTTP_PORT = 9638, 9631

_IPV4 = "IPv4"
_TYPE = "ClusterIP"
_NAME_PREFIX = Ring("", "").service

_REQUIRED_FIELDS = {
    "type": "the name does not lead to the ring's pods",
    "clusterIP": "the name answers with one address instead of the pods' own",
    "selector": "the name leads to other pods than the ring's",
    "ipFamilyPolicy": "Supervisors speak IPv4 only",
    "ipFamilies": "Supervisors speak IPv4 only",
}
_DEFAULTED_FIELDS = ("type", "ipFamilyPolicy", "ipFamilies")
"""These fields may be absent, because their default is right or an old API server does not know them."""
_FORBIDDEN_FIELDS = {
    "externalIPs": "traffic from outside the cluster would be led to the ring's pods",
    "publishNotReadyAddresses": "the name leads to pods that end, or whose node is dead",
}

_LABELS = (MANAGED_BY[0], RING_LABEL, implicit_rings.LABEL)
_METADATA_FIELDS = ("name", "namespace", "uid", "creationTimestamp", "deletionTimestamp")
_SPEC_FIELDS = (*_REQUIRED_FIELDS, *_FORBIDDEN_FIELDS, "ports")
_MAX_ENTRIES = 10
_MAX_REVISION_LENGTH = 100
_DERIVED_REVISION = re.compile(r"[a-z0-9-]+\.(?P<namespace>[a-z0-9-]+)-[0-9]{14}")
STATE_LENGTH = 1000
SERVICE_STATE_LENGTH = 4000
UNREADY_SINCE_LENGTH = 4000
LEADER_RECORDS_LENGTH = 128_000
"""This is half of what Kubernetes allows for all annotations, and enough for 100 groups of three in one ring."""
_MAX_ANNOTATION_LENGTHS = {
    KEY_REVISION: _MAX_REVISION_LENGTH,
    RING_STATE: STATE_LENGTH,
    SERVICE_STATE: SERVICE_STATE_LENGTH,
    UNREADY_SINCE: UNREADY_SINCE_LENGTH,
    LEADER_RECORDS: LEADER_RECORDS_LENGTH,
}


def managed_labels(ring_label: str) -> dict[str, str]:
    """Return the labels of an object that the controller creates for a ring."""
    return {MANAGED_BY[0]: MANAGED_BY[1], RING_LABEL: ring_label}


def desired_service(ring: Ring) -> Object:
    """Return the Service to create. Like any Service, it selects only pods of its own namespace."""
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": ring.service, "namespace": ring.namespace, "labels": managed_labels(ring.name)},
        "spec": {
            "type": _TYPE,
            "clusterIP": HEADLESS,
            "ipFamilyPolicy": "SingleStack",
            "ipFamilies": [_IPV4],
            "selector": {RING_LABEL: ring.name},
            "ports": [
                {"name": "hab-gossip-udp", "port": GOSSIP_PORT, "protocol": "UDP"},
                {"name": "hab-gossip-tcp", "port": GOSSIP_PORT, "protocol": "TCP"},
                {"name": "hab-http", "port": HTTP_PORT, "protocol": "TCP"},
            ],
        },
    }


def ring_of(service: Mapping[str, Any]) -> Ring | None:
    """Return the ring whose Service has this name, even if another program created it, or None."""
    return Ring.of_service(service["metadata"]["namespace"], service["metadata"]["name"])


def projection(raw: Mapping[str, Any]) -> dict[str, Any] | None:
    """Return the fields that show whether a ring's Service is correct, or None for any other Service.

    Tenants can write hundreds of kilobytes into a Service, which are not kept. Read it again to repair it.
    """
    if ring_of(raw) is None:
        return None
    spec = raw.get("spec") or {}
    metadata = {name: raw["metadata"][name] for name in _METADATA_FIELDS if name in raw["metadata"]}
    metadata["labels"] = {name: value for name, value in _labels(raw).items() if name in _LABELS}
    max_lengths = _MAX_ANNOTATION_LENGTHS
    metadata["annotations"] = {k: v[: max_lengths[k]] for k, v in _annotations(raw).items() if k in max_lengths and v}
    return {"metadata": metadata, "spec": {name: _truncated(spec[name]) for name in _SPEC_FIELDS if name in spec}}


def _truncated(value: Any) -> Any:
    """Return the beginning of a list or a mapping, which is enough to see that it is wrong."""
    if isinstance(value, dict):
        return dict(islice(value.items(), _MAX_ENTRIES))
    return value[:_MAX_ENTRIES] if isinstance(value, list) else value


def is_ours(service: Mapping[str, Any]) -> bool:
    """Return whether the controller created this Service, by its label and its name."""
    return _labels(service).get(MANAGED_BY[0]) == MANAGED_BY[1] and ring_of(service) is not None


def drift(service: Mapping[str, Any]) -> list[str]:
    """Return one clause for each field of a ring's Service that was changed and must be repaired.

    Ignore what the API server fills in, what has no effect on a headless Service, and other labels and annotations.
    """
    desired = _desired_for(service)
    present, spec = _labels(service), service.get("spec") or {}
    differences = []
    for name, value in desired["metadata"]["labels"].items():
        if present.get(name) != value:
            differences.append(f"the label {name} {_describe_difference(present.get(name), value)}")
    for field, consequence in _REQUIRED_FIELDS.items():
        value = spec.get(field)
        if value != desired["spec"][field] and not (value is None and field in _DEFAULTED_FIELDS):
            differences.append(f"spec.{field} {_describe_difference(value, desired['spec'][field])}: {consequence}")
    differences += [
        f"spec.{field} is {_format_value(spec[field])}: {consequence}"
        for field, consequence in _FORBIDDEN_FIELDS.items()
        if spec.get(field)
    ]
    return [*differences, *_port_drift(spec.get("ports") or [], desired["spec"]["ports"])]


def needs_recreation(service: Mapping[str, Any]) -> bool:
    """Return whether no update can repair a Service, so that it must be deleted and replaced.

    The cluster IP and the first IP family of a Service are immutable (Kubernetes API reference, ServiceSpec). A Service
    of type ExternalName has neither, so an update can set them.
    """
    spec = service.get("spec") or {}
    families = spec.get("ipFamilies") or [_IPV4]
    return bool((spec.get("clusterIP") or HEADLESS) != HEADLESS or families[0] != _IPV4)


def repair(service: Mapping[str, Any]) -> Object | None:
    """Return the repaired Service with the same uid and resourceVersion, or None if nothing has drifted.

    The Service must be ours, and must not need recreation. Other labels and annotations are kept.
    """
    desired = _desired_for(service)
    if not drift(service):
        return None
    repaired: Object = copy.deepcopy(dict(service))
    repaired["metadata"]["labels"] = _labels(repaired) | desired["metadata"]["labels"]
    spec = {k: v for k, v in (repaired.get("spec") or {}).items() if k not in ("externalName", *_FORBIDDEN_FIELDS)}
    ports = spec.get("ports") or []
    # clusterIPs repeats clusterIP; the API server refuses two that differ, and an ExternalName has had neither.
    repaired["spec"] = spec | desired["spec"] | {"clusterIPs": [HEADLESS]}
    if not list(_port_drift(ports, desired["spec"]["ports"])):
        repaired["spec"]["ports"] = ports
    return repaired


def replacement(service: Mapping[str, Any]) -> Object:
    """Return the Service that replaces one that needs recreation.

    It keeps all labels and annotations, including the revision of the ring's key.
    """
    new_service = _desired_for(service)
    new_service["metadata"]["labels"] = _labels(service) | new_service["metadata"]["labels"]
    if annotations := _annotations(service):
        new_service["metadata"]["annotations"] = annotations
    return new_service


def annotation(service: Mapping[str, Any], name: str) -> str:
    return _annotations(service).get(name) or ""


def with_annotation(service: Mapping[str, Any], name: str, value: str) -> Object:
    """Return a copy of a Service, to create or to PUT, with this annotation. An empty value removes it."""
    annotated: Object = copy.deepcopy(dict(service))
    others = {k: v for k, v in _annotations(annotated).items() if k != name}
    annotated["metadata"]["annotations"] = others | ({name: value} if value else {})
    return annotated


def with_origin(service: Mapping[str, Any], ring: Ring, *, implicit: bool) -> Object:
    """Return a copy of a Service whose labels say whether its ring is implicit."""
    others = {name: value for name, value in _labels(service).items() if name != implicit_rings.LABEL}
    labels = others | implicit_rings.labels(ring, implicit=implicit)
    return {**service, "metadata": {**service["metadata"], "labels": labels}}


def key_revision(service: Mapping[str, Any]) -> str | None:
    """Return the revision of the ring's managed key, or None if it never had one.

    A Service that was restored into a namespace of another name still names the key of the original ring.
    """
    revision = annotation(service, KEY_REVISION)
    derived = _DERIVED_REVISION.fullmatch(revision)
    return None if not revision or (derived and derived["namespace"] != service["metadata"]["namespace"]) else revision


def ring_state(service: Mapping[str, Any]) -> str:
    return annotation(service, RING_STATE)


def _desired_for(service: Mapping[str, Any]) -> Object:
    metadata = service["metadata"]
    return desired_service(Ring(metadata["namespace"], metadata["name"].removeprefix(_NAME_PREFIX)))


def _port_drift(actual: list[Mapping[str, Any]], desired: list[Mapping[str, Any]]) -> Iterator[str]:
    """Compare the ports by name. Their order does not matter, and the API server fills in `targetPort`."""
    present = {port.get("name") or "": _format_port(port) for port in actual}
    expected = {port["name"]: _format_port(port) for port in desired}
    for name, port in expected.items():
        if name not in present:
            yield f"spec.ports: {name} ({port}) is missing"
        elif present[name] != port:
            yield f"spec.ports: {name} is {present[name]} instead of {port}"
    for name, port in present.items():
        if name not in expected:
            yield f"spec.ports: {name or 'a port without a name'} ({port}) is not one of a ring's"


def _format_port(port: Mapping[str, Any]) -> str:
    """Return a text such as "9638/UDP", or "9638/UDP to 80" if the target port differs."""
    number, target = port.get("port"), port.get("targetPort")
    text = f"{number}/{port.get('protocol') or 'TCP'}"
    return text if target in (None, number) else f"{text} to {target}"


def _describe_difference(actual: object, desired: object) -> str:
    return (
        f"is missing; it should be {_format_value(desired)}"
        if actual is None
        else f"is {_format_value(actual)}, not {_format_value(desired)}"
    )


def _format_value(value: object) -> str:
    """Return a value of a field for a message, shortened as by `quote_value`."""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, Mapping):
        return quote_value(", ".join(f"{k}={v}" for k, v in value.items()))
    return quote_value(", ".join(map(str, value)) if isinstance(value, list) else value)


def _labels(service: Mapping[str, Any]) -> dict[str, str]:
    return dict(service["metadata"].get("labels") or {})


def _annotations(service: Mapping[str, Any]) -> dict[str, str]:
    return dict(service["metadata"].get("annotations") or {})


def has_annotations(service: Mapping[str, Any], desired: Mapping[str, str]) -> bool:
    return all(annotation(service, name) == text for name, text in desired.items())
