"""Test `discovery: services` with an application of three tiers and our PostgreSQL, whose pods come and go."""

import itertools
import json
import statistics
import time
from base64 import b64decode
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from testbed.installation.manifests import parse
from testbed.manual import page
from testbed.services import postgresql
from testbed.services.age import supervisor_usage
from testbed.services.bound_databases import PASSWORD, report_for
from testbed.services.consumers import consumer, observe, provider, require_undisturbed, start
from testbed.services.evidence import query_gateway, variable
from testbed.services.group import Group, Setup
from testbed.services.packages import POSTGRESQL, PROXIES, REPORT_PATH
from testbed.services.results import Result, report
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import LEADER, Pod, Workload, until
from webhook.controller.rounds.zmtp import push
from webhook.inject.membership import DISCOVERY_LABEL
from webhook.rings.core.service import GOSSIP_PORT
from webhook.rings.gossip.rumors import Health, MemberRumor, frame

REPLACED, REPLACED_IN_CONTROL, AT_A_TIME = 300, 60, 4
MAX_GROWTH = 0.1
_CHURN_SECONDS = 24 * 60
"""The client stops after half an hour, so a slow machine replaces fewer pods, and misses the criterion."""
PER_SECOND = 2
READY_TRIES = 5
_ROUNDING_SECONDS = 0.5
"""Kubernetes records a pod's times in whole seconds."""
_SETTLE_SECONDS = 15
"""This is enough for a Supervisor to probe the members of which it has heard, and for gossip to spread."""
_DEFAULT = "default.habitat.sh/discovery"


def _set_default(run: Run, *, on: bool) -> None:
    value = f"{_DEFAULT}=services" if on else f"{_DEFAULT}-"
    run.product.cluster.kubectl("annotate", "namespace", run.namespace, value, "--overwrite")


def _is_peerless(pod: Pod) -> bool:
    return bool(pod.raw["metadata"]["labels"].get(DISCOVERY_LABEL) == "services")


def _listed(pod: Pod) -> dict[str, str]:
    """Return the address of each member that a Supervisor lists, by id."""
    members = json.loads(query_gateway(pod, "/butterfly"))["member"]["members"]
    return {member_id: member["address"] for member_id, member in members.items()}


def _member_id(pod: Pod) -> str:
    return str(json.loads(query_gateway(pod, "/services"))[0]["sys"]["member_id"])


def _small(workload: Workload, replicas: int) -> Workload:
    """Let a rollout replace all pods at once, with the CPU request that the manual advises."""
    workload.spec |= {"replicas": replicas, "strategy": {"rollingUpdate": {"maxSurge": "100%", "maxUnavailable": 0}}}
    workload.container["resources"] = {"requests": {"cpu": "100m"}}
    return workload


@dataclass
class _Application:
    """Requests pass through `front`, `middle`, and `report`, which queries the database. All binds name Services."""

    database: Group
    tiers: Sequence[Workload]

    @classmethod
    def create(cls, run: Run) -> _Application:
        run.share_ring()
        # Without a CPU request, the database would starve beside the tiers, which have one.
        limits = {"limits": [{"type": "Container", "defaultRequest": {"cpu": "300m"}}]}
        metadata = {"name": "requests", "namespace": run.namespace}
        limit_range = {"apiVersion": "v1", "kind": "LimitRange", "metadata": metadata, "spec": limits}
        run.product.cluster.apply(json.dumps(limit_range))
        database = Group.create(run, Setup(POSTGRESQL, volumes=True))
        postgresql.sql(database.workload.address("-leader"), f"CREATE ROLE report LOGIN PASSWORD '{PASSWORD}'", 30)
        exports: dict[str, object] = {"superuser_name": "report", "superuser_password": PASSWORD}
        tiers = [
            consumer(run, PROXIES["first"], "front", "backend:service/middle"),
            consumer(run, PROXIES["members"], "middle", "backend:service/report"),
            report_for(run, f"{database.workload.name}-leader", exports),
        ]
        start(*(_small(tier, 1) for tier in tiers))
        return cls(database, tiers)

    def observe(self, name: str, operation: Callable[[], object]) -> Result:
        return observe(operation, {name: self.tiers[0]}, REPORT_PATH, PER_SECOND)[name]


