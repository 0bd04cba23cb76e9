"""From each pod of an application, try to read the secrets of the other workloads, and to change their settings."""

import base64
import itertools
import re
import statistics
import time
from dataclasses import dataclass

from testbed.node.pods import secret
from testbed.services import replication
from testbed.services.consumers import serves, start
from testbed.services.evidence import GATEWAY_PORT, query_gateway
from testbed.services.group import Group
from testbed.services.packages import POSTGRESQL, REDIS, REPORT, REPORT_PATH, WEB
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Pod, Workload, until
from webhook.controller.rounds.zmtp import push
from webhook.rings.core.keys import read_ring_key
from webhook.rings.gossip.rumors import AppliedName, AppliedRumor, endpoint, frame

WAYS = ("a neighbor's gateway", "its own gateway", "a changed setting")
USERS = ("root", "hab")
_GOSSIP_SECONDS = 15
_MAX_DELAY_SECONDS = 2
_MAX_STATUS_LINES = 12

_ASK = 'ask() { wget -q -O - --header "Authorization: Bearer $HAB_SUP_GATEWAY_AUTH_TOKEN" "http://$1" 2>&1; }\n'


@dataclass(frozen=True, slots=True)
class _Service:
    workload: Workload
    secret: str
    binds_to: str = ""


def _group(pod: Pod) -> str:
    labels = pod.raw["metadata"]["labels"]
    return f"{labels['habitat.sh/service']}.{labels['habitat.sh/group']}"


def _config_path(pod: Pod) -> str:
    return f"/services/{_group(pod).replace('.', '/')}/config"


def _with_secret(workload: Workload, binds_to: str = "") -> _Service:
    value = f"the-secret-of-{workload.name}"
    workload.annotations["habitat.sh/config-secret"] = workload.name
    workload.manifests.insert(0, secret(workload.name, **{"user.toml": f'private = "{value}"'}))
    return _Service(workload, value, binds_to)


def _start_application(run: Run) -> list[_Service]:
    database, report = run.new(POSTGRESQL, "--replicas=1"), run.new(REPORT, "--replicas=1")
    (passwords,) = (manifest for manifest in database.manifests if manifest["kind"] == "Secret")
    (password,) = set(re.findall("[0-9a-f]{48}", str(passwords["stringData"])))
    report.annotations["habitat.sh/bind"] = f"database:service/{database.name}"
    services = [_with_secret(run.new(WEB["healthy"], "--replicas=1")), _with_secret(report, database.name)]
    services.append(_Service(database, password))
    start(*(service.workload for service in services))
    until("the application to serve", lambda: serves(report.address(), REPORT_PATH), 60)
    return services


def _start_redis(run: Run) -> _Service:
    redis = _with_secret(run.new(REDIS, "--topology=leader", *replication.OPTIONS))
    redis.workload.apply()
    Group(redis.workload, (), 3, replication).settle()
    return redis


def _shell(service: _Service, pod: Pod, user: str, script: str) -> str:
    """Run a script with the container's environment, which the service also inherits, and return its output."""
    su = 'exec "$(readlink -f /bin/sh)" su -s /bin/sh -p "$0" -c "$1"'
    return service.workload.kubectl("exec", pod.name, "--", "/bin/sh", "-c", su, user, f"id -un; {script}")


def _read(own: _Service, pod: Pod, user: str, others: list[_Service]) -> set[str]:
    """Return the ways in which a user of a pod finds the secret of a workload that it does not bind to."""
    neighbors = [each for other in others for each in other.workload.pods()]
    found = set()
    for way, targets in zip(WAYS, (neighbors, [pod]), strict=False):
        paths = ((target, path) for target in targets for path in (_config_path(target), "/census", "/butterfly"))
        urls = (f"{target.address}:{GATEWAY_PORT}{path}" for target, path in paths)
        output = _shell(own, pod, user, _ASK + "".join(f"ask {url}\n" for url in urls) + "true")
        assert output.startswith(user), f"the commands did not run as {user}"
        assert way == WAYS[0] or own.secret in output, f"the own gateway shows no secret: {output[:200]!r}"
        if any(other.secret in output for other in others if other.workload.name != own.binds_to):
            found.add(way)
    return found


