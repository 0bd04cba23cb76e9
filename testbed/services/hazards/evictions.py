"""Test that `status`, an Event, and an alert report a Deployment whose pods are evicted before they are Ready."""

import contextlib
import json
import math
import shutil
import socket
import time
from collections.abc import Iterator

from testbed.controlplane.client import WaitError
from testbed.controlplane.processes import spawn
from testbed.node.pods import Manifest, Pods
from testbed.services import nodes
from testbed.services.clients import FAILURES, http_get
from testbed.services.hazards.events import controller_events, print_events
from testbed.services.packages import WEB
from testbed.services.results import Result, report
from testbed.services.scenario import LABELS, Run, Scenario
from testbed.services.workload import Workload, until

NAME = "hazards/evictions"
CODE, ALERT = "NotServing", "HabitatWebhookGroupNotServing"
DEADLINES = {"status": 360, "event": 360, "alert": 510}
"""New pods get five minutes, and the alert waits for two more."""
KUBELET_REASON = "exceeds the limit"
METRICS_PORT = 8080
_POLL_SECONDS, _ROLLOUT_SECONDS = 15, 120


@contextlib.contextmanager
def _prometheus(run: Run) -> Iterator[int]:
    """Run Prometheus with the chart's rules for the controllers, and yield its port."""
    assert shutil.which("prometheus"), "Prometheus is missing: apt-get install prometheus"
    folder = run.scratch / f"prometheus-{run.namespace}"
    folder.mkdir()
    targets = [f"{pod.address}:{METRICS_PORT}" for pod in nodes.controllers(run.product)]
    config = {
        "global": {"scrape_interval": "10s", "evaluation_interval": "10s"},
        "rule_files": [str(run.product.tree / "deploy/chart/dashboards/alerts.yaml")],
        "scrape_configs": [{"job_name": "controller", "honor_labels": True, "static_configs": [{"targets": targets}]}],
    }
    (folder / "prometheus.json").write_text(json.dumps(config))  # JSON is YAML.
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    flags = ["--config.file=prometheus.json", "--storage.tsdb.path=data", f"--web.listen-address=127.0.0.1:{port}"]
    with spawn(["prometheus", *flags], log=folder / "log", cwd=folder) as process:
        try:
            yield port
        finally:
            process.kill()


def _alerts(port: int, namespace: str) -> dict[str, str]:
    """Return the state of each alert about a namespace, which is `pending` or `firing`."""
    with contextlib.suppress(*FAILURES):
        alerts = json.loads(http_get("127.0.0.1", port, "/api/v1/alerts"))["data"]["alerts"]
        return {a["labels"]["alertname"]: a["state"] for a in alerts if a["labels"].get("namespace") == namespace}
    return {}


def _web(run: Run, namespace: str, name: str) -> Workload:
    return Workload.new(run.product, namespace, WEB["healthy"], f"--name={name}", f"--group={name}", "--replicas=1")


def _start_evicted(run: Run, namespace: str, name: str) -> Workload:
    """Start a web server beside a container that overfills its emptyDir, and so never gets Ready."""
    workload = _web(run, namespace, name)
    workload.annotations["habitat.sh/container"] = workload.container["name"]
    pod = workload.spec["template"]["spec"]
    pod["terminationGracePeriodSeconds"] = 1
    pod.setdefault("volumes", []).append({"name": "cache", "emptyDir": {"sizeLimit": "1Mi"}})
    loader = {
        "name": "loader",
        "image": workload.container["image"],
        "command": ["/bin/sh", "-c", "dd if=/dev/zero of=/cache/part bs=1M count=4; exec sleep 86400"],
        "volumeMounts": [{"name": "cache", "mountPath": "/cache"}],
        "readinessProbe": {"exec": {"command": ["/bin/test", "-e", "/cache/complete"]}},
    }
    pod["containers"].append(loader)
    workload.apply()
    return workload


def _count_evictions(workload: Workload) -> int:
    return sum(pod.raw["status"].get("reason") == "Evicted" for pod in workload.pods())


def _finish_job(run: Run, namespace: str) -> None:
    """Run a Job with a Supervisor as its native sidecar."""
    web = _web(run, namespace, "job")
    web.annotations["habitat.sh/container"] = web.container["name"]
    spec: Manifest = {
        "restartPolicy": "Never",
        "initContainers": [web.container | {"restartPolicy": "Always"}],
        "containers": [{"name": "task", "image": web.container["image"], "command": ["/bin/true"]}],
    }
    template = {"metadata": {"annotations": web.annotations}, "spec": spec}
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "job"}, "spec": {"template": template}}
    Pods(run.product.cluster, namespace).apply([job])
    until("the Job", lambda: run.product.cluster.get("job", "job", "-n", namespace)["status"].get("succeeded"), poll=1)


def _evictions(run: Run) -> None:
    quiet = run.cleanup.enter_context(run.product.cluster.namespace(labels=LABELS))
    port = run.cleanup.enter_context(_prometheus(run))
    stopped = _start_evicted(run, quiet, "stopped")
    healthy = _web(run, quiet, "healthy").start()
    _finish_job(run, quiet)
    until("an eviction", lambda: _count_evictions(stopped), poll=1)
    stopped.scale(0)

    evicted, began = _start_evicted(run, run.namespace, "web"), time.time()
    seconds, noise, rollouts = dict[str, float](), set[str](), 0

    def all_report() -> bool:
        nonlocal rollouts
        assert not any(pod.ready for pod in evicted.pods()), "a pod is Ready, so the test proves nothing"
        if time.time() - began > rollouts * _ROLLOUT_SECONDS:
            healthy.kubectl("rollout", "restart", healthy.reference)
            rollouts += 1
            if (other := run.product.attempt("status", "-n", quiet)).returncode:
                noise.add(f"status\n{other.stdout}")
        noise.update(_alerts(port, quiet))
        if "status" not in seconds and (status := run.status()).returncode == 1 and CODE in status.stdout:
            report(f"{NAME}: status\n{status.stdout}")
            if KUBELET_REASON in " ".join(status.stdout.split()):
                seconds["status"] = time.time() - began
        if any(event["reason"] == CODE for event in controller_events(run)):
            seconds.setdefault("event", time.time() - began)
        if _alerts(port, run.namespace).get(ALERT) == "firing":
            seconds.setdefault("alert", time.time() - began)
        return len(seconds) == len(DEADLINES)

    with contextlib.suppress(WaitError):
        until("all reports", all_report, max(DEADLINES.values()) + 60, _POLL_SECONDS)
    print_events(run)
    evictions = _count_evictions(evicted)
    for channel, deadline in DEADLINES.items():
        result = Result(f"{NAME}/{channel}", seconds.get(channel), note=f"{evictions} evictions in all")
        result.require(evictions > 2, "too few pods were evicted, so the test proves nothing")
        result.require(seconds.get(channel, math.inf) <= deadline, f"no report within {deadline} s")
        run.record(result)
    noise.update(f"the Event {CODE}" for event in controller_events(run, quiet) if event["reason"] == CODE)
    if (last := run.product.attempt("status", "-n", quiet)).returncode:
        noise.add(f"status\n{last.stdout}")
    misses = [f"a false report: {each}" for each in sorted(noise)]
    run.record(Result(f"{NAME}/quiet", note=f"{rollouts} rollouts", misses=misses))


SCENARIOS = [Scenario(NAME, [NAME], _evictions)]
