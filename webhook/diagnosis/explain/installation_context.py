"""Build the `InjectionContext` of a pod outside the webhook, from an installation's settings and policy."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from webhook.admission.policy.policy import Policy
from webhook.inject.annotations.context import ONLY_DEFAULT_RING, EngineSettings, InjectionContext
from webhook.inject.namespaces import Namespace
from webhook.inject.patch import Pod


@dataclass(frozen=True, slots=True)
class InstallationContext:
    """The inputs of an injection that are the same for all pods of an installation."""

    settings: EngineSettings
    policy: Policy | None = None
    ignores_namespaces: bool = False
    """Whether the webhook runs with `--namespaces=none`, and so sees neither labels nor defaults of namespaces."""

    keyless_rings: frozenset[str] = frozenset()
    """The rings that run without a key, each as "name.namespace"."""

    implicit_rings: Mapping[str, frozenset[str] | None] = field(default_factory=dict)
    """The value of `InjectionContext.implicit_rings` for each namespace that has any."""

    def with_rings(self, namespace: str, names: frozenset[str] | None) -> InstallationContext:
        """Return the context with more implicit rings in a namespace. None means that they are unknown."""
        known = None if names is None else names | (self.implicit_rings.get(namespace) or frozenset())
        return replace(self, implicit_rings={**self.implicit_rings, namespace: known})

    def injection_context(
        self, name: str, namespace: Namespace | None, pod: Pod, claims: frozenset[str] = frozenset()
    ) -> InjectionContext:
        """Return the context of a pod in the namespace `name`, using everything that is known about it.

        `namespace` is None if it could not be read. `claims` names the workload's volumeClaimTemplates.
        """
        context = InjectionContext(
            namespace=name,
            namespace_labels=namespace.labels if namespace else None,
            settings=self.settings,
            keyless_rings=self.keyless_rings,
            implicit_rings=ONLY_DEFAULT_RING if self.ignores_namespaces else self.implicit_rings.get(name, frozenset()),
            mesh_settings=namespace.mesh_settings if namespace else {},
        )
        if self.policy is not None:
            context = self.policy.apply_to(context, pod)
        rules = context.rules
        for layer in namespace.layers if namespace else ():
            rules = rules.with_defaults(layer)
        return replace(context, rules=rules, claim_templates=claims)

    def webhook_context(
        self, name: str, namespace: Namespace | None, pod: Pod, claims: frozenset[str] = frozenset()
    ) -> InjectionContext:
        """Return the context of a pod as the webhook would build it, which may be without the namespace."""
        return self.injection_context(name, None if self.ignores_namespaces else namespace, pod, claims)


DEFAULT_INSTALLATION = InstallationContext(EngineSettings(shared_rings=None))
"""The defaults that are assumed when the installation cannot be read."""
