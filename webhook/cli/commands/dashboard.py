"""`habitat-webhook dashboard`: show the rings of a cluster on a web page that follows changes."""

import contextlib
import time
from functools import partial
from typing import Any

import click

from webhook.cli.group import Command
from webhook.cli.options.ring_selection import ring_options
from webhook.cli.options.web_page import announce, page_options, serve_page
from webhook.common.findings.model import Finding, Severity
from webhook.common.kube.errors import ApiError
from webhook.common.kube.informer import Informer
from webhook.common.text import PROGRAM
from webhook.diagnosis.check.checks import replicas
from webhook.diagnosis.check.snapshot import ClusterSnapshot
from webhook.diagnosis.cluster.cache import CACHE_SECONDS
from webhook.diagnosis.cluster.connection import connection_arguments, describe_connection_error
from webhook.diagnosis.cluster.ring_reader import RingOptions, RingReader, open_ring_reader
from webhook.diagnosis.cluster.ring_watcher import RingWatcher
from webhook.diagnosis.status.report import Presence, RingReport
from webhook.diagnosis.web.dashboard.events import CONTROLLERS, ControllerEvent, parse_event
from webhook.diagnosis.web.dashboard.feed import Feed
from webhook.diagnosis.web.dashboard.page import create_dashboard_app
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

_MAX_CPU_SHARE = 0.2
"""The largest share of a CPU that building pictures may take, however often the cluster changes."""

PERMISSIONS = {
    "services": ("list and watch Services", "You do not see whether the Services of rings are right."),
    "events": ("list and watch Events", "You do not see what the controller did."),
    "secrets": ("get Secrets", "You do not see whether ring keys exist. Only metadata is read."),
    "budgets": ("list PodDisruptionBudgets", "You do not see whether a budget protects each leader group."),
    "lease": ("get the controller's Lease", "If the controller is down, this page is stale."),
}
"""Permissions that the page can do without, and the consequence."""


@click.command(cls=Command, epilog=_EPILOG)
@ring_options
@page_options(_PORT)
def dashboard(port: int | None, *, no_open: bool, **place: Any) -> None:
    """Show the rings of a cluster on a web page, which follows every change.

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
        if cluster.may_list("events"):
            self._events = [
                self._following.watch("events", parse_event, name=component, fields=f"reportingComponent={component}")
                for component in CONTROLLERS
            ]
        self._report: RingReport | None = None
        self._outage: Outage | None = None
        self._installation: tuple[Finding, ...] = ()
        self._installation_checked_at = float("-inf")

    def start(self) -> None:
        """Start watching, and publish the first picture. Raises CommandError."""
        self._following.start()
        self._publish()

    def run(self, recheck_seconds: float = CACHE_SECONDS) -> None:
        """Publish a picture after each change, and every `recheck_seconds` while a pod is not Ready."""
        while True:
            starting = any(pod.container for pod in self._following.objects().pods)
            self._following.wait(recheck_seconds if starting else _INSTALLATION_SECONDS)
            started_at = time.thread_time()
            self._publish()
            time.sleep((time.thread_time() - started_at) * (1 / _MAX_CPU_SHARE - 1))

    def stop(self) -> None:
        self._following.stop()

    def _publish(self) -> None:
        seen = self._following.objects()
        trouble = describe_connection_error(self._following.errors.text)
        if not trouble:
            self._outage = None
            self._check_installation()
        elif self._outage is None or self._outage.text != trouble:
            self._outage = Outage(trouble, self._outage.since if self._outage else time.time())
        if self._report is None or not trouble:  # The last picture stays while nothing can be read.
            self._report = self._cluster.report(seen)
        context = self._page_context(
            events=[event for informer in self._events for event in informer.store.values()] if self._events else None,
            installation=self._installation,
            missing=self._missing_permissions(self._report),
            containers={pod.member.uid: pod.container for pod in seen.pods if pod.container},
        )
        self.feed.publish(build_picture(self._report, context, self._outage))

    def _missing_permissions(self, report: RingReport) -> list[str]:
        keys = [key for status in report.rings for key in status.keys if key.managed]
        is_missing = {
            "services": self._following.objects().services is None,
            "events": not self._events,
            "secrets": any(key.presence is Presence.UNCHECKED for key in keys),
            "budgets": any(status.budgets_unchecked for status in report.rings),
            "lease": report.controller_unchecked,
        }
        return [": ".join(PERMISSIONS[resource]) for resource, missing in is_missing.items() if missing]

    def _check_installation(self) -> None:
        """Check whether the webhook and the controller run. Nothing is shown to users who may not check that."""
        if time.monotonic() - self._installation_checked_at < _INSTALLATION_SECONDS:
            return
        self._installation_checked_at = time.monotonic()
        snapshot = ClusterSnapshot(self._cluster.client, "", "")
        with contextlib.suppress(ApiError):  # The last result stays.
            snapshot.admission  # noqa: B018 - raises what the check would report as a finding
            finding = replicas.run(snapshot)
            self._installation = () if finding.kind.severity is Severity.OK else (finding,)
