"""Find out which rings a namespace uses, from the Services of rings among the manifests."""

from collections import defaultdict
from collections.abc import Iterable

from webhook.common.names.rings import Ring
from webhook.common.objects import implicit_rings
from webhook.diagnosis.explain.installation_context import InstallationContext
from webhook.inject.workloads import KubeObject


def with_rings_of_manifests(
    installation: InstallationContext, manifests: Iterable[KubeObject], default_namespace: str
) -> InstallationContext:
    """Return the context with an entry for each namespace of which the manifests have a ring's Service."""
    services = defaultdict(list)
    for item in manifests:
        if (item.api_version, item.kind) == ("v1", "Service") and Ring.of_service("", item.name):
            services[item.namespace or default_namespace].append(item.value)
    for namespace, found in services.items():
        installation = installation.with_rings(namespace, implicit_rings.names_in(found))
    return installation
