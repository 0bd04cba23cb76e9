"""Detect SlippedThrough: a live pod requests injection, but was created without it.

The controller sees every pod of the cluster, so `suspect` and `find_uninjected` rule out pods by cheap checks. `doctor`
can afford a whole injection, whose outcome also tells these pods from those that the webhook would refuse today.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.admission.policy.policy import Policy
from webhook.common.names.keys import INJECTED, PREFIX
from webhook.common.objects.raw import mapping, sequence
from webhook.inject.annotations.context import EngineSettings, InjectionContext, Rules
from webhook.inject.decide import INJECTION_LABEL, decide
from webhook.inject.outcome import Outcome
from webhook.inject.reasons import Reason
from webhook.inject.signs import runs_supervisor
from webhook.rings.core.pod_parser import pod_owner
from webhook.rings.core.pods import Owner

_FINISHED_PHASES = ("Succeeded", "Failed")


@dataclass(frozen=True, slots=True)
class WebhookScope:
    """Describes which pods the webhook is responsible for."""

    own_namespace: str = ""
    excluded: frozenset[str] = frozenset()
    """Additional namespaces whose pods the API server never sends to the webhook."""

    policy: Policy | None = None


@dataclass(frozen=True, slots=True)
class Suspect:
    """A pod whose annotations request injection, and that has no record of one."""

    namespace: str
    opts_in: bool
    """Whether it needs no label on its namespace."""

    def is_in_scope(self, namespace_labels: Mapping[str, Mapping[str, str]], scope: WebhookScope) -> bool:
        """Return whether the API server may send such a pod to the webhook."""
        is_enabled = namespace_labels.get(self.namespace, {}).get(INJECTION_LABEL) == "enabled"
        return (self.opts_in or is_enabled) and self.namespace not in scope.excluded


def suspect(pod: Mapping[str, Any]) -> Suspect | None:
    """Return what is kept of a pod's metadata, or None if the pod cannot have slipped through."""
    metadata = mapping(pod, "metadata")
    annotations, context = mapping(metadata, "annotations"), InjectionContext(str(metadata.get("namespace")))
    if INJECTED in annotations or not is_live(pod) or not requests_injection({"metadata": metadata}, context):
        return None
    return Suspect(context.namespace, annotations.get(PREFIX + "inject") == "true")


def is_live(pod: Mapping[str, Any]) -> bool:
    """Return whether a pod is neither terminating nor finished."""
    is_finished = mapping(pod, "status").get("phase") in _FINISHED_PHASES
    return not is_finished and not mapping(pod, "metadata").get("deletionTimestamp")


def requests_injection(pod: Mapping[str, Any], context: InjectionContext) -> bool:
    """Return whether the webhook would consider a pod. This is much cheaper than an injection, and settles most."""
    return decide(pod, context) is None


def has_slipped_through(outcome: Outcome) -> bool:
    """Return whether a live pod that is not injected has slipped through, from the outcome of injecting it now."""
    return outcome.reason is Reason.INJECTED and not outcome.problems


def find_uninjected(
    pods: Iterable[Mapping[str, Any]], namespace_labels: Mapping[str, Mapping[str, str]], scope: WebhookScope
) -> Iterator[tuple[str, Owner]]:
    """Yield the namespace and the owner of each live pod that should have been injected and was not.

    This reads only names, labels, annotation keys and container commands. It never parses the values of options: no
    webhook has limited their size, so parsing could take arbitrarily long.
    """
    settings = EngineSettings(own_namespace=scope.own_namespace)
    for pod in pods:
        metadata = mapping(pod, "metadata")
        if not is_live(pod) or INJECTED in mapping(metadata, "annotations"):
            continue
        namespace = str(metadata.get("namespace"))
        labels = namespace_labels.get(namespace)
        if labels is None or namespace in scope.excluded:  # The namespace may be newer than the list.
            continue
        context = InjectionContext(namespace=namespace, namespace_labels=labels, settings=settings)
        if requests_injection(pod, context) and not _is_exempt(pod, context, scope.policy):
            yield namespace, pod_owner(metadata)


def _is_exempt(pod: Mapping[str, Any], context: InjectionContext, policy: Policy | None) -> bool:
    """Return whether the webhook would not inject the pod although it is annotated."""
    rules = policy.rules(pod, context.namespace, context.namespace_labels) if policy else Rules()
    return rules.never or any(map(runs_supervisor, sequence(mapping(pod, "spec"), "containers")))
