"""The parsed content of a policy file."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from webhook.common.objects.selectors import Selector
from webhook.inject.annotations.demands import Action, Demand, ValueSet, rule_source
from webhook.inject.annotations.globs import Glob, Globs
from webhook.inject.annotations.options import BY_NAME, FOLLOW

API_VERSION = "policy.habitat.sh/v1"
KIND = "Policy"


@dataclass(frozen=True, slots=True)
class RuleMatch:
    """The criteria that select pods for a rule. All of them must match. A criterion that is None is not checked."""

    namespaces: Globs | None = None
    namespace_selector: Selector | None = None
    pod_selector: Selector | None = None
    images: Globs | None = None


@dataclass(frozen=True, slots=True)
class Rule:
    """One rule. Option names have no prefix.

    `defaults` and `force` hold text, as annotations do. `line` and `column` are the position of the rule in the file,
    starting at 1.
    """

    name: str
    match: RuleMatch = field(default_factory=RuleMatch)
    action: Action = Action.ENFORCE
    inject: bool | None = None
    """True also injects pods without annotations, False injects no pod, and None changes nothing."""

    defaults: Mapping[str, str] = field(default_factory=dict)
    force: Mapping[str, str] = field(default_factory=dict)
    require: tuple[str, ...] = ()
    allow: Mapping[str, ValueSet] = field(default_factory=dict)
    deny: Mapping[str, ValueSet] = field(default_factory=dict)
    refuse: str = ""
    message: str = ""
    line: int = 1
    column: int = 1

    @property
    def source(self) -> str:
        return rule_source(self.name)

    @property
    def enforced(self) -> bool:
        return self.action is Action.ENFORCE

    def demand(self, namespace: str) -> Demand | None:
        """Return the rule's conditions for pods in a namespace, or None if it only sets values."""
        fields: dict[str, Any] = {}
        if not self.enforced:
            fields = {
                "forced": _parse_values(self.force),
                "defaults": _parse_values(self.defaults),
                "opt_in": self.inject,
            }
        elif not (self.refuse or self.require or self.allow or self.deny):
            return None
        allow, deny = dict(self.allow), dict(self.deny)
        fields |= {"allow_follow": allow.pop(FOLLOW.name, None), "deny_follow": deny.pop(FOLLOW.name, None)}
        if "ring" in allow:
            allow["ring"] = _with_short_names(allow["ring"], namespace)
        return Demand(self.name, self.action, self.message, self.refuse, self.require, allow, deny, **fields)


def _with_short_names(rings: ValueSet, namespace: str) -> ValueSet:
    """Add `shared` for `shared.infra` in the namespace `infra`, whose pods use the short name."""
    suffix = f".{namespace}"
    short = (Glob.parse(text.removesuffix(suffix)) for text in map(str, rings.globs) if text.endswith(suffix))
    return ValueSet((*rings.globs, *short))


def _parse_values(texts: Mapping[str, str]) -> dict[str, Any]:
    return {name: BY_NAME[name].kind.parse(text) for name, text in texts.items()}


@dataclass(frozen=True, slots=True)
class PolicyDocument:
    """A whole policy file. Each of the `shared_rings` has the form "name.namespace"."""

    rules: tuple[Rule, ...] = ()
    sidecars: frozenset[str] = frozenset()
    shared_rings: frozenset[str] = frozenset()
    empty_dir_size_limit: str = ""
    inherits_security_context: bool = False
