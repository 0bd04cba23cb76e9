"""Find the pods that each of the users' Services selects."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Any

from webhook.common.objects.raw import mapping, objects
from webhook.diagnosis.status.safeguards import Safeguards
from webhook.inject.membership import LEADER_LABEL
from webhook.rings.core import service
from webhook.rings.core.pods import LEADS, RingPod
from webhook.rings.core.selectable import MAX_PORTS

MAX_SERVICES = 200
"""On average, a pod is compared with at most this many Services of its namespace that require one of its labels."""

_LEADER = (LEADER_LABEL, LEADS)

Fields = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class ClientService:
    """A Service of the user's in front of injected pods."""

    namespace: str
    name: str
    is_headless: bool
    targets: Sequence[int | str]
    """The number or the name of each TCP port to which it leads."""

    selects_leader: bool
    candidates: Sequence[RingPod]
    """The pods that it selects, or would select as the leader. None of them is terminating."""

    @property
    def pods(self) -> Sequence[RingPod]:
        return [pod for pod in self.candidates if pod.leader_label] if self.selects_leader else self.candidates

    def __str__(self) -> str:
        return f"the Service {self.namespace}/{self.name}"


def projection(raw: Fields) -> dict[str, Any] | None:
    """Return the fields to keep of a ring's Service or of one with a selector, and None for any other."""
    spec = mapping(raw, "spec")
    if service.ring_of(raw) or not spec.get("selector") or spec.get("type") == "ExternalName":
        return service.projection(raw)
    ports = (port for port in objects(spec, "ports") if port.get("protocol") in (None, "TCP"))
    targets = [port.get("targetPort") or port.get("port") for port in islice(ports, MAX_PORTS)]
    return {
        "metadata": {name: raw["metadata"][name] for name in ("namespace", "name")},
        "spec": {
            "selector": spec["selector"],
            "clusterIP": spec.get("clusterIP"),
            "ports": [{"targetPort": target} for target in targets],
        },
    }


def client_services(
    services: Iterable[Fields], pods: Iterable[RingPod], safeguards: Mapping[str, Safeguards]
) -> Iterator[ClientService]:
    """Yield the Services that select injected pods, given the `projection` of each."""
    by_label: dict[tuple[str, tuple[str, str] | None], list[RingPod]] = defaultdict(list)
    for pod in pods:
        if pod.uid in safeguards and not pod.terminating_or_finished:
            for label in (None, *safeguards[pod.uid].labels.items()):
                by_label[pod.namespace, label].append(pod)
    compared: dict[str, int] = defaultdict(int)
    for raw in sorted(services, key=_order):
        namespace, spec = raw["metadata"]["namespace"], mapping(raw, "spec")
        labels = mapping(spec, "selector").items() - {_LEADER}
        fewest = min((by_label.get((namespace, label), []) for label in (None, *labels)), key=len)
        if not (spec.get("selector") and fewest) or compared[namespace] >= MAX_SERVICES * len(
            by_label[namespace, None]
        ):
            continue
        compared[namespace] += len(fewest)
        if selected := [pod for pod in fewest if safeguards[pod.uid].labels.items() >= labels]:
            targets = [port["targetPort"] for port in objects(spec, "ports") if port.get("targetPort")]
            is_headless = spec.get("clusterIP") == "None"
            yield ClientService(
                namespace, raw["metadata"]["name"], is_headless, targets, _selects_leader(raw), selected
            )


def _order(raw: Fields) -> tuple[bool, str, str]:
    """Put the Services that select a leader first, because one without a leader is an outage."""
    return not _selects_leader(raw), raw["metadata"]["namespace"], raw["metadata"]["name"]


def _selects_leader(raw: Fields) -> bool:
    return _LEADER in mapping(mapping(raw, "spec"), "selector").items()
