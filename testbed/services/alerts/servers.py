"""Run Debian's Prometheus and Alertmanager on loopback, and a receiver that records what they deliver."""

import contextlib
import json
import re
import shutil
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import urlsplit

import urllib3
import yaml

from testbed.controlplane.client import Cluster
from testbed.controlplane.processes import Process
from testbed.installation.chart import NAMESPACE, template
from testbed.installation.manifests import Document, parse
from testbed.manual.page import files
from testbed.node.machine import NodeError
from testbed.servers.scripted import Request, scripted
from testbed.services.alerts.discovery import discovered_pods
from testbed.services.alerts.operator import alertmanager_config, scrape_config
from testbed.services.workload import until

_INTERVAL_SECONDS = 30
"""The operator's default for scrapes and for rules."""


class Delivery(NamedTuple):
    """A notification about one alert, whose name lacks its prefix. `status` is "firing" or "resolved"."""

    receiver: str
    alert: str
    status: str


@dataclass(frozen=True, slots=True)
class Prometheus:
    address: str

    def series(self, query: str, since: float) -> list[dict[str, str]]:
        """Return the labels of each series that a query has had since a Unix time."""
        times = {"start": str(since), "end": str(time.time()), "step": str(_INTERVAL_SECONDS)}
        url = f"http://{self.address}/api/v1/query_range"
        response = urllib3.request("GET", url, fields={"query": query, **times}, timeout=60).json()
        assert response["status"] == "success", f"{query}: {response['error']}"
        return [result["metric"] for result in response["data"]["result"]]


@dataclass(frozen=True, slots=True)
class Monitoring:
    """`current` has the chart's rules. `earlier` has those of another release, and no Alertmanager."""

    current: Prometheus
    earlier: Prometheus
    deliveries: dict[Delivery, list[float]]
    """The Unix times at which each notification has arrived."""


@contextlib.contextmanager
def monitoring(cluster: Cluster, team: str, earlier_rules: Path, folder: Path) -> Iterator[Monitoring]:
    """Scrape the installation, and route with the manual's AlertmanagerConfig in its namespace and in a team's."""
    deliveries: dict[Delivery, list[float]] = {}

    def receive(request: Request) -> None:
        for alert in json.loads(request.body)["alerts"]:
            name = alert["labels"]["alertname"].removeprefix("HabitatWebhook")
            delivery = Delivery(request.path.removeprefix("/"), name, alert["status"])
            deliveries.setdefault(delivery, []).append(time.time())
        request.send(200, {})

    objects = {d["kind"]: d for d in parse(template("--set=monitoring.kind=PodMonitor,monitoring.alerts.enabled=true"))}
    (rules := folder / "rules.yaml").write_text(yaml.safe_dump(objects["PrometheusRule"]["spec"]))
    jobs = [scrape_config(objects["PodMonitor"], targets := folder / "pods.json"), _apiserver_job(cluster)]
    common = {"global": dict.fromkeys(("scrape_interval", "evaluation_interval"), f"{_INTERVAL_SECONDS}s")}
    route = yaml.safe_load(files("runbook.md")["alert-route.yaml"])
    with contextlib.ExitStack() as stack:
        stack.enter_context(discovered_pods(cluster, NAMESPACE, targets))
        config = alertmanager_config({NAMESPACE: route, team: route}, stack.enter_context(scripted(receive)).url)
        flags = ("--storage.path=.", "--cluster.listen-address=")
        alertmanager = stack.enter_context(_server("prometheus-alertmanager", config, folder / "alertmanager", flags))

        def prometheus(name: str, rule_file: Path, **more: Any) -> Prometheus:
            config = common | {"scrape_configs": jobs, "rule_files": [str(rule_file)], **more}
            return Prometheus(
                stack.enter_context(_server("prometheus", config, folder / name, ["--storage.tsdb.path=."]))
            )

        alerting = {"alertmanagers": [{"static_configs": [{"targets": [alertmanager]}]}]}
        yield Monitoring(
            prometheus("current", rules, alerting=alerting), prometheus("earlier", earlier_rules), deliveries
        )


def _apiserver_job(cluster: Cluster) -> Document:
    """Return a job with the labels that kube-prometheus gives the API server."""
    client = cluster.access.client
    assert client is not None
    return {
        "job_name": "apiserver",
        "scheme": "https",
        "tls_config": {"ca_file": str(cluster.ca), "cert_file": str(client.certificate), "key_file": str(client.key)},
        "static_configs": [{"targets": [urlsplit(cluster.url).netloc], "labels": {"namespace": "default"}}],
        "metric_relabel_configs": [{"action": "keep", "source_labels": ["__name__"], "regex": "apiserver_admission.+"}],
    }


@contextlib.contextmanager
def _server(program: str, config: Document, folder: Path, flags: Sequence[str]) -> Iterator[str]:
    """Start a program, and yield its host and port."""
    if not shutil.which(program):
        raise NodeError(f"a program is missing: apt-get install {program}")
    folder.mkdir()
    (folder / "config.yaml").write_text(yaml.safe_dump(config))
    command = [program, "--config.file=config.yaml", "--web.listen-address=127.0.0.1:0", *flags]
    process = Process(program, command, directory=folder)

    def address() -> re.Match[str] | None:
        process.check()
        return re.search(r'msg="Listening on" address=([\d.:]+)', process.log.read_text())

    process.start()
    try:
        yield until(program, address, 60)[1]
    finally:
        process.stop()
