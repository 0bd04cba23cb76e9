"""Find out whether a container would get its gateway's token, and the variables of `habitat.sh/config-from-env`.

The kubelet reads `envFrom` and then `env`, and the last definition wins. It skips an optional reference whose object or
key is missing (kubernetes/kubernetes, pkg/kubelet/kubelet_pods.go, `makeEnvironmentVariables`).
"""

import base64
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from types import MappingProxyType
from typing import Any

from webhook.common.findings.pod_causes import Cause
from webhook.common.objects.raw import mapping, sequence, string
from webhook.diagnosis.status.causes import UnreadyReason, missing_key, missing_reference
from webhook.inject.annotations.config_from_env import CONFIG_FROM_ENV, Variable, untyped_names
from webhook.inject.annotations.spec import GATEWAY_TOKEN_VARIABLE
from webhook.inject.annotations.variables import referenced_names

Values = Mapping[str, str | None]
"""The keys of a Secret or a ConfigMap. A value is None if it is not known."""

Find = Callable[[str, str], Values | None]
"""A function that takes the kind and the name of an object, and returns None if its keys are not known."""

ABSENT: Values = MappingProxyType({})
"""The values of an object that is known not to exist."""

_RESOLVED_IN_POD = ("vault:", ">>vault:")
"""The wrapper of Bank-Vaults replaces a value with such a prefix when the container starts."""

_KEY_REFERENCES = {"secretKeyRef": "Secret", "configMapKeyRef": "ConfigMap"}
_OBJECT_REFERENCES = {"secretRef": "Secret", "configMapRef": "ConfigMap"}


@dataclass(frozen=True, slots=True)
class ConfigVariables:
    """The variables that the settings of a container need, with the fields that declare them."""

    needed: Sequence[Variable] = ()
    env: Mapping[str, Sequence[Mapping[str, Any]]] = field(default_factory=dict, repr=False)
    """The entries of `env` by name."""
    env_from: Sequence[Mapping[str, Any]] = ()

    token: Mapping[str, Any] = field(default_factory=dict)
    """The reference to the key of a Secret that has the user's own token for the gateway."""
    untyped: Sequence[str] = ()
    """The variables for which the annotation names no type."""

    @classmethod
    def read(
        cls, needed: Sequence[Variable], container: Mapping[str, Any], entries: Iterable[str], *, has_own_token: bool
    ) -> ConfigVariables:
        """Keep what a container declares about some variables. `entries` are those of the annotation."""
        env: dict[str, list[Mapping[str, Any]]] = {variable.name: [] for variable in needed}
        token: Mapping[str, Any] = {}
        for entry in sequence(container, "env"):
            env.get(string(entry, "name"), []).append(entry)
            if has_own_token and entry.get("name") == GATEWAY_TOKEN_VARIABLE:
                token = mapping(mapping(entry, "valueFrom"), "secretKeyRef")
        return cls(needed, env, sequence(container, "envFrom") if needed else (), token, untyped_names(entries))

    def sources(self) -> Iterator[tuple[str, str]]:
        """Yield the kind and the name of each object that `problems` may look up."""
        references = [("Secret", self.token)]
        references += (found for entries in self.env.values() for entry in entries for found in key_references(entry))
        references += ((kind, mapping(e, name)) for e in self.env_from for name, kind in _OBJECT_REFERENCES.items())
        return ((kind, string(reference, "name")) for kind, reference in references if reference)

    def problems(
        self, find: Find, is_placeholder: Callable[[str], object] = lambda _: False
    ) -> Iterator[UnreadyReason]:
        """Yield the reasons why the container would not start. None of them quotes a value."""
        if self.token:
            yield from _token_problems(string(self.token, "name"), string(self.token, "key"), find, is_placeholder)
        for variable in self.needed:
            value = next(self._definitions(variable.name, find), _unusable(variable, "not set"))
            if isinstance(value, UnreadyReason):
                yield value
            elif value is None or value.startswith(_RESOLVED_IN_POD) or is_placeholder(value):
                continue
            elif not variable.accepts(value):
                yield _unusable(variable, f"not a {variable.type}")
            elif "\ufffd" in value or "\0" in value:
                yield _unusable(variable, "not UTF-8" if "\ufffd" in value else "not text: it has a NUL byte")

    def false_texts(self, find: Find) -> list[str]:
        """Return the variables without a type that get "false" from an object. The webhook judges literal values."""
        literals = {name for name, entries in self.env.items() if entries and "value" in entries[-1]}
        names = (name for name in self.untyped if name in self.env and name not in literals)
        return [name for name in names if next(self._definitions(name, find), None) == "false"]

    def _definitions(self, name: str, find: Find) -> Iterator[str | UnreadyReason | None]:
        """Yield the values of a variable, the last one first. None is a value that is not known."""
        for entry in reversed(self.env[name]):
            references = list(key_references(entry))
            if not references:
                text = string(entry, "value")
                yield None if entry.get("valueFrom") or any(referenced_names(text)) else text
            for kind, reference in references:
                source, key = string(reference, "name"), string(reference, "key")
                if (values := find(kind, source)) is None or key in values:
                    yield values[key] if values else None
                elif not reference.get("optional"):
                    yield missing_reference(kind, source) if values is ABSENT else missing_key(kind, source, key)
        for entry in reversed(self.env_from):
            prefix = string(entry, "prefix")
            for field_name, kind in _OBJECT_REFERENCES.items():
                if name.startswith(prefix) and (reference := mapping(entry, field_name)):
                    source, key = string(reference, "name"), name.removeprefix(prefix)
                    if (values := find(kind, source)) is None or key in values:
                        yield values[key] if values else None
                    elif values is ABSENT and not reference.get("optional"):
                        yield missing_reference(kind, source)


def describe_false_text(name: str) -> str:
    return f'the variable {name} of {CONFIG_FROM_ENV} has the text "false", which templates take for true'


def _token_problems(
    secret: str, key: str, find: Find, is_placeholder: Callable[[str], object]
) -> Iterator[UnreadyReason]:
    """Report a token that stops the Supervisor, or that no request can match (testbed/supervisor.md#gateway)."""
    token = (find("Secret", secret) or {}).get(key)
    if token is not None and token.split() != [token] and not is_placeholder(token):
        what = "has a space or a line break" if token else "is empty"
        yield UnreadyReason(Cause.TOKEN_EMPTY, f"the gateway's token in the key {key} of the Secret {secret} {what}")


def _unusable(variable: Variable, what: str) -> UnreadyReason:
    return UnreadyReason(Cause.CONFIG_VARIABLE, f"the variable {variable.name} of {CONFIG_FROM_ENV} is {what}")


def key_references(entry: Mapping[str, Any]) -> Iterator[tuple[str, Mapping[str, Any]]]:
    """Yield the kind of object and the reference, if an entry of `env` takes its value from a key."""
    for field_name in (source := mapping(entry, "valueFrom")):
        if field_name in _KEY_REFERENCES and (reference := mapping(source, field_name)):
            yield _KEY_REFERENCES[field_name], reference


def read_values(kind: str, raw: Mapping[str, Any]) -> dict[str, str | None]:
    """Return the values that an object offers to variables. Bytes that are not UTF-8 become U+FFFD, as in a pod."""
    return {key: _decode(text) if kind == "Secret" else text or "" for key, text in mapping(raw, "data").items()}


def _decode(text: str | None) -> str | None:
    try:
        return base64.b64decode("".join((text or "").split()), validate=True).decode(errors="replace")
    except ValueError:
        return None
