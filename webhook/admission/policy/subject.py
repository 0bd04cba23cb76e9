"""The part of a pod and its namespace that the rules of a policy can match."""

import sys
from collections.abc import Hashable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.admission.policy.document import Rule
from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import annotations_of, mapping, running_containers
from webhook.common.objects.selectors import Selector
from webhook.inject import record

NAME_LABEL = "kubernetes.io/metadata.name"
"""The label that the API server sets on every namespace. It is known even if the other labels are not."""

Labels = Mapping[str, str]


@dataclass(frozen=True, slots=True)
class RuleSubject:
    """The properties of a pod that rules can match. `namespace_labels` is None if they are unknown."""

    namespace: str
    namespace_labels: Labels | None
    pod_labels: Labels
    images: tuple[str, ...]

    @property
    def key(self) -> Hashable:
        """A cache key that is equal for pods that no rule can distinguish."""
        labels = None if self.namespace_labels is None else tuple(self.namespace_labels.items())
        return self.namespace, labels, tuple(self.pod_labels.items()), self.images

    def matches(self, rule: Rule) -> bool | None:
        """Return whether a rule matches, or None if that depends on namespace labels that are unknown."""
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
        by_name = Selector(tuple(requirement for requirement in selector.requirements if requirement.key == NAME_LABEL))
        if not by_name.matches({NAME_LABEL: self.namespace}):
            return False
        return None if len(by_name.requirements) < len(selector.requirements) else True

    def describe_mismatch(self, rule: Rule) -> str:
        """Return why a rule does not match, or "" if it does."""
        is_match, match = self.matches(rule), rule.match
        if is_match is None:
            return "the namespace's labels are not known here"
        if is_match:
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
        """The memory of its strings, in bytes."""
        labels = (self.pod_labels, self.namespace_labels or {})
        texts = (
            self.namespace,
            *self.images,
            *(text for label_set in labels for label in label_set.items() for text in label),
        )
        return sum(map(sys.getsizeof, texts))


class Criteria:
    """The labels that any rule selects by, and whether any rule matches images."""

    def __init__(self, rules: tuple[Rule, ...]) -> None:
        self._pod_keys = _selector_keys(rule.match.pod_selector for rule in rules)
        self._namespace_keys = _selector_keys(rule.match.namespace_selector for rule in rules)
        self._images = any(rule.match.images is not None for rule in rules)

    def subject(
        self, pod: Mapping[str, Any], namespace: str, namespace_labels: Mapping[str, str] | None
    ) -> RuleSubject:
        """Return the properties of a pod that at least one rule looks at."""
        labels: Labels | None = None
        if namespace_labels is not None:
            labels = _select_labels({NAME_LABEL: namespace, **namespace_labels}, self._namespace_keys)
        images: tuple[str, ...] = ()
        if self._images:
            all_images = (container.get("image") for container in running_containers(mapping(pod, "spec")))
            images = tuple(image for image in all_images if isinstance(image, str))
        pod_labels = _select_labels(mapping(mapping(pod, "metadata"), "labels"), self._pod_keys)
        return RuleSubject(namespace, labels, _without_injected(pod_labels, pod), images)


def _without_injected(labels: Labels, pod: Mapping[str, Any]) -> Labels:
    """Remove the labels that the webhook has added, so that the same rules match when it is called again."""
    ours = [key for key in labels if key.startswith(PREFIX)]
    injection = record.read(annotations_of(pod)) if ours else None
    injected = set(ours).intersection(injection.added.get("labels", ())) if injection else ()
    return {key: value for key, value in labels.items() if key not in injected} if injected else labels


def _select_labels(labels: Mapping[str, Any], keys: tuple[str, ...]) -> Labels:
    return {key: labels[key] for key in keys if isinstance(labels.get(key), str)}


def _selector_keys(selectors: Iterable[Selector | None]) -> tuple[str, ...]:
    return tuple(
        dict.fromkeys(requirement.key for selector in selectors if selector for requirement in selector.requirements)
    )
