"""The part of a pod and its namespace that the rules of a policy can match."""

from __future__ import annotations

import sys
from collections.abc import Hashable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.objects.raw import mapping, running_containers
from webhook.objects.selectors import Selector
from webhook.policy.document import Rule

NAME_LABEL = "kubernetes.io/metadata.name"
"""The API server sets it on every namespace, so it is known even where the other labels are not."""

Labels = Mapping[str, str]


@dataclass(frozen=True, slots=True)
class RuleSubject:
    """What rules see of a pod. namespace_labels: None when they are not known."""

    namespace: str
    namespace_labels: Labels | None
    pod_labels: Labels
    images: tuple[str, ...]

    @property
    def key(self) -> Hashable:
        """Return a value that is equal for pods that no rule can tell apart."""
        labels = None if self.namespace_labels is None else tuple(self.namespace_labels.items())
        return self.namespace, labels, tuple(self.pod_labels.items()), self.images

    def meets(self, rule: Rule) -> bool | None:
        """Return whether a rule matches, None when that depends on namespace labels that are not known."""
        match = rule.match
        if match.namespaces is not None and not match.namespaces.matches(self.namespace):
            return False
        if match.pod_selector is not None and not match.pod_selector.matches(self.pod_labels):
            return False
        if match.images is not None and not any(map(match.images.matches, self.images)):
            return False
        selector = match.namespace_selector
        if selector is None:
            return True
        if self.namespace_labels is not None:
            return selector.matches(self.namespace_labels)
        by_name = Selector(tuple(r for r in selector.requirements if r.key == NAME_LABEL))
        if not by_name.matches({NAME_LABEL: self.namespace}):
            return False
        return None if len(by_name.requirements) < len(selector.requirements) else True

    def because(self, rule: Rule) -> str:
        """Return why a rule does not match, "" when it does."""
        holds, match = self.meets(rule), rule.match
        if holds is None:
            return "the namespace's labels are not known here"
        if holds:
            return ""
        if match.namespaces is not None and not match.namespaces.matches(self.namespace):
            return f"namespaces: {match.namespaces} does not match {self.namespace}"
        if match.pod_selector is not None and (unmet := match.pod_selector.unmet(self.pod_labels)):
            return f"podSelector: the pod does not have {unmet}"
        if match.images is not None and not any(map(match.images.matches, self.images)):
            return f"images: {match.images} matches none of {', '.join(self.images) or 'no images'}"
        known = {NAME_LABEL: self.namespace, **(self.namespace_labels or {})}
        unmet = match.namespace_selector.unmet(known) if match.namespace_selector else None
        return f"namespaceSelector: the namespace does not have {unmet}"

    @property
    def size(self) -> int:
        """Return how many bytes its texts take."""
        labels = (self.pod_labels, self.namespace_labels or {})
        texts = (self.namespace, *self.images, *(text for each in labels for label in each.items() for text in label))
        return sum(map(sys.getsizeof, texts))


class Criteria:
    """The labels that any rule selects by, and whether any rule matches images."""

    def __init__(self, rules: tuple[Rule, ...]) -> None:
        self._pod_keys = _keys(rule.match.pod_selector for rule in rules)
        self._namespace_keys = _keys(rule.match.namespace_selector for rule in rules)
        self._images = any(rule.match.images is not None for rule in rules)

    def subject(
        self, pod: Mapping[str, Any], namespace: str, namespace_labels: Mapping[str, str] | None
    ) -> RuleSubject:
        """Return what the rules see of a pod."""
        labels: Labels | None = None
        if namespace_labels is not None:
            labels = _of({NAME_LABEL: namespace, **namespace_labels}, self._namespace_keys)
        images: tuple[str, ...] = ()
        if self._images:
            found = (container.get("image") for container in running_containers(mapping(pod, "spec")))
            images = tuple(image for image in found if isinstance(image, str))
        return RuleSubject(namespace, labels, _of(mapping(mapping(pod, "metadata"), "labels"), self._pod_keys), images)


def _of(labels: Mapping[str, Any], keys: tuple[str, ...]) -> Labels:
    return {key: labels[key] for key in keys if isinstance(labels.get(key), str)}


def _keys(selectors: Iterable[Selector | None]) -> tuple[str, ...]:
    return tuple(dict.fromkeys(r.key for selector in selectors if selector for r in selector.requirements))