@dataclass
class _Churn:
    """Replaces the pods of a workload on one node, so that its 253 addresses come round again."""

    database: Group
    workload: Workload
    follower: Pod
    database_ids: set[str] = field(default_factory=set)
    former_addresses: set[str] = field(default_factory=set)
    addresses: dict[str, str] = field(default_factory=dict)
    """The address of each pod that the workload has had, by uid."""
    at_former_address: int = 0

    def replace_follower(self) -> None:
        """End a member, which then writes to the addresses of all former ones."""
        pods = self.database.pods()
        self.database_ids |= set(map(_member_id, pods))
        (old,) = (pod for pod in pods if pod.name == self.follower.name)
        self.former_addresses.add(old.address)
        self.database.workload.kubectl("delete", "pod", old.name)
        self.database.settle()
        self.database_ids |= set(map(_member_id, self.database.pods()))

    def run(self, count: int) -> None:
        """Roll out the workload until this many of its pods have ended."""
        path = f"/apis/apps/v1/namespaces/{self.workload.namespace}/deployments/{self.workload.name}"
        deadline = time.monotonic() + _CHURN_SECONDS
        while len(self.addresses) < count + AT_A_TIME and time.monotonic() < deadline:
            metadata = {"annotations": {"rollout": str(len(self.addresses))}}
            spec = {"nodeSelector": {"kubernetes.io/hostname": self.follower.node}}
            template = {"metadata": metadata, "spec": spec}
            self.workload.patch(path, {"spec": {"replicas": AT_A_TIME, "template": template}})
            new = until("the new pods", self._new_pods, poll=1)
            self.addresses |= {pod.uid: pod.address for pod in new}
            if any(pod.address in self.former_addresses for pod in new):
                self.at_former_address += 1
                self.replace_follower()
            if len(self.addresses) % (5 * AT_A_TIME) == 0:
                report(f"{self.workload.namespace}: {len(self.addresses)} pods")
        self.workload.wait_for_rollout()

    def _new_pods(self) -> list[Pod]:
        present = [pod for pod in self.workload.pods() if not pod.terminating]
        is_done = len(present) == AT_A_TIME and all(pod.ready and pod.uid not in self.addresses for pod in present)
        return present if is_done else []


def _churn(run: Run) -> None:
    name, is_control = run.scenario.name, run.scenario.name.endswith("control")
    _set_default(run, on=not is_control)
    application = _Application.create(run)
    database = application.database
    follower = next(pod for pod in database.pods() if not pod.labeled(LEADER))
    churn = _Churn(database, application.tiers[1], follower)
    churn.replace_follower()
    time.sleep(_SETTLE_SECONDS)
    staying = [pod for pod in database.pods() if pod.name != follower.name]
    before = [supervisor_usage([pod])[1] for pod in staying]
    count = run.options.repeats(REPLACED_IN_CONTROL if is_control else REPLACED)
    result = application.observe(name, lambda: churn.run(count))
    time.sleep(_SETTLE_SECONDS)
    after = [supervisor_usage([pod])[1] for pod in staying]
    growth, old, new = max((new / old - 1, old, new) for old, new in zip(before, after, strict=True))
    others = {member_id for pod in database.pods() for member_id in _listed(pod)} - churn.database_ids
    replaced, reused = len(churn.addresses) - AT_A_TIME, len(churn.addresses) - len(set(churn.addresses.values()))
    require_undisturbed(result).note = (
        f"{replaced} replaced, {reused} at a reused address, {churn.at_former_address} at a former member's; "
        f"the database lists {len(others)} others; from {old:.1f} to {new:.1f} MiB"
    )
    report(f"{name}: {result.note}")
    if is_control:
        grows = len(others) >= replaced and growth * REPLACED / replaced >= MAX_GROWTH
        result.require(grows, f"no growth: {result.note}")
    else:
        result.require(not others and growth < MAX_GROWTH, result.note)
        result.require(reused or run.options.scale < 1, "no address was reused")
    result.require(replaced >= count, f"the time sufficed for {replaced} of {count} pods")
    run.record(result)


def _reused_address(run: Run) -> None:
    """Make the members believe that former ones had the addresses of two pods without peers, and end a member.

    The control listens on the members' port. So it shows what the other port prevents.
    """
    web = provider(run)
    peerless, control = (
        _small(consumer(run, PROXIES["first"], name, "backend:service/web"), 1) for name in ("peerless", "control")
    )
    peerless.annotations[DISCOVERY_LABEL] = control.annotations[DISCOVERY_LABEL] = "services"
    control.annotations["habitat.sh/gossip-port"] = str(GOSSIP_PORT - 1)
    start(web, peerless, control)
    members, pods = web.pods(), [*peerless.pods(), *control.pods()]
    key = b64decode(variable(members[0], "HAB_RING_KEY").split("\n")[3])
    # Members ping one that is alive until they have confirmed its end, and then only tell it of their own departure.
    for member, (number, pod) in itertools.product(members, enumerate(pods)):
        rumor = MemberRumor(f"{number:032x}", pod.address, 1, Health.ALIVE)
        push((member.address, GOSSIP_PORT), frame(rumor, key), timeout=_SETTLE_SECONDS)
    time.sleep(2 * _SETTLE_SECONDS)
    web.restart()
    time.sleep(_SETTLE_SECONDS)
    known = {member_id for member in web.pods() for member_id in _listed(member)}
    for label, pod in zip(("other-port", "control"), pods, strict=True):
        is_known, knows = _member_id(pod) in known, len(_listed(pod).keys() - {_member_id(pod)})
        result = Result(f"{run.scenario.name}/{label}", note=f"{'known' if is_known else 'unknown'}, and knows {knows}")
        result.require(is_known == bool(knows) == (label == "control"), result.note)
        run.record(result)


