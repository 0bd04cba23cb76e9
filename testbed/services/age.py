"""Compare how quickly binds work in a ring while it is young, and after it has got many former members."""

import json
import os
import statistics
import time
from pathlib import Path

from testbed.services import containers
from testbed.services.consumers import consumer, observe, provider, require_undisturbed, start
from testbed.services.former_members import count_former_members, make_old
from testbed.services.packages import PROXIES
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Pod, Workload, until

FORMER_MEMBERS = 1000
TRIES = 5
MAX_DELAY_SECONDS = 10
_CONFIG = "/hab/svc/proxy/config/haproxy.conf"


def _add_pod(workload: Workload) -> Pod:
    """Add a pod, and return it as soon as it has an address."""
    before = {pod.uid for pod in workload.pods()}
    workload.scale(len(before) + 1)
    return until("a new pod", lambda: [pod for pod in workload.pods() if pod.uid not in before and pod.address])[0]


def _remove_pod(workload: Workload, pod: Pod) -> None:
    workload.patch(pod.path, {"metadata": {"annotations": {"controller.kubernetes.io/pod-deletion-cost": "-1"}}})
    workload.scale(len(workload.pods()) - 1)


def _count_listing(consumers: list[Pod], provider: Pod) -> int:
    """Return how many of the consumers have rendered the address of a provider."""
    return sum(f" {provider.address}:" in containers.path(pod, _CONFIG).read_text() for pod in consumers)


def _try_once(web: Workload, proxy: Workload) -> dict[str, float]:
    """Return the seconds until a new consumer is Ready, and until a provider's start and end have reached all."""
    consumers = proxy.pods()
    new, began = _add_pod(proxy), time.monotonic()
    proxy.wait_for_rollout()
    seconds = {"consumer-ready": time.monotonic() - began}
    _remove_pod(proxy, new)
    proxy.wait_for_rollout()
    new, began = _add_pod(web), time.monotonic()
    until("all consumers to list the new provider", lambda: _count_listing(consumers, new) == len(consumers))
    seconds["provider-known"] = time.monotonic() - began
    web.wait_for_rollout()
    _remove_pod(web, new)
    began = time.monotonic()
    until("all consumers to drop the provider", lambda: _count_listing(consumers, new) == 0)
    seconds["provider-dropped"] = time.monotonic() - began
    web.wait_for_rollout()
    return seconds


def supervisor_usage(pods: list[Pod]) -> tuple[float, float]:
    """Return the CPU seconds that the Supervisors of some pods have used, and the largest resident memory in MiB."""
    seconds, memory = 0.0, 0.0
    for pid in (pid for pod in pods for pid in containers.processes(pod, "hab-sup")):
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()  # proc(5), from field 3
        seconds += (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
        memory = max(memory, int(fields[21]) * os.sysconf("SC_PAGE_SIZE") / 2**20)
    return seconds, memory


def _measure(run: Run, age: str, web: Workload, proxy: Workload) -> dict[str, list[float]]:
    pods, began = [*web.pods(), *proxy.pods()], time.monotonic()
    before, _ = supervisor_usage(pods)
    tries = [_try_once(web, proxy) for _ in range(run.options.repeats(TRIES))]
    after, memory = supervisor_usage(pods)
    millicores = 1000 * (after - before) / (time.monotonic() - began) / len(pods)
    run.record(
        Result(f"age/supervisors/{age}", note=f"{millicores:.0f} millicores each, {memory:.0f} MiB", judged=False)
    )
    return {name: [seconds[name] for seconds in tries] for name in tries[0]}


def _binds(run: Run) -> None:
    web, proxy = provider(run, "--replicas=2"), consumer(run, PROXIES["members"], "proxy", "backend:web.default")
    web.on_rolled_out = proxy.on_rolled_out = None
    start(web, proxy)
    young = _measure(run, "young", web, proxy)
    count = run.options.former_members or FORMER_MEMBERS
    make_old([*web.pods(), *proxy.pods()], count)
    for name, times in _measure(run, "old", web, proxy).items():
        old, baseline = statistics.median(times), statistics.median(young[name])
        note = f"median; at most {max(times):.1f} s; {baseline:.1f} s in the young ring"
        result = Result(f"age/{name}", old, note=note)
        result.require(old <= baseline + MAX_DELAY_SECONDS, note)
        run.record(result)
    listed = max(map(count_former_members, web.pods()))
    result = Result("age/status", note=f"{listed:,} former members")
    (ring,) = json.loads(run.product.attempt("status", "-n", run.namespace, "-o", "json").stdout)["rings"]
    result.require(ring["gossip"].get("formerMembers", 0) >= count, "status does not show the former members")
    run.record(result)


def _fresh_ring(run: Run) -> None:
    """Follow "Move to a fresh ring" in docs/rings.md."""
    name, web, proxy = run.scenario.name, provider(run), consumer(run, PROXIES["first"], "proxy", "backend:service/web")
    web.on_rolled_out = proxy.on_rolled_out = None
    run.share_ring()
    start(web, proxy)
    make_old([*web.pods(), *proxy.pods()], run.options.former_members or FORMER_MEMBERS)
    until("a note about the age", lambda: "ManyFormerMembers" in run.status().stdout, 60, 2)

    def move() -> None:
        patch = {"spec": {"template": {"metadata": {"annotations": {"habitat.sh/ring": "second"}}}}}
        for workload in (web, proxy):
            workload.kubectl("patch", workload.reference, "-p", json.dumps(patch))
            workload.wait_for_rollout()

    result = require_undisturbed(observe(move, {name: proxy})[name])
    result.require(not any(map(count_former_members, [*web.pods(), *proxy.pods()])), "the new ring has former members")
    run.record(result)


SCENARIOS = [Scenario(name, [name], run) for name, run in (("age/binds", _binds), ("age/fresh-ring", _fresh_ring))]
