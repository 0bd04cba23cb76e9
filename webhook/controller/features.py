"""Put the ring controller together from the core and the features that are on. No other module decides that."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from webhook.common.findings.writes import RING_CONTROLLER
from webhook.common.kube.events import Recorder
from webhook.common.kube.informer import Informer
from webhook.common.kube.queue import WorkQueue
from webhook.common.names.rings import Ring
from webhook.controller.binds.feature import Binds
from webhook.controller.configuration.feature import Configuration
from webhook.controller.core.controller import RingController, new_queue
from webhook.controller.core.feature import Feature
from webhook.controller.healing.feature import Healing, HealingOff
from webhook.controller.leaders.feature import Leaders, LeadersOff
from webhook.controller.manager import ControllerContext
from webhook.controller.metrics import ControllerMetrics
from webhook.controller.reporting.feature import Reporting
from webhook.controller.rounds.client import HttpGossipClient
from webhook.controller.rounds.feature import Rounds
from webhook.controller.rounds.workers import RoundWorkers


@dataclass(frozen=True, slots=True)
class Runtime:
    """The constructors of the parts that wait for sockets and timers. A simulation replaces them."""

    informer: Callable[..., Informer[Any]] = Informer
    queue: Callable[[], WorkQueue[Ring]] = new_queue
    recorder: Callable[[ControllerContext, str], Recorder] = ControllerContext.recorder
    gossip_client: Callable[..., HttpGossipClient] = HttpGossipClient
    round_workers: Callable[..., RoundWorkers] = RoundWorkers


class Rings:
    """The `core`, which is the `Runnable`, and its features."""

    healing: Healing | HealingOff
    leaders: Leaders | LeadersOff

    def __init__(self, context: ControllerContext, metrics: ControllerMetrics, runtime: Runtime | None = None) -> None:
        settings, runtime = context.settings, runtime or Runtime()
        self.core = core = RingController(
            context.client,
            settings,
            namespace=context.namespace,
            has_lease=context.leading,
            metrics=metrics,
            events=runtime.recorder(context, RING_CONTROLLER),
            log=context.log,
            queue=runtime.queue(),
            new_informer=runtime.informer,
        )
        features: list[Feature] = []
        if uses_gossip := settings.gossip == "managed":
            self.rounds = Rounds(core, metrics, context, runtime.gossip_client, runtime.round_workers)
            self.healing = healing = Healing(core, self.rounds, metrics)
            self.leaders = leaders = Leaders(core, self.rounds, metrics)
            binds = Binds(core, self.rounds)
            features += [self.rounds, binds]
        else:
            self.healing, self.leaders = HealingOff(core), LeadersOff(core)
        self.reporting = Reporting(core, metrics.groups, self.healing.crash_looping)
        features += [self.healing, self.leaders, self.reporting]
        listeners = [self.reporting.on_round]
        watches = {"ConfigMap": not settings.ignore_config_maps, "Secret": settings.watch_secrets}
        if kinds := [kind for kind, is_watched in watches.items() if is_watched]:
            self.configuration = Configuration(core, settings, kinds)
            features.append(self.configuration)
            listeners.append(self.configuration.on_round)
        core.add_features(*features)
        if uses_gossip:
            self.rounds.connect(
                cluster=leaders.cluster,
                read_records=leaders.records.stored,
                neighbors=binds.neighbors,
                listeners=[healing.states.on_round, leaders.on_round, *listeners],
            )
