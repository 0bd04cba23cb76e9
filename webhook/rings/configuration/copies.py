"""Find the pods whose copy of a source differs from what a new pod would get.

A pod always copies its files, and with `config-update: rollout` its user.toml, too (`webhook.inject.files`). In that
mode, the controller writes the generation of each copy into the annotation habitat.sh/config-generation, one after the
other, and zeros for one that it does not know. Without a generation, a copy counts as outdated if its source has
changed since the kubelet filled the volume from which it was made.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from webhook.rings.configuration.sources import (
    GENERATION_LENGTH,
    Source,
    SourceVersion,
    Versions,
    config_source,
    files_source,
    pods_of_current_template,
)
from webhook.rings.core.pods import RingPod

_NO_GENERATION = "0" * GENERATION_LENGTH


class Copy(NamedTuple):
    """A pod's copy of all files of a source, or of its user.toml. `generation` is "" if none is recorded."""

    source: Source
    is_files: bool
    generation: str

    def digest_in(self, version: SourceVersion) -> bytes:
        """Return the digest of what a new pod would copy from this version, or nothing if it could not."""
        return version.files_digest if self.is_files else version.toml_digest


Digests = Mapping[Copy, bytes]
"""The content of copies with a generation. Only the controller knows it, from the versions that it has read."""


def copies(pod: RingPod) -> list[Copy]:
    """Return the copies that a pod has made, in the order of its annotation."""
    config = pod.config
    if config.copied_at is None:
        return []
    recorded = (config.generation or "") if config.by_rollout else ""
    found: list[Copy] = []
    for source, is_files in (config_source(pod) if config.by_rollout else None, False), (files_source(pod), True):
        if source:
            text, recorded = recorded[:GENERATION_LENGTH], recorded[GENERATION_LENGTH:]
            is_known = len(text) == GENERATION_LENGTH and text != _NO_GENERATION
            found.append(Copy(source, is_files, text if is_known else ""))
    return found


def _is_current(pod: RingPod, copy: Copy, version: SourceVersion) -> bool:
    if copy.generation:
        return copy.generation == version.generation
    filled_at = pod.config.files_filled_at if copy.is_files else pod.config.filled_at
    if filled_at is None:  # The init container of release 0.2.0 reports no time. A pod waits for a missing source.
        filled_at = pod.config.copied_at if version.is_original else pod.accepted_at
    return version.changed_at <= max(filled_at or 0.0, pod.created)  # The node's clock may be late.


def outdated_sources(pod: RingPod, versions: Versions) -> list[Source]:
    """Return the sources of which a pod has copied an older version."""
    current = ((copy, version) for copy in copies(pod) if (version := versions.get(copy.source)))
    return list(dict.fromkeys(copy.source for copy, version in current if not _is_current(pod, copy, version)))


def pods_needing_rollout(workload: Sequence[RingPod], versions: Versions) -> list[RingPod]:
    """Return the outdated pods of one workload, except for those of older templates, which a rollout is replacing."""
    return [pod for pod in pods_of_current_template(workload) if outdated_sources(pod, versions)]


def updated_digests(pods: Iterable[RingPod], versions: Versions, known: Digests) -> Digests:
    """Return the digests of the copies that these pods have, as far as they are known, and of the current versions."""
    digests = {}
    for copy in (copy for pod in pods for copy in copies(pod)):
        if copy in known:
            digests[copy] = known[copy]
        if (version := versions.get(copy.source)) and (digest := copy.digest_in(version)):
            digests[copy._replace(generation=version.generation)] = digest
    return digests


def copied_generations(pod: RingPod, versions: Versions, digests: Digests) -> str | None:
    """Return the annotation for a pod with `config-update: rollout`, or None if no generation is certain.

    A copy with the current content gets the current generation. That changes, too, with a key that the pod does not
    use, and when a Secret is created again.
    """

    def generation(copy: Copy) -> str:
        version = versions.get(copy.source)
        if version is None or not (digest := copy.digest_in(version)):
            return copy.generation
        return version.generation if digests.get(copy) == digest or _is_current(pod, copy, version) else copy.generation

    known = [generation(copy) for copy in copies(pod)]
    return "".join(text or _NO_GENERATION for text in known) if any(known) else None
