"""Test what Ready means, with a stateless HTTP service that has no health hook."""

import contextlib
import functools
import re
import statistics
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from testbed.manual.documented import EXAMPLE_REGISTRY
from testbed.manual.page import commands
from testbed.services import containers, silence
from testbed.services.clients import Traffic, client, http_get
from testbed.services.evidence import GATEWAY_PORT
from testbed.services.packages import HTTP_PORT, WEB
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Workload, until

PER_SECOND = 50
RESTARTS = 10
FALLBACK_SECONDS = 30
"""A process that has run this long is Ready even if its port is closed."""
OBSERVE_SECONDS = FALLBACK_SECONDS + 20
DIAGNOSIS_SECONDS = 30
READY_DELAY_SECONDS = 2

_CAUSE = re.compile(r"run[ _]hook|hook `?run", re.IGNORECASE)


def requests(web: Workload, per_second: float = PER_SECOND) -> contextlib.AbstractContextManager[Traffic]:
    """Wait until the Service responds, and return a client that opens a new connection for each request."""
    address = web.address()

    def responds() -> bytes | None:
        with contextlib.suppress(OSError):
            return http_get(address, HTTP_PORT)
        return None

    until("a response from the Service", responds, 30)
    return client(lambda _: http_get(address, HTTP_PORT), per_second)


def _restarts(run: Run, name: str) -> None:
    web = run.new(WEB["healthy"]).start()
    for _ in range(run.options.repeats(RESTARTS)):
        with requests(web) as traffic:
            web.restart()
        result = Result(name, traffic.ended - traffic.began, traffic)
        result.require_no_failed_request()
        run.record(result)


def _slow_start(run: Run, name: str) -> None:
    image = run.product.image(WEB["slow"])
    web = run.new(WEB["healthy"]).start()
    with requests(web) as traffic:
        web.release(image)
        web.wait_for_rollout()
        until("the new release to respond", lambda: all(_serves(pod.address, "slow") for pod in web.pods()), 30)
    result = Result(name, traffic.ended - traffic.began, traffic)
    result.require_no_failed_request()
    run.record(result)


def _serves(address: str, release: str) -> bool:
    with contextlib.suppress(OSError):
        return http_get(address, HTTP_PORT).decode().strip() == release
    return False


def _broken_release(run: Run, name: str) -> None:
    release = name.rpartition("/")[2]
    image = run.product.image(WEB[release])
    web = run.new(WEB["healthy"]).start()
    old = {pod.uid for pod in web.pods()}
    with requests(web) as traffic, ThreadPoolExecutor(1) as pool:
        web.release(image)
        diagnosis = pool.submit(_seconds_until_diagnosed, run)
        time.sleep(OBSERVE_SECONDS)
    seconds = diagnosis.result()
    result = Result(name, seconds, traffic, note="time until status names the cause")
    _require_old_pods(result, web, old)
    result.require(seconds and seconds <= DIAGNOSIS_SECONDS, f"status named no cause in {DIAGNOSIS_SECONDS} s")
    # No probe can know that a service which accepts connections is about to exit.
    if release != "listens-and-exits":
        result.require_no_failed_request()
    run.record(result)


def _roll_back(run: Run, name: str) -> None:
    """Follow the manual's commands with a release that exits."""
    image = run.product.image(WEB["exits"])
    web = run.new(WEB["healthy"]).start()
    old, exit_codes = {pod.uid for pod in web.pods()}, []
    with requests(web) as traffic:
        for line in commands("releases.md")["Release and roll back"]:
            _, *arguments = re.sub(rf"{EXAMPLE_REGISTRY}\S+", image, line).replace("shop", run.namespace).split()
            exit_codes.append(run.product.cluster.run_kubectl(*arguments).returncode)
    result = Result(name, traffic=traffic)
    result.require(exit_codes == [0, 1, 0, 0], f"the commands exit with {exit_codes}")
    _require_old_pods(result, web, old)
    result.require_no_failed_request()
    run.record(result)


def _hanging_release(run: Run, name: str) -> None:
    """Watch for long enough that a new pod could become Ready without its port, and replace an old one."""
    image = run.product.image(WEB["hangs"])
    web = run.new(WEB["healthy"]).start()
    old = {pod.uid for pod in web.pods()}
    with requests(web) as traffic:
        web.release(image)
        time.sleep(OBSERVE_SECONDS + web.spec["minReadySeconds"])
        run.save_status(name, traffic.began)
    result = Result(name, traffic=traffic)
    _require_old_pods(result, web, old)
    result.require_no_failed_request()
    run.record(result)