def _default(run: Run) -> None:
    """Set the default and remove it, in each order of the tiers. Then switch the database over."""
    application = _Application.create(run)
    orders = list(itertools.permutations(application.tiers))
    orders.insert(1, orders.pop())  # A short run has the order of the requests, and its reverse.

    def roll_out(order: Sequence[Workload], *, on: bool) -> None:
        def restart_all() -> None:
            for tier in order:
                tier.restart()

        _set_default(run, on=on)
        result = require_undisturbed(application.observe(f"peerless/default/{'set' if on else 'remove'}", restart_all))
        result.require(all(_is_peerless(pod) == on for tier in order for pod in tier.pods()), "a pod has not changed")
        run.record(result)

    for number, order in enumerate(orders[: run.options.repeats(len(orders))]):
        roll_out(order, on=True)
        if not number:
            _switch_over(run, application)
        roll_out(order, on=False)


def _switch_over(run: Run, application: _Application) -> None:
    def switch_over() -> None:
        run.product.run("switchover", application.database.workload.reference, "-n", run.namespace)
        application.database.settle()

    tiers = {tier.name: tier for tier in application.tiers}
    results = observe(switch_over, tiers, REPORT_PATH, PER_SECOND)
    result = Result("peerless/default/switchover", results["front"].seconds, results["front"].traffic)
    for name, of_tier in results.items():
        result.require(not of_tier.note, f"{name}: {of_tier.note}")
    until(
        "status to show the pods without peers",
        lambda: "3 Supervisors without peers" in run.status("-o", "wide").stdout,
        60,
        5,
    )
    run.record(result)


def _time_to_ready(run: Run) -> None:
    """Start consumers with and without peers at the same time, in a young ring."""
    web = provider(run, "--replicas=2")
    workloads = [_small(consumer(run, PROXIES["first"], name, "backend:service/web"), 2) for name in ("a", "b")]
    workloads[0].annotations[DISCOVERY_LABEL] = "services"
    start(web, *workloads)
    times: list[list[float]] = [[], []]
    for _ in range(run.options.repeats(READY_TRIES)):
        run.product.cluster.kubectl("rollout", "restart", "-n", run.namespace, *(w.reference for w in workloads))
        for workload, seconds in zip(workloads, times, strict=True):
            workload.wait_for_rollout()
            seconds += [pod.seconds_to_ready for pod in workload.pods()]
    mean, baseline = map(statistics.mean, times)
    result = Result(run.scenario.name, mean, note=f"mean of {len(times[0])} pods; {baseline:.1f} s with peers")
    result.require(mean <= baseline + _ROUNDING_SECONDS, f"{mean:.1f} s, {result.note}")
    run.record(result)


def _autoscaler(run: Run) -> None:
    """Apply the manual's autoscaler. The cluster has no metrics, so only its bounds move the workload."""
    _set_default(run, on=True)
    web, proxy = provider(run, "--replicas=1"), consumer(run, PROXIES["first"], "proxy", "backend:service/web")
    start(_small(web, 1), _small(proxy, 1))
    (autoscaler,) = parse(page.files("rings.md")["autoscaler.yaml"])
    autoscaler["metadata"]["namespace"] = run.namespace

    def scale() -> None:
        for bounds in {}, {"minReplicas": 1, "maxReplicas": 1}:
            autoscaler["spec"] |= bounds
            run.product.cluster.apply(json.dumps(autoscaler))
            until("the autoscaler", lambda: len(web.pods()) == autoscaler["spec"]["minReplicas"] and web.rolled_out())

    result = require_undisturbed(observe(scale, {run.scenario.name: proxy})[run.scenario.name])
    result.require(all(len(_listed(pod)) <= 1 for pod in (*web.pods(), *proxy.pods())), "a Supervisor lists others")
    run.record(result)


_OPERATIONS = {
    "peerless/churn": _churn,
    "peerless/time-to-ready": _time_to_ready,
    "peerless/control": _churn,
    "peerless/default": _default,
    "peerless/autoscaler": _autoscaler,
    "peerless/reused-address": _reused_address,
}
SCENARIOS = [Scenario(name, [name], run) for name, run in _OPERATIONS.items()]
