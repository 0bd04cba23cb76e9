"""Tell the version of a service group that serves from its preview, during a blue/green release.

Only Services say which is which, and a preview usually has one, too. So the Service that serves is found by its name.
Without one, the version that a consumer already uses counts as the one that serves.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import takewhile

from webhook.common.objects.owners import Workload
from webhook.rings.binds.bound_services import FindService
from webhook.rings.core.pods import RingPod

_SUFFIXES = ("-active", "-stable", "")
"""The examples of Argo Rollouts have these suffixes for `activeService` and `stableService`."""


def versions(pods: Iterable[RingPod]) -> set[Workload]:
    """Return the versions that run side by side. The rolling update of one workload has only one, except with Argo."""
    return {pod.version for pod in pods if not pod.terminating_or_finished and pod.owner.kind != "Pod"}


def selected_by_service(ready: Sequence[RingPod], workloads: Collection[Workload], find: FindService) -> set[str]:
    """Return the uids of those Ready pods of a group that its Service selects. There are none without a Service."""
    for name in _service_names(ready[0].service_group, workloads) if ready else ():
        services = ((pod, find(pod.namespace, name)) for pod in ready)
        if uids := {pod.uid for pod, service in services if service and service.selects(pod.namespace, pod.selectable)}:
            return uids
    return set()


def _service_names(service_group: str, workloads: Collection[Workload]) -> Iterator[str]:
    """Yield the names of a group's Service: what web-blue and web-green have in common, and its package's name."""
    columns = zip(*(workload.name.split("-") for workload in workloads), strict=False)
    common = "-".join(words[0] for words in takewhile(lambda words: len(set(words)) == 1, columns))
    return (name + suffix for name in (common, service_group.partition(".")[0]) for suffix in _SUFFIXES)
