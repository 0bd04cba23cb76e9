"""Build the controllers, and run them until SIGTERM or SIGINT."""

import os
import socket
import uuid

from webhook import __version__
from webhook.common.kube.client import Client
from webhook.common.kube.pages import SMALL_PAGE_BYTES
from webhook.common.runtime.build import commit
from webhook.common.runtime.health import health_server
from webhook.common.runtime.log import Log
from webhook.common.runtime.process import raise_file_limit
from webhook.common.runtime.signals import delay_stop, handle_signals
from webhook.controller.certificates.controller import CertificateController
from webhook.controller.core.writes import WORKERS
from webhook.controller.features import Rings
from webhook.controller.manager import ControllerContext, Manager, Runnable
from webhook.controller.metrics import ControllerMetrics
from webhook.controller.settings import ControllerSettings
from webhook.controller.uninjected import UninjectedPodChecker

_HANDOVER_SECONDS = 10.0
"""After SIGTERM, the controller keeps its Lease for up to this long while a leader changes. A drain can evict both. The
next controller would begin the handover again, and the leader's pod would end in the middle of it."""


def run(settings: ControllerSettings) -> None:
    """Run the controller until a signal stops it and the Lease is released.

    Raises ConfigError, and SettingError if a port is in use.
    """
    raise_file_limit()
    log = Log(settings.log_level)
    startup_log = Log("info")  # Ignores --log-level, because with port 0 only this log reveals the port.
    stop = handle_signals(log, startup_log)
    kubeconfig = settings.kubeconfig if str(settings.kubeconfig) != "." else None
    client = Client.connect(
        kubeconfig,
        user_agent=f"habitat-webhook-controller/{__version__}",
        connections=settings.workers * WORKERS + 8,
        page_bytes=SMALL_PAGE_BYTES,
    )
    identity = f"{socket.gethostname()}_{uuid.uuid4()}"
    metrics = ControllerMetrics()
    client.on_call = metrics.called
    client.default_metadata = settings.object_metadata()
    manager = Manager(client, settings, identity=identity, set_leader_metric=metrics.leader.set, log=log)
    context = ControllerContext(
        client, settings, manager.namespace, manager.leading, identity, metrics.exposition, log, manager.lease_is_vacant
    )
    rings = Rings(context, metrics)
    runnables: list[Runnable] = [rings.core]
    if settings.certificates == "managed":
        runnables.append(CertificateController(context))
    if settings.injection_check:
        runnables.append(UninjectedPodChecker(context))
    if settings.follow:
        # Imported only here, so that the feature uses no memory when it is disabled.
        from webhook.controller.follow.controller import FollowController

        runnables.append(FollowController(context, rings.healing.crash_looping, rings.healing.not_listening))
    health = health_server(
        settings.metrics_listen,
        live=manager.liveness_error,
        ready=manager.readiness_error,
        metrics=metrics.exposition.text,
    )
    health.start()
    startup_log(
        "info",
        "controlling",
        metrics_listen=health.address,
        pid=os.getpid(),
        identity=identity,
        server=client.url,
        version=__version__,
        commit=commit(),
    )
    try:
        manager.run(runnables, delay_stop(stop, rings.leaders.is_changing_a_leader, _HANDOVER_SECONDS))
    finally:
        health.stop()
        client.close()
