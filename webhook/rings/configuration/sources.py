"""Describe the ConfigMaps and Secrets that configure a pod.

A pod mounts its user.toml, or copies it when it starts. The annotation habitat.sh/config-generation says which version
it has: the one that it was last notified of (`config_waves`), or the one that it has copied (`outdated_config`).
"""

import base64
import hashlib
import json
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, NamedTuple

from webhook.common.names.keys import USER_TOML
from webhook.common.objects.owners import Workload
from webhook.common.objects.raw import mapping, sequence
from webhook.inject.annotations.toml_syntax import Fault, TomlProblem, check_user_toml
from webhook.rings.core.pods import RingPod

GENERATION_LENGTH = 16
_CONTENT_FIELDS = frozenset({"f:data", "f:binaryData", "f:stringData"})


class Source(NamedTuple):
    """A ConfigMap or a Secret."""

    kind: str
    namespace: str
    name: str

    def __str__(self) -> str:
        return f"{self.kind} {self.name}"


@dataclass(frozen=True, slots=True)
class SourceVersion:
    """What is kept of the content of a source."""

    generation: str
    changed_at: float
    """When a client that manages the content last changed the object, in whole seconds since the epoch."""
    is_original: bool = False
    """Whether the content has not changed since the object was created."""
    toml_problem: TomlProblem | None = None
    toml_digest: bytes = field(default=b"", repr=False)
    """A hash of its user.toml, or nothing if it has no such key. Digests have no salt, so they are never stored."""
    files_digest: bytes = field(default=b"", repr=False)

    @property
    def is_readable(self) -> bool:
        """Whether it has a user.toml that is not known to fail."""
        problem = self.toml_problem
        return bool(self.toml_digest) and (problem is None or problem.fault in (Fault.TOML_1_1, Fault.UNCHECKED))

    @classmethod
    def read(cls, kind: str, raw: Mapping[str, Any]) -> SourceVersion:
        """Read an object as the API server sends it."""
        metadata = raw["metadata"]
        entries = sequence(metadata, "managedFields")
        times = [entry.get("time") for entry in entries if not _CONTENT_FIELDS.isdisjoint(mapping(entry, "fieldsV1"))]
        created = metadata.get("creationTimestamp")
        changed_at = max((datetime.fromisoformat(time).timestamp() for time in (*times, created) if time), default=0.0)
        content = user_toml(kind, raw)
        return cls(
            generation(kind, raw),
            changed_at,
            is_original=all(time == created for time in times),
            toml_problem=check_user_toml(content or b""),
            toml_digest=b"" if content is None else hashlib.sha256(content).digest(),
            files_digest=hashlib.sha256(json.dumps(mapping(raw, "data"), sort_keys=True).encode()).digest(),
        )


Versions = Mapping[Source, SourceVersion | None]
"""The current version of each source that could be read. It is None for one that does not exist."""


def generation(kind: str, source: Mapping[str, Any]) -> str:
    """Return 16 hexadecimal digits for the name and content of a ConfigMap or Secret.

    For a Secret, its uid is included: more people can read pods than Secrets, and could guess a weak password from a
    plain hash. Pods store the result, so another format would send a wave over every ring.
    """
    metadata, secret = source["metadata"], kind == "Secret"
    extra = metadata["uid"] if secret else source.get("binaryData") or {}
    text = json.dumps([metadata["name"], source.get("data") or {}, extra], sort_keys=True)
    return hashlib.sha256(json.dumps([[], [text]] if secret else [[text], []]).encode()).hexdigest()[:GENERATION_LENGTH]


def user_toml(kind: str, raw: Mapping[str, Any]) -> bytes | None:
    data, encoded = mapping(raw, "data"), mapping(raw, "data" if kind == "Secret" else "binaryData")
    if USER_TOML in encoded:
        return base64.b64decode(encoded[USER_TOML] or "")
    return str(data[USER_TOML]).encode() if USER_TOML in data else None


def config_source(pod: RingPod) -> Source | None:
    """Return the source of a pod's user.toml."""
    kind, name = ("ConfigMap", pod.config.map) if pod.config.map else ("Secret", pod.config.secret)
    return Source(kind, pod.namespace, name) if name else None


def files_source(pod: RingPod) -> Source | None:
    """Return the source of a pod's files."""
    return Source("Secret", pod.namespace, pod.config.files) if pod.config.files else None


def sources(pod: RingPod) -> list[Source]:
    """Return the source of a pod's user.toml, and then that of its files."""
    return [source for source in (config_source(pod), files_source(pod)) if source]


def by_workload(pods: Iterable[RingPod]) -> list[list[RingPod]]:
    """Return the pods of each workload."""
    workloads: dict[Workload, list[RingPod]] = defaultdict(list)
    for pod in pods:
        workloads[pod.workload].append(pod)
    return list(workloads.values())


def pods_of_current_template(workload: Sequence[RingPod]) -> list[RingPod]:
    """Return the pods of the template whose first pod is the youngest. Older templates may still replace a lost pod."""
    first_pods = {pod.template_hash: pod.created for pod in sorted(workload, key=lambda pod: -pod.created)}
    current = max(first_pods, key=lambda template: (first_pods[template], template))
    return [pod for pod in workload if pod.template_hash == current]
