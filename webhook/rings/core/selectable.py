"""Reduce a pod to what a Service selects it by. Tenants can write a megabyte of labels, so the fields are limited."""

import sys
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from itertools import islice
from typing import Any

from webhook.common.objects.raw import sequence

MAX_PORTS = 64
_MAX_TEXT_LENGTH = 4096


@dataclass(frozen=True, slots=True)
class Selectable:
    """The labels and the named ports of a pod, as lines "name=value". The pods of a template share these strings."""

    labels: str = ""
    ports: str = ""

    def port(self, name: str) -> int | None:
        """Return the number of a named port."""
        number = self.ports.partition(f"\n{name}=")[2].partition("\n")[0]
        return int(number) if number else None


def selectable(labels: Mapping[str, Any], containers: Iterable[Mapping[str, Any]]) -> Selectable:
    """Return the labels and ports of a pod. If its labels are too long to keep, it counts as selected by no Service."""
    ports = ((port.get("name"), port.get("containerPort")) for c in containers for port in sequence(c, "ports"))
    named = islice(((name, number) for name, number in ports if name and isinstance(number, int)), MAX_PORTS)
    texts = as_lines(labels.items()), as_lines(named)
    return Selectable(*(sys.intern(text) if len(text) <= _MAX_TEXT_LENGTH else "" for text in texts))


def as_lines(pairs: Iterable[tuple[Any, Any]]) -> str:
    return "\n" + "".join(f"{name}={value}\n" for name, value in pairs)