def _require_old_pods(result: Result, web: Workload, old: set[str]) -> None:
    serving = [pod for pod in web.pods() if pod.uid in old and pod.ready and _serves(pod.address, "healthy")]
    result.require(len(serving) == len(old), f"{len(serving)} of {len(old)} old pods still serve")


def _seconds_until_diagnosed(run: Run) -> float | None:
    began = time.monotonic()
    while time.monotonic() - began < OBSERVE_SECONDS:
        status = run.status()
        if status.returncode == 1 and _CAUSE.search(status.stdout):
            return time.monotonic() - began
        time.sleep(1)
    return None


def _time_to_ready(run: Run, name: str) -> None:
    """Compare with pods that start at the same time, and whose probes only query the Supervisor."""
    web, reference = run.new(WEB["healthy"]), run.new(WEB["healthy"], "--name=reference")
    reference.annotations["habitat.sh/gateway-auth"] = "none"
    for probe, path in (("startupProbe", "/"), ("readinessProbe", "/services/web/default/health")):
        request = {"path": path, "port": GATEWAY_PORT}
        reference.container[probe] = {"httpGet": request, "periodSeconds": 1, "failureThreshold": 300}
    web.apply()
    reference.start()
    web.wait_for_rollout()
    seconds, baseline = (
        statistics.mean(pod.seconds_to_ready for pod in workload.pods()) for workload in (web, reference)
    )
    result = Result(name, seconds, note=f"{baseline:.1f} s without a check of the port")
    result.require(seconds <= baseline + READY_DELAY_SECONDS, f"the reference pods were Ready after {baseline:.1f} s")
    run.record(result)


def _closed_port(run: Run, name: str) -> None:
    web = run.new(WEB["healthy"])
    web.container["ports"][0]["containerPort"] = HTTP_PORT + 1
    web.annotations.pop("habitat.sh/ready-port", None)
    pods = web.start().pods()
    times = [pod.seconds_to_ready for pod in pods]
    result = Result(name, max(times))
    result.require(min(times) >= FALLBACK_SECONDS - 1, f"Ready before {FALLBACK_SECONDS} s")
    result.require(max(times) <= FALLBACK_SECONDS + 15, f"Ready long after {FALLBACK_SECONDS} s")
    result.require(not any(pod.restarts for pod in pods), "a container restarted")
    run.record(result)


def _portless_exits(run: Run, name: str) -> None:
    web = run.new(WEB["exits"])
    del web.container["ports"]
    web.spec["replicas"] = 1
    web.apply()
    until("the container to start", lambda: any("running" in pod.container.get("state", ()) for pod in web.pods()))
    began, ready = time.monotonic(), False
    while not ready and time.monotonic() - began < OBSERVE_SECONDS:
        time.sleep(0.25)
        ready = any(pod.ready for pod in web.pods())
    result = Result(name, time.monotonic() - began, note="never Ready")
    result.require(not ready, "the pod became Ready")
    run.record(result)


def _none_ready(run: Run, name: str) -> None:
    """Make the user's probe fail in all pods, for longer than `silence` waits."""
    web, marker, complaint = run.new(WEB["healthy"]), "/hab/svc/web/var/broken", "the backend is gone"
    command = f"if [ -e {marker} ]; then echo {complaint}; exit 1; fi"
    web.container["readinessProbe"] = {"exec": {"command": ["/bin/sh", "-c", command]}, "periodSeconds": 3}
    with requests(web.start()) as traffic:
        for pod in web.pods():
            containers.path(pod, marker).touch()
        until("the shared check of status", lambda: run.results, 2 * silence.OUTAGE_SECONDS)
    result, events = Result(name, traffic=traffic), web.kubectl("get", "events", "--field-selector=reason=NotServing")
    result.require(complaint in run.status().stdout, "status does not quote the probe")
    result.require("cannot serve" in events, "there is no Event")
    result.require(complaint not in events, "the Event quotes the probe")
    run.record(result)


_OPERATIONS: dict[str, Callable[..., None]] = {
    "web/restart": _restarts,
    "web/slow-start": _slow_start,
    "web/exits": _broken_release,
    "web/exits-later": _broken_release,
    "web/listens-and-exits": _broken_release,
    "web/roll-back": _roll_back,
    "web/hangs": _hanging_release,
    "web/time-to-ready": _time_to_ready,
    "web/closed-port": _closed_port,
    "web/portless-exits": _portless_exits,
    "web/none-ready": _none_ready,
}
SCENARIOS = [Scenario(name, [name], functools.partial(run, name=name)) for name, run in _OPERATIONS.items()]
