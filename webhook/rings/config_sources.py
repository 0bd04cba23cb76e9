"""Describe the ConfigMaps and Secrets that configure a pod, and find the pods that have an older version of one.

A pod mounts its user.toml, or copies it when it starts. It always copies its files (`webhook.inject.files`). The
annotation habitat.sh/config-generation says which version it has:

- For a mounted user.toml, it is the generation that the pod was last notified of (`config_waves`).
- With `config-update: rollout`, it has the generation of each copy, one after the other. The controller writes them
  once, and writes zeros for a source that it may not read.

Without a generation, a copy counts as outdated if its source has changed since it was made.
"""

from __future__ import annotations

import base64
import hashlib
import json
import re
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, NamedTuple

import rtoml

from webhook.findings.model import Finding
from webhook.findings.ring_codes import RingCode
from webhook.objects.raw import mapping, sequence
from webhook.rings.pods import RingPod, full_name

GENERATION_LENGTH = 16
_NO_GENERATION = "0" * GENERATION_LENGTH
_USER_TOML = "user.toml"
_CONTENT_FIELDS = frozenset({"f:data", "f:binaryData", "f:stringData"})
_POSITION = re.compile(r"at line (\d+) column (\d+)$")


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
    toml_error: str = ""
    """Why the Supervisor cannot read its user.toml. It never quotes a Secret."""

    @classmethod
    def read(cls, kind: str, raw: Mapping[str, Any]) -> SourceVersion:
        """Read an object as the API server sends it."""
        metadata = raw["metadata"]
        entries = sequence(metadata, "managedFields")
        times = [entry.get("time") for entry in entries if not _CONTENT_FIELDS.isdisjoint(mapping(entry, "fieldsV1"))]
        times.append(metadata.get("creationTimestamp"))
        changed_at = max((datetime.fromisoformat(time).timestamp() for time in times if time), default=0.0)
        return cls(generation(kind, raw), changed_at, _toml_error(kind, raw))


Versions = Mapping[Source, SourceVersion]
"""The current version of each source that exists and could be read."""


def generation(kind: str, source: Mapping[str, Any]) -> str:
    """Return 16 hexadecimal digits for the name and content of a ConfigMap or Secret.

    For a Secret, its uid is included: more people can read pods than Secrets, and could guess a weak password from a
    plain hash. Pods store the result, so another format would send a wave over every ring.
    """
    metadata, secret = source["metadata"], kind == "Secret"
    extra = metadata["uid"] if secret else source.get("binaryData") or {}
    text = json.dumps([metadata["name"], source.get("data") or {}, extra], sort_keys=True)
    return hashlib.sha256(json.dumps([[], [text]] if secret else [[text], []]).encode()).hexdigest()[:GENERATION_LENGTH]


def _toml_error(kind: str, raw: Mapping[str, Any]) -> str:
    """Parse user.toml with the Supervisor's own parser. Its messages can quote the text, so only the position stays."""
    encoded = mapping(raw, "data" if kind == "Secret" else "binaryData").get(_USER_TOML)
    try:
        rtoml.loads(base64.b64decode(encoded).decode() if encoded else mapping(raw, "data").get(_USER_TOML, ""))
    except UnicodeDecodeError:
        return "is not encoded in UTF-8"
    except rtoml.TomlParsingError as error:
        position = _POSITION.search(str(error))
        return "is not valid TOML" + (f" at line {position[1]}, column {position[2]}" if position else "")
    return ""


def config_source(pod: RingPod) -> Source | None:
    """Return the source of a pod's user.toml."""
    kind, name = ("ConfigMap", pod.config.map) if pod.config.map else ("Secret", pod.config.secret)
    return Source(kind, pod.namespace, name) if name else None


def sources(pod: RingPod) -> list[Source]:
    """Return the source of a pod's user.toml, and then that of its files."""
    files = Source("Secret", pod.namespace, pod.config.files) if pod.config.files else None
    return [source for source in (config_source(pod), files) if source]


def copied_sources(pod: RingPod) -> list[Source]:
    """Return the sources whose changes never reach a pod."""
    return sources(pod)[bool(config_source(pod) and not pod.config.by_rollout) :]


def copied_generations(pod: RingPod, versions: Versions) -> str | None:
    """Return the annotation for a pod with `config-update: rollout`, or None if no generation is certain."""
    copied_at, found = pod.config.copied_at, [versions.get(source) for source in sources(pod)]
    known = [v.generation if v and copied_at is not None and v.changed_at <= copied_at else None for v in found]
    return "".join(text or _NO_GENERATION for text in known) if any(known) else None


def outdated_sources(pod: RingPod, versions: Versions) -> list[Source]:
    """Return the sources of which a pod has copied an older version."""
    if pod.config.copied_at is None:
        return []
    recorded = (pod.config.generation or "") if pod.config.by_rollout else ""
    outdated = []
    for index, source in enumerate(copied_sources(pod)):
        copied = recorded[index * GENERATION_LENGTH : (index + 1) * GENERATION_LENGTH]
        is_known = len(copied) == GENERATION_LENGTH and copied != _NO_GENERATION
        if (current := versions.get(source)) and (
            copied != current.generation if is_known else current.changed_at > pod.config.copied_at
        ):
            outdated.append(source)
    return outdated


def by_workload(pods: Iterable[RingPod]) -> list[list[RingPod]]:
    """Return the pods of each workload."""
    workloads: dict[tuple[str, str, str], list[RingPod]] = defaultdict(list)
    for pod in pods:
        workloads[pod.workload].append(pod)
    return list(workloads.values())


def pods_needing_rollout(workload: Sequence[RingPod], versions: Versions) -> list[RingPod]:
    """Return the outdated pods of one workload, except for those of older templates, which a rollout is replacing."""
    newest = max(workload, key=lambda pod: (pod.created, not outdated_sources(pod, versions)))
    return [pod for pod in workload if pod.template_hash == newest.template_hash and outdated_sources(pod, versions)]


def invalid_sources(pods: Iterable[RingPod], versions: Versions) -> dict[Source, Finding]:
    """Return a finding about each user.toml of these pods that their Supervisors cannot read."""
    users: dict[Source, list[str]] = defaultdict(list)
    for pod in pods:
        if (source := config_source(pod)) and source in versions and versions[source].toml_error:
            users[source].append(full_name(pod))
    return {
        source: Finding(
            RingCode.INVALID_CONFIGURATION,
            f"{_USER_TOML} in the {source.kind} {source.namespace}/{source.name} {versions[source].toml_error}",
            tuple(names),
        )
        for source, names in sorted(users.items())
    }
