"""Find what a policy would newly refuse if all of its rules were enforced."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from webhook.admission.policy.follow import check_follow
from webhook.admission.policy.policy import Policy
from webhook.controller.detection.slipped_through import requests_injection
from webhook.diagnosis.explain.entries import WebhookEntry
from webhook.diagnosis.explain.explanation import (
    Subject,
    explain,
)
from webhook.diagnosis.explain.installation_context import InstallationContext
from webhook.diagnosis.explain.matching import Match
from webhook.inject.annotations.problems import Problem
from webhook.inject.decide import has_habitat_annotations
from webhook.inject.namespaces import Namespace


class PolicyPreview:
    """Compares what the installed policy refuses with what an enforced `candidate` would refuse."""

    def __init__(
        self,
        candidate: Policy,
        entries: Sequence[WebhookEntry],
        installation: InstallationContext,
        namespaces: Mapping[str, Namespace],
    ) -> None:
        self._entries, self._namespaces = entries, namespaces
        self._today, self._enforced = installation, replace(installation, policy=candidate.with_rules_enforced())

    def new_problems(self, subject: Subject) -> list[Problem]:
        """Return the problems that a workload or a pod would get, and does not have today."""
        namespace = self._namespaces.get(subject.namespace)
        problems = list(_find_problems(subject, self._entries, self._enforced, namespace))
        known = set(_find_problems(subject, self._entries, self._today, namespace)) if problems else set()
        return [problem for problem in problems if problem not in known]


def _find_problems(
    subject: Subject, entries: Sequence[WebhookEntry], installation: InstallationContext, namespace: Namespace | None
) -> Iterator[Problem]:
    """Yield the reasons why the webhook would refuse a workload or a pod."""
    context = installation.webhook_context(subject.namespace, namespace, subject.template)
    if not requests_injection(subject.template, context):
        return
    explanation = explain(subject, entries, installation, namespace)
    is_sent = any(verdict.match is not Match.NOT_SENT for verdict in explanation.verdicts)
    # The API server sends pods that a rule opts in only after the Helm value policy.optIn is set for that rule.
    if is_sent or not has_habitat_annotations(subject.template):
        yield from explanation.outcome.problems
        yield from check_follow(subject.object, context).problems
