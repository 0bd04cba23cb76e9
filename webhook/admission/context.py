"""Build the injection context of each review from the settings, the namespace and the policy."""

from collections.abc import Callable, Mapping
from concurrent.futures import Future
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from webhook.admission.request import ReviewRequest, WorkloadRequest
from webhook.inject.annotations.context import ONLY_DEFAULT_RING, EngineSettings, InjectionContext, Rules
from webhook.inject.budget import too_many_containers
from webhook.inject.decide import INJECTION_LABEL, decide
from webhook.inject.namespaces import Namespace
from webhook.inject.reasons import Reason

if TYPE_CHECKING:
    from webhook.admission.keyless import KeylessRings
    from webhook.admission.namespaces import NamespaceCache
    from webhook.admission.policy.loaded import LoadedPolicy

_STALE_LABEL_REASONS = (Reason.NAMESPACE_NOT_ENABLED, Reason.NAMESPACE_DISABLED)
"""The API server does not call the webhook for pods in such namespaces, so the cached labels must be stale."""

_NO_RULES = Rules()


class NoPolicyError(Exception):
    """A policy is configured but could not be read yet, so the webhook's failure policy must decide."""


@dataclass(frozen=True, slots=True)
class ContextBuilder:
    """Builds the injection context of a review."""

    settings: EngineSettings
    namespaces: NamespaceCache | None = None
    """None if `serve` does not use the API server."""
    policy: LoadedPolicy | None = None
    """None if no policy is configured."""
    keyless: KeylessRings | None = None
    """None if no controller lists the rings without a key."""

    implicit_rings: Callable[[str], frozenset[str] | None] = lambda _: frozenset()
    """This returns the implicit rings that the Services of a namespace show, or None until they are read."""

    def build(self, request: ReviewRequest, lookup: Future[Namespace | None] | None = None) -> InjectionContext:
        """Return the context of a review.

        Raises NamespacePending if the namespace must be looked up first. Call this again with its `lookup` when that is
        done. Raises NamespaceError if the lookup failed, and NoPolicyError.
        """
        if self.namespaces is None:
            return self._build(request, None)
        if lookup is not None:
            return self._build(request, lookup.result())
        context = self._build(request, self.namespaces.get(request.namespace))
        labels = context.namespace_labels
        if labels is None or labels.get(INJECTION_LABEL) == "enabled":
            return context
        if decide(request.pod, context) not in _STALE_LABEL_REASONS:
            return context
        return self._build(request, self.namespaces.get_fresh(request.namespace))

    def _build(self, request: ReviewRequest, namespace: Namespace | None) -> InjectionContext:
        labels = namespace.labels if namespace else None
        # Read it only once, because it may be replaced at any time.
        policy = self.policy.current if self.policy else None
        if self.policy and policy is None:
            raise NoPolicyError(self.policy.error)

        def rules_for(pod: Mapping[str, Any]) -> Rules:
            layered = _NO_RULES
            if policy and not too_many_containers(pod):  # The engine refuses such pods anyway.
                layered = policy.rules(pod, request.namespace, labels)
            for layer in namespace.layers if namespace else ():
                layered = layered.with_defaults(layer)
            return layered

        before = request.before.pod if isinstance(request, WorkloadRequest) and request.before else None
        return InjectionContext(
            namespace=request.namespace,
            operation=request.operation,
            subresource=request.subresource,
            claim_templates=request.claim_templates,
            namespace_labels=labels,
            settings=policy.settings(self.settings) if policy else self.settings,
            rules=rules_for(request.pod),
            rules_before=rules_for(before) if isinstance(before, dict) else None,
            keyless_rings=self.keyless.current if self.keyless else frozenset(),
            applied_groups=self.keyless.applied_groups if self.keyless else frozenset(),
            implicit_rings=self._implicit_rings(request),
            mesh_settings=namespace.mesh_settings if namespace else {},
        )

    def _implicit_rings(self, request: ReviewRequest) -> frozenset[str] | None:
        seen = self.implicit_rings(request.namespace)
        if seen is None:  # A pod has to wait. A workload is judged by the rule that refuses less.
            return ONLY_DEFAULT_RING if isinstance(request, WorkloadRequest) else None
        listed = self.keyless.implicit_rings.get(request.namespace) if self.keyless else None
        return seen | listed if listed else seen
