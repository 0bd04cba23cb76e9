"""Let the pods of a StatefulSet resolve each other's host names, for `habitat.sh/resolve-members`.

Templates name a member by `sys.hostname`, such as etcd-0, but DNS knows it only in SUBDOMAIN.NAMESPACE.svc.DOMAIN
(kubernetes.io, "DNS for Services and Pods"). A manifest cannot have that search domain and still move to another
namespace or cluster, so the webhook adds it.
"""

from collections.abc import Mapping
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.objects.raw import mapping, sequence, string
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.shape import ListOf, ObjectOf, type_problems
from webhook.inject.patch import Patch
from webhook.inject.pod_fields import uses_node_dns

# The API server refuses a pod with more (kubernetes/kubernetes, pkg/apis/core/validation, `validatePodDNSConfig`).
_MAX_SEARCHES, _MAX_SEARCH_CHARACTERS = 32, 2048
_SHAPE = ObjectOf({"dnsConfig": ObjectOf({"searches": ListOf(str)})})


def searches_of(pod_spec: Mapping[str, Any]) -> list[Any]:
    """Return the search domains that a pod adds to those of its DNS policy."""
    return sequence(mapping(pod_spec, "dnsConfig"), "searches")


def write(patch: Patch, pod_spec: Mapping[str, Any], context: InjectionContext, collector: ProblemCollector) -> None:
    """Add the pod's own domain to its search domains, or warn that this cannot work."""
    if problems := type_problems(pod_spec, "spec", _SHAPE):  # Only a file can have another type there.
        collector.problems += problems
        return
    domain = f"{string(pod_spec, 'subdomain')}.{context.namespace}.svc.{context.settings.cluster_domain}"
    if domain in searches_of(pod_spec):
        return
    if obstacle := _obstacle(pod_spec, [*searches_of(pod_spec), domain]):
        collector.advise(PodWarning.CANNOT_RESOLVE_MEMBERS, obstacle=obstacle)
        return
    if pod_spec.get("dnsConfig") is None:
        patch.set_field(pod_spec, "/spec", "dnsConfig", {})
    patch.append(mapping(pod_spec, "dnsConfig"), "/spec/dnsConfig", "searches", [domain])


def _obstacle(pod_spec: Mapping[str, Any], searches: list[str]) -> str:
    if not string(pod_spec, "subdomain"):
        return "the pods have no subdomain; use a StatefulSet with a serviceName"
    if pod_spec.get("hostNetwork"):
        return "the pods have the host names of their nodes; remove hostNetwork"
    if uses_node_dns(pod_spec):
        return "the pods do not use the cluster's DNS; remove dnsPolicy"
    if len(searches) > _MAX_SEARCHES or len(" ".join(searches)) > _MAX_SEARCH_CHARACTERS:
        return "dnsConfig.searches has no room for another domain; remove one"
    return ""
