"""Warn about fields of the pod that affect the Supervisor in unexpected ways."""

from collections.abc import Mapping
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.inject.annotations.problems import ProblemCollector


def check_pod(spec: Mapping[str, Any], discovery: str, collector: ProblemCollector, *, is_sidecar: bool) -> None:
    """Warn about fields that belong to the user and are never changed."""
    if spec.get("hostNetwork"):
        collector.warn(PodWarning.HOST_NETWORK)
    if discovery == "dns" and uses_node_dns(spec):
        collector.warn(PodWarning.CLUSTER_DNS_MISSING)
    if spec.get("restartPolicy") in ("OnFailure", "Never") and not is_sidecar:  # The kubelet stops a sidecar.
        collector.warn(PodWarning.CONTAINER_NEVER_EXITS, policy=spec["restartPolicy"])
    if spec.get("shareProcessNamespace") or spec.get("hostPID"):
        collector.warn(PodWarning.SHARED_PROCESS_NAMESPACE)


def uses_node_dns(spec: Mapping[str, Any]) -> bool:
    """Return whether names are resolved as on the node. With hostNetwork, ClusterFirst means that, too."""
    policy = spec.get("dnsPolicy") or "ClusterFirst"
    return policy == "Default" or (policy == "ClusterFirst" and bool(spec.get("hostNetwork")))
