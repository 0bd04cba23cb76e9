"""Report the namespaces that are needed, but are not in the installation's `watchNamespaces`."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.rings import Ring
from webhook.common.text import join_names, pluralize
from webhook.rings.core.pods import RingPod, full_name


def unwatched_findings(
    watched: Collection[str], pods: Iterable[RingPod], labeled: Iterable[str], shared: Iterable[str]
) -> Iterator[Finding]:
    """Yield one finding for each namespace that is needed, but not watched.

    `labeled` has the namespaces that are enabled for injection, and `shared` has the shared rings.
    """
    uses: dict[str, dict[str, None]] = defaultdict(dict)
    injected: dict[str, list[str]] = defaultdict(list)
    for namespace in labeled:
        uses[namespace]["it is labeled for injection"] = None
    for ring in sorted(Ring.from_label(entry.partition(":")[0], "") for entry in shared):
        uses[ring.namespace][f"it has the shared ring {ring}"] = None
    for pod in pods:
        if not pod.injected or pod.finished:
            continue
        injected[pod.namespace].append(full_name(pod))
        if pod.ring and pod.ring.namespace != pod.namespace:
            uses[pod.ring.namespace][f"it has the shared ring {pod.ring}"] = None
        for bind in pod.service_binds:
            if bind.namespace != pod.namespace:
                uses[bind.namespace][f"pods in {pod.namespace} bind to its Service {bind.service}"] = None
    for namespace in sorted((uses.keys() | injected.keys()) - set(watched)):
        names = injected[namespace]
        reasons = [*([f"it has {pluralize(len(names), 'injected pod')}"] if names else []), *uses[namespace]]
        message = f"namespace {namespace} is not in watchNamespaces, although {join_names(reasons)}"
        yield Finding(RingCode.NAMESPACE_NOT_WATCHED, message, tuple(names), subject=f"Namespace/{namespace}")
