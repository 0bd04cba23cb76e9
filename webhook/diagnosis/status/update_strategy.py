"""Read how a StatefulSet or a DaemonSet replaces its pods. The pods do not show that."""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any, NamedTuple

from webhook.common.names.keys import PREFIX
from webhook.common.objects.owners import Workload
from webhook.common.objects.raw import annotations_of, mapping, string
from webhook.rings.core.pods import RingPod


def has_strategy(workload: Workload) -> bool:
    """Return whether a workload has the field `updateStrategy`."""
    return workload.is_restartable and workload.kind != "Deployment"


class UpdateStrategy(NamedTuple):
    """Whether a changed template replaces all pods, and else the sources that the template names."""

    replaces_pods: bool
    config_map: str = ""
    config_secret: str = ""
    files_secret: str = ""

    @classmethod
    def read(cls, workload: Mapping[str, Any]) -> UpdateStrategy:
        spec = mapping(workload, "spec")
        strategy, annotations = mapping(spec, "updateStrategy"), annotations_of(mapping(spec, "template"))
        if strategy.get("type") != "OnDelete":
            return cls(not mapping(strategy, "rollingUpdate").get("partition"))
        names = (string(annotations, PREFIX + name).strip() for name in ("config-map", "config-secret", "files-secret"))
        return cls(False, *names)

    def successor(self, pod: RingPod) -> RingPod:
        """Return a pod with the sources of its replacement. One that the template lacks may come from a policy."""
        config = replace(pod.config, files=self.files_secret or pod.config.files)
        if self.config_map or self.config_secret:
            config = replace(config, map=self.config_map, secret=self.config_secret)
        return replace(pod, config=config)


Strategies = Mapping[Workload, UpdateStrategy]
"""The strategies that could be read."""


def successors(pods: Iterable[RingPod], strategies: Strategies) -> list[RingPod]:
    """Return the pods with the sources that their replacements would use."""
    return [strategies[pod.workload].successor(pod) if pod.workload in strategies else pod for pod in pods]
