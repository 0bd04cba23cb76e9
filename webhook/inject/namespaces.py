"""The labels of a Namespace, and the defaults that its annotations set for its pods."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Self

from webhook.common.names.keys import DEFAULT_PREFIX, PREFIX
from webhook.common.objects.raw import mapping
from webhook.inject.annotations.context import Layer
from webhook.inject.annotations.options import BY_NAME
from webhook.inject.mesh import inherited_settings

MAX_CHARACTERS = 16 * 1024
"""The maximum total size of a namespace's defaults, because each review reads all of them."""


@dataclass(frozen=True, slots=True)
class Namespace:
    """The parts of a Namespace that the webhook keeps."""

    name: str
    labels: Mapping[str, str]
    defaults: Mapping[str, str]
    """The text of each default, by option name. Unknown names are kept, so that they can be reported."""

    misplaced: tuple[str, ...] = ()
    """The options that cannot have a namespace default (see `Option.scope`)."""

    excess: tuple[str, ...] = ()
    """The options that are ignored because the defaults exceed MAX_CHARACTERS."""

    mesh_settings: Mapping[str, str] = field(default_factory=dict)
    """The settings of a service mesh that its pods inherit."""
    unprefixed: tuple[str, ...] = ()
    """The options that it annotates as a pod would, and not as defaults."""

    @classmethod
    def from_object(cls, raw: Mapping[str, Any]) -> Self:
        """Read a Namespace from the API. Only its metadata is needed."""
        metadata = mapping(raw, "metadata")
        texts = {
            key[len(DEFAULT_PREFIX) :]: value
            for key, value in mapping(metadata, "annotations").items()
            if key.startswith(DEFAULT_PREFIX)
        }
        misplaced = tuple(name for name in texts if name in BY_NAME and "namespace" not in BY_NAME[name].scope)
        defaults, characters_left = {}, MAX_CHARACTERS
        for name, value in texts.items():
            if name not in misplaced:
                characters_left -= len(name) + len(value)
                if characters_left >= 0:
                    defaults[name] = value
        excess = tuple(name for name in texts if name not in misplaced and name not in defaults)
        labels = dict(mapping(metadata, "labels"))
        annotations = mapping(metadata, "annotations")
        unprefixed = tuple(name for name in BY_NAME if PREFIX + name in annotations and name not in texts)
        return cls(metadata["name"], labels, defaults, misplaced, excess, inherited_settings(raw), unprefixed)

    @property
    def layers(self) -> tuple[Layer, ...]:
        """The defaults as layers for `Rules.defaults`."""
        return (Layer(f"namespace {self.name}", self.defaults),) if self.defaults else ()

    def describe_ignored_defaults(self) -> Iterator[str]:
        """Yield a sentence for each annotation that has no effect. It is logged, so it does not contain the value."""
        for name, text in self.defaults.items():
            if name not in BY_NAME:
                yield f"{DEFAULT_PREFIX}{name} is unknown"
            elif text and BY_NAME[name].kind.describe_problem(text):  # an empty text turns off the policy's default
                yield f"{DEFAULT_PREFIX}{name} has no effect: its value is invalid; {BY_NAME[name].kind.allowed}"
        for name in self.misplaced:
            yield f"{DEFAULT_PREFIX}{name} has no effect: set {PREFIX}{name} on the pod template instead"
        for name in self.unprefixed:
            is_default = "namespace" in BY_NAME[name].scope
            cure = f"write {DEFAULT_PREFIX}{name}" if is_default else "set it on the pod template instead"
            yield f"{PREFIX}{name} has no effect on a namespace: {cure}"
        for key in self.labels:
            if key.startswith(DEFAULT_PREFIX):
                yield f"the label {key} has no effect: make it an annotation"
        for name in self.excess:
            yield f"{DEFAULT_PREFIX}{name} has no effect: a namespace can have {MAX_CHARACTERS} characters of defaults"