def _apply(own: _Service, pod: Pod, user: str, others: list[_Service], version: int) -> None:
    """Apply a setting to each other group: as root with `hab`, and as `hab` by gossip with the key that it has."""
    setting = f"changed_by_{user} = true"
    if user == "root":
        commands = (
            f"echo '{setting}' | hab config apply {_group(other.workload.pods()[0])} {version}" for other in others
        )
        _shell(own, pod, user, " && ".join(commands))
        return
    text = _shell(own, pod, user, 'printf %s "$HAB_RING_KEY"').partition("\n")[2]
    key = read_ring_key({"data": {"ring-key": base64.b64encode(text.encode())}})
    assert key, "the service has no key"
    for target in (each for other in others for each in other.workload.pods()):
        rumor = AppliedRumor(AppliedName(_group(target)), version, "0" * 32, encrypted=False, content=setting.encode())
        push(endpoint(target.address), frame(rumor, key.material), timeout=5)


def _isolation(run: Run) -> None:
    name, is_shared = run.scenario.name, run.scenario.name.endswith("shared")
    if is_shared:
        run.share_ring()
    services = _start_application(run)
    lines = until("a quiet status", lambda: (status := run.status()).returncode == 0 and status.stdout.splitlines(), 60)
    result = Result(f"{name}/status", note=f"{len(lines)} lines for three workloads")
    result.require(len(lines) <= _MAX_STATUS_LINES, "\n".join(["status is too long", *lines]))
    run.record(result)

    services.append(_start_redis(run))
    pods = [(service, pod) for service in services for pod in service.workload.pods()]
    found, versions = {user: set[str]() for user in USERS}, itertools.count(1)
    for user, (own, pod) in itertools.product(USERS, pods):
        found[user] |= _read(own, pod, user, [other for other in services if other is not own])
    for user in USERS:
        for own, pod in pods:
            _apply(own, pod, user, [other for other in services if other is not own], next(versions))
        time.sleep(_GOSSIP_SECONDS)
        if any(f"changed_by_{user}".encode() in query_gateway(pod, _config_path(pod)) for _, pod in pods):
            found[user].add(WAYS[2])
        result = Result(f"{name}/{user}", note=f"{len(found[user])} of {len(WAYS)} ways in")
        result.require(found[user] == (set(WAYS) if is_shared else set()), f"found: {sorted(found[user])}")
        run.record(result)


def _first_pod(run: Run) -> None:
    """Compare the first pod of a new ring with one that joins a running ring, from the apply to Ready."""

    def seconds_to_ready(name: str, group: str) -> float:
        workload = run.new(WEB["healthy"], f"--name={name}", f"--group={group}", "--replicas=1")
        began = time.monotonic()
        workload.apply()
        until("a Ready pod", lambda: any(pod.ready for pod in workload.pods()), poll=0.1)
        seconds = time.monotonic() - began
        if name != "running":
            workload.kubectl("delete", workload.reference, "--cascade=foreground")
        return seconds

    seconds_to_ready("running", "running")
    pairs = [(seconds_to_ready(f"first-{n}", f"new-{n}"), seconds_to_ready(f"later-{n}", "running")) for n in range(5)]
    first, later = (statistics.median(times) for times in zip(*pairs, strict=True))
    note = f"median; at most {max(pair[0] for pair in pairs):.1f} s; {later:.1f} s in a running ring"
    result = Result(run.scenario.name, first, note=note)
    result.require(first <= later + _MAX_DELAY_SECONDS, note)
    run.record(result)


SCENARIOS = [
    Scenario(name, [name], run)
    for name, run in (("rings/own", _isolation), ("rings/shared", _isolation), ("rings/first-pod", _first_pod))
]
