"""Apply the rules of a policy to a pod.

All matching rules apply, in the order of the file. If several force a value, give a default or set `inject`, the first
one wins.
"""

from collections.abc import Hashable, Iterator, Mapping
from dataclasses import replace
from hashlib import sha256
from pathlib import Path
from typing import Any, Self

from webhook.admission.policy.document import PolicyDocument, Rule
from webhook.admission.policy.reader import read_bytes, read_policy, source_of
from webhook.admission.policy.shapes import FileProblem
from webhook.admission.policy.subject import Criteria, RuleSubject
from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.rings import combine_shared
from webhook.inject.annotations.context import EngineSettings, InjectionContext, Layer, Rules
from webhook.inject.annotations.demands import Action

_MAX_CACHE_BYTES = 32_000_000
"""The approximate maximum size of the cache. It is cleared when it grows beyond this."""

_RESULT_BYTES, _RULE_BYTES = 1_000, 100
"""The approximate memory of a cached result apart from its strings, and of each rule in it."""


class Policy:
    """One generation of the policy. `generation` is the first 12 hex digits of the file's hash."""

    def __init__(self, document: PolicyDocument, generation: str, warnings: tuple[FileProblem, ...] = ()) -> None:
        self.document, self.generation, self.warnings = document, generation, warnings
        self._criteria = Criteria(document.rules)
        self._cache: dict[Hashable, Rules] = {}
        self._cache_bytes = 0
        self._settings = (EngineSettings(), EngineSettings())

    @classmethod
    def from_bytes(cls, content: bytes, source: str = "policy") -> Self:
        """Read a policy. Raises PolicyError."""
        document, warnings = read_policy(content, source)
        return cls(document, sha256(content).hexdigest()[:12], warnings)

    @classmethod
    def load(cls, path: Path) -> Self:
        """Read a policy from a file, or from standard input ("-"). Raises OSError, PolicyError."""
        return cls.from_bytes(read_bytes(path), source_of(path))

    def with_rules_enforced(self) -> Policy:
        """Return the policy as it would be if no rule only warned or audited."""
        rules = tuple(replace(rule, action=Action.ENFORCE) for rule in self.document.rules)
        return Policy(replace(self.document, rules=rules), self.generation)

    def settings(self, installed: EngineSettings) -> EngineSettings:
        """Return the settings of the installation together with those of the policy."""
        cached_input, combined = self._settings
        if cached_input is not installed:
            shared = installed.shared_rings
            combined = replace(
                installed,
                sidecars=installed.sidecars | self.document.sidecars,
                shared_rings=None if shared is None else combine_shared(shared | self.document.shared_rings),
                empty_dir_size_limit=self.document.empty_dir_size_limit or installed.empty_dir_size_limit,
                inherits_security_context=self.document.inherits_security_context
                or installed.inherits_security_context,
            )
            self._settings = installed, combined
        return combined

    def rules(self, pod: Mapping[str, Any], namespace: str, namespace_labels: Mapping[str, str] | None) -> Rules:
        """Return the combined effect of the rules that match a pod.

        If `namespace_labels` is None, rules that need them do not apply, and the user is warned.
        """
        subject = self._criteria.subject(pod, namespace, namespace_labels)
        key = subject.key
        rules = self._cache.get(key)
        if rules is None:
            rules = self._combine_rules(subject)
            if self._cache_bytes > _MAX_CACHE_BYTES:
                self._cache, self._cache_bytes = {}, 0
            self._cache[key] = rules
            self._cache_bytes += _RESULT_BYTES + subject.size + _RULE_BYTES * (len(rules.matched) + len(rules.notes))
        return rules

    def apply_to(self, context: InjectionContext, pod: Any) -> InjectionContext:
        """Return the context of a pod with the policy applied."""
        subject = pod if isinstance(pod, dict) else {}
        rules = self.rules(subject, context.namespace, context.namespace_labels)
        return replace(context, settings=self.settings(context.settings), rules=rules)

    def verdicts(
        self, pod: Mapping[str, Any], namespace: str, namespace_labels: Mapping[str, str] | None
    ) -> Iterator[tuple[Rule, str]]:
        """Yield each rule and the reason why it does not match a pod, or "" if it does."""
        subject = self._criteria.subject(pod, namespace, namespace_labels)
        for rule in self.document.rules:
            yield rule, subject.describe_mismatch(rule)

    def _combine_rules(self, subject: RuleSubject) -> Rules:
        matched, unknown = [], []
        for rule in self.document.rules:
            is_match = subject.matches(rule)
            if is_match:
                matched.append(rule)
            elif is_match is None:
                unknown.append(rule)
        enforced = [rule for rule in matched if rule.enforced]
        inject = next((rule.inject for rule in enforced if rule.inject is not None), None)
        return Rules(
            forced=_layers(enforced, [rule.force for rule in enforced]),
            defaults=_layers(enforced, [rule.defaults for rule in enforced]),
            opt_in=inject is True,
            never=inject is False,
            demands=tuple(demand for rule in matched if (demand := rule.demand(subject.namespace))),
            matched=tuple(rule.name for rule in matched),
            generation=self.generation,
            notes=tuple(PodWarning.RULE_NOT_APPLIED.text(rule=rule.source) for rule in unknown),
        )


def _layers(rules: list[Rule], texts: list[Mapping[str, str]]) -> tuple[Layer, ...]:
    """Return a layer for each rule, without values that an earlier rule sets."""
    taken: set[str] = set()
    layers = []
    for rule, values in zip(rules, texts, strict=True):
        new_values = {name: text for name, text in values.items() if name not in taken}
        if new_values:
            layers.append(Layer(rule.source, new_values))
            taken |= new_values.keys()
    return tuple(layers)
