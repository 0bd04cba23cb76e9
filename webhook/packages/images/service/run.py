"""Run the image builder until SIGTERM or SIGINT."""

import os
import sys
import threading

from webhook import __version__
from webhook.common.runtime.build import commit
from webhook.common.runtime.health import health_server
from webhook.common.runtime.log import Log
from webhook.common.runtime.signals import handle_signals
from webhook.packages.images.cache import remove_unfinished, user_cache
from webhook.packages.images.service.jobs import BuildQueue
from webhook.packages.images.service.metrics import ImageBuilderMetrics
from webhook.packages.images.service.server import create_server
from webhook.packages.images.service.settings import ImageBuilderSettings
from webhook.packages.images.service.worker import ImageBuildWorker


def run(settings: ImageBuilderSettings) -> None:
    """Run the image builder until a signal ends the process. Raises SettingError if a port is in use."""
    log, announce = Log(settings.log_level), Log("info")
    stop = handle_signals(log, announce)
    cache = user_cache()
    remove_unfinished(cache)
    metrics = ImageBuilderMetrics()
    worker = ImageBuildWorker(settings, cache, log)
    queue = BuildQueue(worker.authorize, worker.build_and_push, metrics, log)
    metrics.waiting.set_function(queue.queue_length)
    thread = threading.Thread(target=queue.run, name="images", daemon=True)

    def liveness_problem() -> str | None:
        return None if thread.is_alive() else "the build thread has stopped"

    health = health_server(
        settings.metrics_listen, live=liveness_problem, ready=liveness_problem, metrics=metrics.exposition.text
    )
    server = create_server(settings.listen, queue.submit)
    thread.start()
    health.start()
    server.start()
    announce(
        "info",
        "image builder started",
        listen=server.address,
        metrics_listen=health.address,
        pid=os.getpid(),
        version=__version__,
        commit=commit(),
    )
    stop.wait()
    # A normal exit would wait for the threads that download, unpack and push, which can take minutes.
    sys.stdout.flush()
    os._exit(0)
