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
    """Return the names of the user's policies that are certain to decide on the clients of a new workload."""
    labels = {"app": workload.name, PREFIX + "service": description.package.name}  # The others depend on defaults.
    return [
        name
        for policy in existing.network_policies or ()
        if (name := string(mapping(policy, "metadata"), "name")) != workload.network_policy_name
        and "Ingress" in sequence(spec := mapping(policy, "spec"), "policyTypes")
        and all(
            each.key in labels and each.matches(labels)
            for each in parse_selector(mapping(spec, "podSelector")).requirements
        )
    ]


def network_policy_notes(description: Description, workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    """Say why the manifest has no policy, or that its policy may widen those of the user."""
    page = f"{DOCS_URL}/clustered-services.md#networkpolicies"
    if names := limiting_policies(description, workload, existing):
        kind = "NetworkPolicy" if len(names) == 1 else "NetworkPolicies"
        yield (
            f"{workload.name} has no login, and gets no policy of its own, because the {kind} {join_names(names)} "
            f"would add up with it: make sure that you admit its members, and only its own clients ({page})"
        )
    elif existing.network_policies is None:
        yield (
            f"you may not list NetworkPolicies: if one of them limits the clients of {workload.name}, remove "
            f"{workload.network_policy_name} from the manifest, because it admits the whole namespace ({page})"
        )
