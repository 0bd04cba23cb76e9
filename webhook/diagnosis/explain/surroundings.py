"""Build the situation of a pod from the installation, the policy and the namespace."""

from __future__ import annotations

from dataclasses import dataclass, replace

from webhook.annotations.situation import EngineSettings, Situation
from webhook.inject import Pod
from webhook.objects.namespaces import Namespace
from webhook.policy.policy import Policy


@dataclass(frozen=True, slots=True)
class Surroundings:
    """The installation, and its policy, if there is one.

    blind: whether the webhook does not read namespaces (`--namespaces=none`).
    keyless_rings: "name.namespace" of each ring that runs without a key.
    """

    settings: EngineSettings
    policy: Policy | None = None
    blind: bool = False
    keyless_rings: frozenset[str] = frozenset()

    def known(
        self, name: str, namespace: Namespace | None, pod: Pod, claims: frozenset[str] = frozenset()
    ) -> Situation:
        """Return the situation with all that is known here. namespace: None if unknown."""
        situation = Situation(
            namespace=name,
            namespace_labels=namespace.labels if namespace else None,
            settings=self.settings,
            keyless_rings=self.keyless_rings,
        )
        if self.policy is not None:
            situation = self.policy.about(situation, pod)
        rules = situation.rules
        for layer in namespace.layers if namespace else ():
            rules = rules.with_defaults(layer)
        return replace(situation, rules=rules, claim_templates=claims)

    def seen(self, name: str, namespace: Namespace | None, pod: Pod, claims: frozenset[str] = frozenset()) -> Situation:
        """Return the situation as the webhook sees it."""
        return self.known(name, None if self.blind else namespace, pod, claims)


UNKNOWN = Surroundings(EngineSettings(shared_rings=None))
"""The settings that are assumed for an unknown installation."""
