"""Warn about a workload that needs more than this installation is configured to provide."""

from collections.abc import Iterator, Mapping
from typing import Any

from webhook.admission.warnings import Detector, ReviewedWorkload
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.names.rings import Ring
from webhook.inject.annotations.binds import service_binds


def _check_features(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    spec, settings = reviewed.outcome.spec, reviewed.context.settings
    if spec is None:
        return
    if not settings.talks_to_supervisors:
        if reviewed.has_leader_topology:
            yield {"effect": "topology leader: no pod gets the leader label", "value": "rings.gossip=none"}
        if any(service_binds(spec.options.bind)):
            yield {"effect": "a pod that binds to a Service never starts", "value": "rings.gossip=none"}
    if spec.options.config_map and not settings.watches_config_maps:
        yield {"effect": "a changed ConfigMap is neither checked nor announced", "value": "rings.watchConfigMaps=false"}


def _check_namespaces(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    spec, context = reviewed.outcome.spec, reviewed.context
    if spec is None or not (watched := context.settings.watch_namespaces):
        return
    ring = Ring.from_label(spec.options.ring, context.namespace)
    if spec.in_ring and ring.namespace not in watched | {context.namespace}:
        yield {"what": f"the ring {ring}"}
    for bind in service_binds(spec.options.bind):
        if bind.namespace and bind.namespace not in watched | {context.namespace}:
            yield {"what": f"the Service {bind.service}.{bind.namespace}"}


INSTALLATION_CHECKS: Mapping[ApplyWarning, Detector] = {
    ApplyWarning.FEATURE_OFF: _check_features,
    ApplyWarning.NOT_WATCHED: _check_namespaces,
}
