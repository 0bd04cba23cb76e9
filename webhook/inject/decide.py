"""Decide whether to inject a pod, as far as this follows from its metadata and its context.

| first condition that holds | reason |
|---|---|
| not a Pod | NotAPod |
| an ephemeral container is added | EphemeralUpdate |
| any other change to an existing pod | NotCreated |
| kube-system, kube-node-lease or the webhook's own namespace | NamespaceExcluded |
| a static pod's mirror | MirrorPod |
| a Windows pod | WindowsPod |
| annotation habitat.sh/inject: "false" | OptedOut |
| namespace labeled habitat.sh/injection=disabled | NamespaceDisabled |
| a policy rule has `inject: never` | PolicyNever |
| namespace not labeled, and no habitat.sh/inject: "true" | NamespaceNotEnabled |
| no habitat.sh/service, /package or inject: "true", and no policy rule that opts the pod in | NotAnnotated |
| a copy of an injected pod without its labels | DebugCopy |
| the container's own command starts a Supervisor, and violates no rule | HandWrittenSupervisor |
| only a policy rule opts the pod in, and it cannot run under a Supervisor | Unsuitable |
| invalid settings | Invalid |
| settings that a policy rule does not allow | PolicyDenied |
| already injected and up to date | AlreadyCurrent |
| otherwise | Injected |

The last seven need the containers, so `engine.py` decides them.
"""

from collections.abc import Mapping
from typing import Any

from webhook.common.names.keys import PREFIX, set_by_user
from webhook.common.objects.raw import annotations_of, mapping, sequence
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.reasons import Reason

INJECTION_LABEL = "habitat.sh/injection"
EXCLUDED_NAMESPACES = frozenset({"kube-system", "kube-node-lease"})
_MIRROR_ANNOTATION = "kubernetes.io/config.mirror"
_OS_LABELS = ("kubernetes.io/os", "beta.kubernetes.io/os")
_WINDOWS_BUILD_LABEL = "node.kubernetes.io/windows-build"


def decide(pod: Any, context: InjectionContext) -> Reason | None:
    """Return the reason not to inject a pod, or None. Follows the table above, row by row."""
    if not isinstance(pod, dict) or pod.get("kind", "Pod") != "Pod" or pod.get("apiVersion", "v1") != "v1":
        return Reason.NOT_A_POD
    if context.subresource == "ephemeralcontainers":
        return Reason.EPHEMERAL_UPDATE
    if context.operation != "CREATE" or context.subresource:
        return Reason.NOT_CREATED
    if context.namespace in EXCLUDED_NAMESPACES or context.namespace == context.settings.own_namespace:
        return Reason.NAMESPACE_EXCLUDED
    annotations = annotations_of(pod)
    if _MIRROR_ANNOTATION in annotations:
        return Reason.MIRROR_POD
    if _needs_windows(mapping(pod, "spec")):
        return Reason.WINDOWS_POD
    opt_in = annotations.get(PREFIX + "inject") or None  # an empty value counts as none
    if opt_in == "false":
        return Reason.OPTED_OUT
    return _check_opt_in(annotations, opt_in, context)


def _check_opt_in(annotations: Mapping[str, Any], opt_in: Any, context: InjectionContext) -> Reason | None:
    """Return the reason why neither the namespace, the policy nor the pod requests injection, or None."""
    labels = context.namespace_labels
    if labels is not None and labels.get(INJECTION_LABEL) == "disabled":
        return Reason.NAMESPACE_DISABLED
    if context.rules.never:
        return Reason.POLICY_NEVER
    if opt_in == "true":
        return None
    if labels is not None and labels.get(INJECTION_LABEL) != "enabled":
        return Reason.NAMESPACE_NOT_ENABLED
    annotated = opt_in is not None or PREFIX + "service" in annotations or PREFIX + "package" in annotations
    return None if annotated or context.rules.opt_in else Reason.NOT_ANNOTATED


def has_habitat_annotations(pod: Mapping[str, Any]) -> bool:
    """Return whether the pod has any habitat.sh/ annotation, so that its author expects problems to be reported."""
    return bool(set_by_user(annotations_of(pod)))


def _needs_windows(spec: Mapping[str, Any]) -> bool:
    """Return whether any field of a pod requires a Windows node."""
    if "os" in spec and (name := mapping(spec, "os").get("name")):
        return bool(name == "windows")
    for owner in (spec, *sequence(spec, "containers"), *sequence(spec, "initContainers")):
        security = owner.get("securityContext") if isinstance(owner, dict) else None
        if security and isinstance(security, dict) and mapping(security, "windowsOptions"):
            return True
    return ("nodeSelector" in spec and _selector_needs_windows(mapping(spec, "nodeSelector"))) or (
        "affinity" in spec and _affinity_needs_windows(mapping(spec, "affinity"))
    )


def _selector_needs_windows(selector: Mapping[str, Any]) -> bool:
    return _WINDOWS_BUILD_LABEL in selector or "windows" in map(selector.get, _OS_LABELS)


def _affinity_needs_windows(affinity: Mapping[str, Any]) -> bool:
    required = mapping(mapping(affinity, "nodeAffinity"), "requiredDuringSchedulingIgnoredDuringExecution")
    terms = sequence(required, "nodeSelectorTerms")
    return bool(terms) and all(map(_selects_windows, terms))  # A node must match one of the terms.


def _selects_windows(term: Any) -> bool:
    for expression in sequence(term, "matchExpressions") if isinstance(term, dict) else ():
        if not isinstance(expression, dict):
            continue
        key, operator, values = (expression.get(name) for name in ("key", "operator", "values"))
        if key == _WINDOWS_BUILD_LABEL and operator in ("In", "Exists"):
            return True
        if key in _OS_LABELS and (operator, values) in (("In", ["windows"]), ("NotIn", ["linux"])):
            return True
    return False
