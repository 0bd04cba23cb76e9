"""Resolve a container's variables as the kubelet does, including `$(NAME)` in args and in other variables.

The kubelet reads `env` from top to bottom. A variable can refer to the ones before it, the last one with a name wins,
and args see the result (kubernetes pkg/kubelet/kubelet_pods.go, third_party/forked/golang/expansion). Values from a
Secret, a ConfigMap, `envFrom` or a Service are not in the pod, so they are not known at admission.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any

LONGEST = 131_071
"""The maximum size in bytes of one argument or one variable, `NAME=value` (execve(2))."""

ALL = 2 * 1024 * 1024
"""The maximum size in bytes of all arguments, or of all variables: a quarter of the usual stack (execve(2))."""

_REFERENCE = re.compile(r"\$(?:\$|\(([^)]*)\))")


class TooLongError(ValueError):
    """Text that becomes too long for Linux when its references are replaced."""


class Expansion:
    """Replaces references and limits the size of the result, since `$(A)$(A)` can double with each variable."""

    def __init__(self, known: Mapping[str, str | None]) -> None:
        self._known = known
        self._all = ALL
        self._one = 0

    def text(self, text: str) -> str:
        """Replace references to known variables, and `$$` by `$`. Unknown references stay.

        Raises TooLongError.
        """
        self._one = LONGEST
        self._take(text)
        if "$" not in text:
            return text
        end = text.rfind(")") + 1  # no reference ends after this; searching on for each `$(` would take quadratic time
        return _REFERENCE.sub(self._replace, text[:end]) + text[end:].replace("$$", "$")

    def _replace(self, reference: re.Match[str]) -> str:
        name = reference[1]
        if name is None:
            return "$"
        value = self._known.get(name)
        if value is None:
            return reference[0]
        self._take(value)
        return value

    def _take(self, text: str) -> None:
        size = len(text) if text.isascii() else len(text.encode("utf-8", "surrogatepass"))
        self._one -= size
        self._all -= size
        if self._one < 0:
            raise TooLongError(f"it is longer than the {LONGEST} bytes that Linux allows")
        if self._all < 0:
            raise TooLongError(f"together with those before it, it is longer than the {ALL} bytes that Linux allows")


def is_unresolved(text: str | None) -> bool:
    """Return whether a text is, or refers to, a value that is not in the pod."""
    return text is None or "$(" in text


def escape(text: str) -> str:
    """Return text that the kubelet turns back into the original."""
    return text.replace("$", "$$")


def read(env: Iterable[Mapping[str, Any]], namespace: str) -> dict[str, str | None]:
    """Return a container's variables by name. The value is None if it is not in the pod.

    Variables from labels and annotations count as unknown, because these can change before a container restarts. Raises
    TooLongError, whose text names the variable.
    """
    found: dict[str, str | None] = {}
    expansion = Expansion(found)
    for variable in env:
        name, value = variable["name"], variable.get("value") or ""
        if not value and variable.get("valueFrom") is not None:
            field = variable["valueFrom"].get("fieldRef") or {}
            found[name] = namespace if field.get("fieldPath") == "metadata.namespace" else None
            continue
        if "$" not in value and len(value) <= LONGEST and value.isascii():  # the fast path for most variables
            found[name] = value
            continue
        try:
            found[name] = expansion.text(value)
        except TooLongError as error:
            raise TooLongError(f"{name}: {error}") from None
    return found


def maybe_missing(env: Iterable[Mapping[str, Any]]) -> frozenset[str]:
    """Return the names of variables that may be empty or missing when the container starts.

    An optional reference may not resolve, and a label or an annotation can be removed at any time. Text that consists
    only of references has a value if one of them has.
    """
    names, sure = set(), set[str]()
    for variable in env:
        name, value = variable["name"], variable.get("value") or ""
        names.add(name)
        if _has_text(value, sure) if value else _always_resolves(variable.get("valueFrom") or {}):
            sure.add(name)
        else:
            sure.discard(name)
    return frozenset(names - sure)


def _has_text(value: str, sure: set[str]) -> bool:
    end = value.rfind(")") + 1  # as in Expansion.text
    pieces = _REFERENCE.split(value[:end])
    texts, references = pieces[::2], pieces[1::2]
    return bool("".join((*texts, value[end:])).strip()) or any(name is None or name in sure for name in references)


def _always_resolves(source: Mapping[str, Any]) -> bool:
    if any(isinstance(of, dict) and of.get("optional") for of in source.values()):
        return False
    path = (source.get("fieldRef") or {}).get("fieldPath") or ""
    return bool(source) and not path.startswith(("metadata.annotations[", "metadata.labels["))
