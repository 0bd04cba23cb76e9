"""Decode the applied configuration and the uploaded files in a Supervisor's report.

Their content may be secret, and is large, because JSON has each byte as a number. So it is decoded only to be copied.
testbed/supervisor.md#applied-configuration describes the response.
"""

from collections.abc import Callable, Container, Iterator, Mapping, Sequence, Sized
from dataclasses import dataclass, field
from itertools import islice
from typing import Any, NamedTuple

from webhook.common.objects.raw import mapping, string
from webhook.rings.gossip.rumors import AppliedName, AppliedRumor

MAX_APPLIED = 256
"""This limits the configurations and files of a ring that the controller knows of."""

MAX_CONTENT_BYTES = 64 * 1024
"""A Supervisor accepts no more from `hab` (components/sup-protocol/src/butterfly.rs)."""

MAX_COPIED_BYTES = 1024 * 1024
"""No more content is decoded from one report after this much. The rest follows in later rounds."""

_MAX_JSON_BYTES = len("255,") * MAX_CONTENT_BYTES + 1
_MAX_BLANK_LENGTH = 16
_MAX_NAME_LENGTH = 255


class Version(NamedTuple):
    incarnation: int
    is_blank: bool = False
    """Whether it has only white space. An empty configuration is how users remove the last one."""


@dataclass(frozen=True, slots=True)
class ReportedApplied:
    """The versions that a Supervisor has, and those of the rumors that were asked for."""

    versions: Mapping[AppliedName, Version] = field(default_factory=dict)
    rumors: Sequence[AppliedRumor] = ()


NOTHING_APPLIED = ReportedApplied()


def parse_applied(
    configs: Mapping[str, Any],
    files: Mapping[str, Any],
    groups: Container[str],
    wanted: Container[AppliedName],
    decode: Callable[[Any], Any] = lambda content: content,
) -> ReportedApplied:
    """Parse the two lists of rumors, for these groups. `decode` turns a content into its list of numbers."""
    if not configs and not files:
        return NOTHING_APPLIED
    versions, rumors, room = {}, [], MAX_COPIED_BYTES
    for name, entry, encoded in islice(_entries(configs, files, groups), MAX_APPLIED):
        incarnation, sender = entry.get("incarnation"), string(entry, "from_id")
        if not (isinstance(incarnation, int) and 0 <= incarnation < 2**64 and isinstance(encoded, Sized)):
            continue
        if max(len(name.group), len(name.file or ""), len(sender)) > _MAX_NAME_LENGTH or len(encoded) > _MAX_JSON_BYTES:
            continue
        is_wanted = name in wanted and room > 0
        content = _as_bytes(decode(encoded)) if is_wanted or len(encoded) <= _MAX_BLANK_LENGTH else None
        versions[name] = Version(incarnation, content is not None and not content.strip())
        if is_wanted:
            room -= MAX_CONTENT_BYTES if content is None else len(content)
        if is_wanted and content is not None:
            rumors.append(AppliedRumor(name, incarnation, sender, entry.get("encrypted") is True, content))
    return ReportedApplied(versions, rumors)


def _entries(
    configs: Mapping[str, Any], files: Mapping[str, Any], groups: Container[str]
) -> Iterator[tuple[AppliedName, Mapping[str, Any], Any]]:
    """Yield the name, the fields, and the content of each rumor, in an order that all Supervisors share."""
    for group in sorted(group for group in configs if group.partition("@")[0] in groups):
        entry = mapping(mapping(configs, group), "service_config")
        yield AppliedName(group), entry, entry.get("config")
    for group in sorted(group for group in files if group.partition("@")[0] in groups):
        for file in sorted(mapping(files, group)):
            entry = mapping(files[group], file)
            yield AppliedName(group, file), entry, entry.get("body")


def _as_bytes(numbers: object) -> bytes | None:
    if not isinstance(numbers, list) or len(numbers) > MAX_CONTENT_BYTES:
        return None
    try:
        return bytes(numbers)
    except TypeError, ValueError:
        return None
