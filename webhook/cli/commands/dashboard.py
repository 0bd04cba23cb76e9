"""`habitat-webhook dashboard`: show the rings of a cluster on a web page that follows changes."""

import time
from dataclasses import replace
from functools import partial
from typing import Any

import click

from webhook.cli.group import Command
from webhook.cli.options.ring_selection import ring_options
from webhook.cli.options.web_page import announce, page_options, serve_page
from webhook.common.findings.model import Finding, Severity
from webhook.common.kube.informer import Informer
from webhook.common.text import PROGRAM
from webhook.diagnosis.check.checks import replicas
from webhook.diagnosis.check.snapshot import ClusterSnapshot
from webhook.diagnosis.cluster.api_errors import describe_connection_error
from webhook.diagnosis.cluster.connection import connection_arguments
from webhook.diagnosis.cluster.reads import CACHE_SECONDS
from webhook.diagnosis.cluster.ring_reader import RingOptions, RingReader, open_ring_reader
from webhook.diagnosis.cluster.ring_watcher import RingWatcher
from webhook.diagnosis.status.report import RingReport, RolloutState
from webhook.diagnosis.web.dashboard.app import create_dashboard_app
from webhook.diagnosis.web.dashboard.events import CONTROLLERS, ControllerEvent, parse_event
from webhook.diagnosis.web.dashboard.feed import Feed
from webhook.diagnosis.web.dashboard.picture import Outage, PageContext, build_picture
from webhook.diagnosis.web.playground.server import cpu_watchdog, serve_webhook

_PORT = 8633
_EPILOG = f"""\b
Examples:
  {PROGRAM} dashboard
  {PROGRAM} dashboard -A
  {PROGRAM} dashboard -n shop --port 8000 --no-open

\b
Exit status:
  0  ended by Ctrl-C
  2  wrong usage, or a cluster that does not respond at the start
"""

_INSTALLATION_SECONDS = 30.0
"""The interval for reading what is not watched: Secrets, and whether the webhook and the controller run."""

_ROLES = "the installation's pods"

_MAX_CPU_SHARE = 0.2
"""The largest share of a CPU that building pictures may take, however often the cluster changes."""


@click.command(cls=Command, epilog=_EPILOG)
@ring_options
@page_options(_PORT)
def dashboard(port: int | None, *, no_open: bool, **place: Any) -> None:
    """Show the workloads and rings of a cluster on a web page, which follows every change.

    Shows what `status` shows, who leads each service group, and what the controller did. Reads with your kubeconfig,
    and changes nothing. The page is served on the loopback interface until you press Ctrl-C.
    """
    program = str(click.get_current_context().find_root().info_name)
    connection = connection_arguments(place["kubeconfig"], place["context"])
    with open_ring_reader(RingOptions(**place)) as cluster, serve_webhook() as webhook, cpu_watchdog() as budget:
        watcher = DashboardWatcher(cluster, place["context"] or cluster.client.url, program, connection)
        try:
            watcher.start()
            where = f"namespace {cluster.scope.namespace}" if cluster.scope.namespace else "all namespaces"
            with serve_page(create_dashboard_app(watcher.feed, webhook.send, budget), port, _PORT) as address:
                announce(f"The rings of {where}", address, no_open=no_open)
                watcher.run()
        except KeyboardInterrupt:
            click.echo()
        finally:
            watcher.stop()


class DashboardWatcher:
    """Publishes a new picture to `feed` whenever the cluster changes. PageContext describes the other arguments."""

    def __init__(
        self, cluster: RingReader, name: str, program: str, connection: str = "", feed: Feed | None = None
    ) -> None:
        self.feed = feed or Feed()
        self._cluster = cluster
        self._page_context = partial(PageContext, cluster=name, program=program, connection=connection)
        self._following = RingWatcher(cluster)
        self._events: list[Informer[ControllerEvent]] = []
        if cluster.access.may_list("events"):
            self._events = [
                self._following.watch("events", parse_event, name=component, fields=f"reportingComponent={component}")
                for component in CONTROLLERS
            ]
        self._report: RingReport | None = None
        self._outage: Outage | None = None
        self._installation: tuple[Finding, ...] = ()

    def start(self) -> None:
        """Start watching, and publish the first picture. Raises CommandError."""
        self._following.start()
        self._publish()

    def run(self, recheck_seconds: float = CACHE_SECONDS) -> None:
        """Publish a picture after each change, and every `recheck_seconds` while pods start or requests fail."""
        while True:
            self._following.wait(recheck_seconds if self._may_change_unseen() else _INSTALLATION_SECONDS)
            started_at = time.thread_time()
            self._publish()
            time.sleep((time.thread_time() - started_at) * (1 / _MAX_CPU_SHARE - 1))

    def _may_change_unseen(self) -> bool:
        """Return whether the picture may soon change without any change of a pod or a Service."""
        if self._report is None or any(each.has_failed for each in self._report.unchecked):
            return True
        is_unsettled = any(each.rollout is RolloutState.IN_PROGRESS for each in self._report.workloads)
        return is_unsettled or any(pod.container for pod in self._following.objects().pods)

    def stop(self) -> None:
        self._following.stop()

    def _publish(self) -> None:
        seen = self._following.objects()
        trouble = describe_connection_error(self._following.errors.text)
        if not trouble:
            self._outage = None
        elif self._outage is None or self._outage.text != trouble:
            self._outage = Outage(trouble, self._outage.since if self._outage else time.time())
        if self._report is None or not trouble:  # The last picture stays while nothing can be read.
            report, reads = self._cluster.report(seen), self._cluster.reads
            self._installation = reads.get(_ROLES, "", self._check_installation, _INSTALLATION_SECONDS) or ()
            self._report = replace(report, unchecked=reads.unchecked)
        context = self._page_context(
            events=[event for informer in self._events for event in informer.store.values()] if self._events else None,
            installation=self._installation,
            containers={pod.member.uid: pod.container for pod in seen.pods if pod.container},
        )
        self.feed.publish(build_picture(self._report, context, self._outage))

    def _check_installation(self) -> tuple[Finding, ...]:
        """Check whether the pods of the webhook and the controller are Ready. Raises ApiError."""
        finding = replicas.finding(replicas.evaluate(ClusterSnapshot(self._cluster.client)))
        return () if finding.kind.severity is Severity.OK else (finding,)
