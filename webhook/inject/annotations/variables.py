"""Resolve a container's variables as the kubelet does, including `$(NAME)` in args and in other variables.

The kubelet reads `env` from top to bottom. A variable can refer to the ones before it, the last one with a name wins,
and args see the result (kubernetes pkg/kubelet/kubelet_pods.go, third_party/forked/golang/expansion). Values from a
Secret, a ConfigMap, `envFrom` or a Service are not in the pod, so they are not known at admission.
"""

import re
from collections.abc import Iterable, Mapping
from typing import Any

MAX_STRING_BYTES = 131_071
"""The maximum size in bytes of one argument or one variable, `NAME=value` (execve(2))."""

MAX_TOTAL_BYTES = 2 * 1024 * 1024
"""The maximum size in bytes of all arguments, or of all variables: a quarter of the usual stack (execve(2))."""

_REFERENCE = re.compile(r"\$(?:\$|\(([^)]*)\))")


class TooLongError(ValueError):
    """Raised when a string is too long for Linux after its references are expanded."""


class ReferenceExpander:
    """Expands references and limits the size of the result, since `$(A)$(A)` can double it with each variable."""

    def __init__(self, known: Mapping[str, str | None]) -> None:
        self._known = known
        self._total_bytes_left = MAX_TOTAL_BYTES
        self._string_bytes_left = 0

    def expand(self, text: str) -> str:
        """Replace references to known variables, and `$$` by `$`. Unknown references stay.

        Raises TooLongError.
        """
        self._string_bytes_left = MAX_STRING_BYTES
        self._count_bytes(text)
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
        self._count_bytes(value)
        return value

    def _count_bytes(self, text: str) -> None:
        size = len(text) if text.isascii() else len(text.encode("utf-8", "surrogatepass"))
        self._string_bytes_left -= size
        self._total_bytes_left -= size
        if self._string_bytes_left < 0:
            raise TooLongError(f"it is longer than the {MAX_STRING_BYTES} bytes that Linux allows")
        if self._total_bytes_left < 0:
            raise TooLongError(
                f"together with those before it, it is longer than the {MAX_TOTAL_BYTES} bytes that Linux allows"
            )


def is_unresolved(text: str | None) -> bool:
    """Return whether a text is, or refers to, a value that is not in the pod."""
    return text is None or "$(" in text


def referenced_names(text: str) -> list[str]:
    """Return the name in each `$(NAME)` of a string."""
    end = text.rfind(")") + 1  # as in ReferenceExpander.expand
    return [name for name in _REFERENCE.findall(text, 0, end) if name]


def escape_references(text: str) -> str:
    """Escape a string, so that the kubelet's expansion of `$(NAME)` restores the original."""
    return text.replace("$", "$$")


def resolve_env(env: Iterable[Mapping[str, Any]], namespace: str) -> dict[str, str | None]:
    """Return a container's variables by name. The value is None if it is not in the pod.

    Variables from labels and annotations count as unknown, because these can change before a container restarts. Raises
    TooLongError, whose text names the variable.
    """
    values: dict[str, str | None] = {}
    expander = ReferenceExpander(values)
    for variable in env:
        name, value = variable["name"], variable.get("value") or ""
        if not value and variable.get("valueFrom") is not None:
            field = variable["valueFrom"].get("fieldRef") or {}
            values[name] = namespace if field.get("fieldPath") == "metadata.namespace" else None
            continue
        if "$" not in value and len(value) <= MAX_STRING_BYTES and value.isascii():  # the fast path for most variables
            values[name] = value
            continue
        try:
            values[name] = expander.expand(value)
        except TooLongError as error:
            raise TooLongError(f"{name}: {error}") from None
    return values


def possibly_unset_variables(env: Iterable[Mapping[str, Any]]) -> frozenset[str]:
    """Return the names of variables that may be empty or missing when the container starts.

    An optional reference may not resolve, and a label or an annotation can be removed at any time. Text that consists
    only of references has a value if one of them has.
    """
    names, always_set = set(), set[str]()
    for variable in env:
        name, value = variable["name"], variable.get("value") or ""
        names.add(name)
        if _has_text(value, always_set) if value else _always_resolves(variable.get("valueFrom") or {}):
            always_set.add(name)
        else:
            always_set.discard(name)
    return frozenset(names - always_set)


def _has_text(value: str, always_set: set[str]) -> bool:
    """Return whether a value is certain to expand to more than white space."""
    end = value.rfind(")") + 1  # as in ReferenceExpander.expand
    pieces = _REFERENCE.split(value[:end])
    texts, references = pieces[::2], pieces[1::2]
    return bool("".join((*texts, value[end:])).strip()) or any(
        name is None or name in always_set for name in references
    )


def _always_resolves(source: Mapping[str, Any]) -> bool:
    if any(isinstance(reference, dict) and reference.get("optional") for reference in source.values()):
        return False
    path = (source.get("fieldRef") or {}).get("fieldPath") or ""
    return bool(source) and not path.startswith(("metadata.annotations[", "metadata.labels["))
