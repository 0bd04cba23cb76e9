"""Read from the labels of nodes in which zones they are, and which of them Karpenter may remove."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

from webhook.common.objects.raw import mapping

_ZONE = "topology.kubernetes.io/zone"
_CONTROL_PLANE = "node-role.kubernetes.io/control-plane"
_NODE_POOL = "karpenter.sh/nodepool"
"""Karpenter sets this label on each of its nodes (kubernetes-sigs/karpenter, pkg/apis/v1/labels.go)."""


@dataclass(frozen=True, slots=True)
class NodeLabels:
    """What the labels say. The defaults describe nodes that could not be listed."""

    zones: Mapping[str, str] = field(default_factory=dict)
    """The zone of each node that has one, except for those of the control plane."""
    of_karpenter: frozenset[str] = frozenset()

    @classmethod
    def read(cls, nodes: Iterable[Mapping[str, Any]]) -> NodeLabels:
        zones, of_karpenter = {}, set()
        for node in nodes:
            name, labels = node["metadata"]["name"], mapping(node["metadata"], "labels")
            if labels.get(_ZONE) and _CONTROL_PLANE not in labels:
                zones[name] = labels[_ZONE]
            if _NODE_POOL in labels:
                of_karpenter.add(name)
        return cls(zones, frozenset(of_karpenter))
