"""Decide whether a service without a login gets the NetworkPolicy that admits only its own namespace.

NetworkPolicies add up (https://kubernetes.io/docs/concepts/services-networking/network-policies/). So ours protects
pods that no other policy selects, and could only admit more clients to any other pods.
"""

from collections.abc import Iterator

from webhook.common.findings.links import DOCS_URL
from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import mapping, sequence, string
from webhook.common.objects.selectors import parse_selector
from webhook.common.text import join_names
from webhook.packages.generator.existing import Existing
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.images.habitat.description import Description


def admits_only_namespace(description: Description, workload: WorkloadOptions, existing: Existing) -> bool:
    """Never add the policy to a running workload, whose clients may be elsewhere. The first rendering asks for it."""
    if not workload.plan.lacks_login or limiting_policies(description, workload, existing):
        return False
    return not existing.workload or bool(existing.objects.get(("NetworkPolicy", workload.network_policy_name), True))


def limiting_policies(description: Description, workload: WorkloadOptions, existing: Existing) -> list[str]:
    """Return the names of the user's policies that are certain to limit the clients of a new workload."""
    labels = {"app": workload.name, PREFIX + "service": description.package.name}  # The others depend on defaults.
    return [
        name
        for policy in existing.network_policies
        if (name := string(mapping(policy, "metadata"), "name")) != workload.network_policy_name
        and "Ingress" in sequence(spec := mapping(policy, "spec"), "policyTypes")
        and all(
            each.key in labels and each.matches(labels)
            for each in parse_selector(mapping(spec, "podSelector")).requirements
        )
    ]


def network_policy_notes(description: Description, workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    """Say why the manifest has no policy, and what the user's policies must admit."""
    if names := limiting_policies(description, workload, existing):
        kind = "NetworkPolicy" if len(names) == 1 else "NetworkPolicies"
        yield (
            f"the manifest adds no rule to the {kind} {join_names(names)}: admit the clients and the members of "
            f"{workload.name} yourself ({DOCS_URL}/clustered-services.md#networkpolicies)"
        )
