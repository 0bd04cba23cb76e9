"""Test which fields a RingPod takes from the webhook's injection and from the kubelet's status."""

import copy
import json
from collections.abc import Iterator
from typing import Any

import jsonpatch
import pytest

from testbed.samples.ring_pods import NOW, stored
from tests.support.allocations import allocated
from webhook.common.names.rings import Ring
from webhook.inject.annotations.context import ONLY_DEFAULT_RING, InjectionContext
from webhook.inject.engine import inject
from webhook.inject.patch import apply
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import PEERS_MANAGER, Owner, RingPod
from webhook.rings.observation.registry import hostname_matches

NOON = NOW.timestamp()
RECORD = "habitat.sh/injected"


def injected(main: dict[str, Any] | None = None, **annotations: str) -> dict[str, Any]:
    """Return an injected, running pod with two containers. `main` has further fields for the Supervisor's container."""
    settings = {"service": "web", "license": "accept-no-persist", "container": "web"} | annotations
    annotated = {f"habitat.sh/{name.replace('_', '-')}": value for name, value in settings.items()}
    pod = {
        "metadata": {"name": "web-0", "namespace": "shop", "annotations": annotated},
        "spec": {"containers": [{"name": "log", "image": "l"}, {"name": "web", "image": "m"} | (main or {})]},
    }
    outcome = inject(pod, InjectionContext("shop", implicit_rings=ONLY_DEFAULT_RING))
    assert outcome.operations, outcome.message()
    running = stored(apply(pod, outcome.operations), "10.1.2.3", owner="web-5d")
    running["metadata"]["ownerReferences"].insert(0, {"apiVersion": "v1", "kind": "Other", "name": "x", "uid": "u0"})
    running["status"]["containerStatuses"].insert(0, {"name": "log", "state": {"running": {"startedAt": "2026-01-01"}}})
    return running


def variables(**values: str) -> list[dict[str, str]]:
    return [{"name": name, "value": value} for name, value in values.items()]


def test_ring_pod_has_the_fields_of_a_running_pod() -> None:
    result = ring_pod(injected(ring="payments", topology="leader"))
    assert (result.namespace, result.name, result.uid, result.resource_version) == (
        "shop",
        "web-0",
        "uid-shop-web-0",
        7,
    )
    assert (result.ring, result.ring_label) == (Ring("shop", "payments"), "payments")
    assert (result.has_peers_file, result.injected, result.has_leader_topology, result.service_group) == (
        True,
        True,
        True,
        "web.default",
    )
    assert (result.address, result.node, result.ready, result.terminating_or_finished, result.live) == (
        "10.1.2.3",
        "node-1",
        True,
        False,
        True,
    )
    assert (result.created, result.running_since, result.has_started) == (NOON - 300, NOON, True)
    assert (result.peers, result.peers_written_at, result.config.generation) == (None, 0.0, None)
    assert result.owner == Owner("apps/v1", "ReplicaSet", "web-5d", "u")
    assert result.path == "/api/v1/namespaces/shop/pods/web-0"


def test_ring_pod_has_the_settings_for_its_leader_and_since_when_it_is_not_ready() -> None:
    pod = injected(topology="leader", leader_appointment="none")
    pod["metadata"]["labels"]["habitat.sh/leader-unhealthy-after"] = "5"
    pod["status"]["conditions"][0] |= {"status": "False", "lastTransitionTime": "2026-03-01T12:00:00Z"}
    result = ring_pod(pod)
    assert (result.controller_picks_leader, result.unhealthy_after, result.unready_since) == (False, 5, NOON)


@pytest.mark.parametrize(
    ("discovery", "ring", "managed"),
    [("dns", Ring("shop", "default"), False), ("none", None, False), ("managed", Ring("shop", "default"), True)],
)
def test_discovery_decides_about_ring_and_list(discovery: str, ring: Ring | None, managed: bool) -> None:
    result = ring_pod(injected(discovery=discovery))
    assert (result.ring, result.has_peers_file) == (ring, managed)


OWN_PORTS = [
    {"name": "gossip-udp", "containerPort": 7000, "protocol": "UDP"},
    {"name": "gossip", "containerPort": 7000},
    {"name": "http", "containerPort": 7001},
]


@pytest.mark.parametrize(
    "main",
    [
        {"args": ["--listen-gossip=0.0.0.0:7000", "--listen-http=0.0.0.0:7001"]},
        {"env": variables(PORT="7000", HAB_LISTEN_GOSSIP="0.0.0.0:$(PORT)", HAB_LISTEN_HTTP="0.0.0.0:7001")},
        {
            "env": variables(HAB_LISTEN_GOSSIP="0.0.0.0:99999", HAB_LISTEN_HTTP="0.0.0.0:99999")
            + variables(HAB_LISTEN_GOSSIP="0.0.0.0:7000", HAB_LISTEN_HTTP="0.0.0.0:7001")
        },
    ],
    ids=["flags", "a reference", "the last entry of two"],
)
def test_ports_that_the_container_sets_are_those_of_its_supervisor(main: dict[str, Any]) -> None:
    result = ring_pod(injected(main=main | {"ports": OWN_PORTS}))
    assert (result.address, result.gateway.port) == ("10.1.2.3:7000", 7001)


def test_default_port_counts_although_an_earlier_variable_names_another() -> None:
    env = variables(HAB_LISTEN_GOSSIP="0.0.0.0:7000") + variables(HAB_LISTEN_GOSSIP="0.0.0.0:9638")
    ports = [{"name": "gossip", "containerPort": 9638, "protocol": "UDP"}]
    assert ring_pod(injected(main={"env": env, "ports": ports})).address == "10.1.2.3"


def test_port_that_was_changed_in_a_copy_of_a_pod_is_the_new_one() -> None:
    """Nothing else changes in the pod, because both ports are declared."""
    ports = [{"containerPort": port, "protocol": protocol} for port in (7000, 7001) for protocol in ("UDP", "TCP")]
    pod = injected(main={"args": ["--listen-gossip=0.0.0.0:7000"], "ports": ports})
    args = pod["spec"]["containers"][1]["args"]
    args[args.index("--listen-gossip=0.0.0.0:7000")] = "--listen-gossip=0.0.0.0:7001"
    again = inject(pod, InjectionContext(namespace="shop"))
    assert again.operations[-1]["path"] == "/metadata/annotations/habitat.sh~1injected"
    assert ring_pod(apply(pod, again.operations)).address == "10.1.2.3:7001"


@pytest.mark.parametrize("port", [0, 65536, -1, True, 7000.5, "7000", None, [7000], {}])
def test_forged_port_is_ignored(port: Any) -> None:
    """Other pods get the address, and their Supervisors exit if its port is invalid."""
    pod = injected()
    record = json.loads(pod["metadata"]["annotations"][RECORD])
    for ports in (port, {"gossip_port": port, "http_port": port}):
        pod["metadata"]["annotations"][RECORD] = json.dumps(record | {"ports": ports})
        result = ring_pod(pod)
        assert (result.injected, result.address, result.gateway.port) == (True, "10.1.2.3", 9631)


def unrecorded(pod: dict[str, Any]) -> dict[str, Any]:
    """Remove the ports from the injection record, as in pods that version 0.1.0 injected."""
    record = json.loads(pod["metadata"]["annotations"][RECORD])
    record.pop("ports", None)
    pod["metadata"]["annotations"][RECORD] = json.dumps(record)
    return pod


def test_port_that_is_not_recorded_is_the_declared_one_or_that_of_the_variable() -> None:
    pod = unrecorded(injected(gossip_port="9700"))
    assert ring_pod(pod).address == "10.1.2.3:9700"
    for port in pod["spec"]["containers"][1]["ports"]:
        port["name"] = port["name"].replace("hab-", "my-")
    assert ring_pod(pod).address == "10.1.2.3:9700"


@pytest.mark.parametrize("port", ["0", "65536", "99999", "²", "", "$(PORT)", "9" * 5000])
def test_variable_without_a_port_is_ignored(port: str) -> None:
    pod = unrecorded(injected())
    env = variables(HAB_LISTEN_GOSSIP=f"0.0.0.0:{port}", HAB_LISTEN_HTTP=f"0.0.0.0:{port}")
    pod["spec"]["containers"][1] = {"name": "web", "env": env}
    assert (ring_pod(pod).address, ring_pod(pod).gateway.port) == ("10.1.2.3", 9631)


def test_address_is_the_ipv4_one_in_any_position() -> None:
    pod = injected()
    pod["status"] |= {"podIP": "fd00::1", "podIPs": [{"ip": "fd00::1"}, {"ip": "10.1.2.3"}]}
    assert ring_pod(pod).address == "10.1.2.3"
    pod["status"]["podIPs"].pop()
    assert (ring_pod(pod).address, ring_pod(pod).live) == ("", False)


def test_ring_pod_has_its_peers_and_when_they_were_written() -> None:
    pod = injected()
    pod["metadata"]["annotations"]["habitat.sh/peers"] = "10.0.0.1\n10.0.0.2"
    pod["metadata"]["managedFields"] = [
        {"manager": "kubelet", "time": "2026-03-01T13:00:00Z"},
        {"manager": PEERS_MANAGER, "time": "2026-03-01T12:00:30Z"},
    ]
    assert (ring_pod(pod).peers, ring_pod(pod).peers_written_at) == (("10.0.0.1", "10.0.0.2"), NOON + 30)
    pod["metadata"]["annotations"]["habitat.sh/peers"] = ""
    assert ring_pod(pod).peers == ()


@pytest.mark.parametrize(
    ("state", "since", "started"),
    [
        ({"state": {"waiting": {"reason": "CreateContainerConfigError"}}, "restartCount": 0}, None, False),
        ({"state": {"waiting": {"reason": "CrashLoopBackOff"}}, "restartCount": 3}, None, True),
        ({"state": {"terminated": {"exitCode": 86}}, "restartCount": 0}, None, True),
        ({"state": {"running": {"startedAt": "2026-03-01T12:00:00Z"}}, "restartCount": 1}, NOON, True),
    ],
)
def test_ring_pod_knows_whether_its_supervisor_runs_and_has_ever_started(
    state: dict[str, Any], since: float | None, started: bool
) -> None:
    pod = injected()
    pod["status"]["containerStatuses"][1] = {"name": "web"} | state
    assert (ring_pod(pod).running_since, ring_pod(pod).has_started) == (since, started)
    assert ring_pod(pod).lacks_reference == (not started)


def test_terminating_or_finished_pod_is_not_live() -> None:
    terminating, ended = injected(), injected()
    terminating["metadata"]["deletionTimestamp"] = "2026-03-01T12:30:00Z"
    ended["status"]["phase"] = "Succeeded"
    assert [(m.terminating_or_finished, m.live) for m in map(ring_pod, (terminating, ended))] == [
        (True, False),
        (True, False),
    ]


def test_ring_pod_has_its_mounts_and_its_key() -> None:
    result = ring_pod(injected(config_map="web-config", ring_key="managed", ring="payments"))
    assert (result.config.map, result.config.secret) == ("web-config", "")
    assert result.key.secret == "habitat-ring-payments-key"
    assert ring_pod(injected(config_secret="hidden")).config.secret == "hidden"
    assert ring_pod(injected(ring_key="none")).key.secret == ""


@pytest.mark.parametrize("label", ["a.b.c", "UPPER", "-x", ".", "x."])
def test_invalid_ring_label_yields_no_ring(label: str) -> None:
    assert ring_pod({"metadata": {"labels": {"habitat.sh/ring": label}}}).ring is None


@pytest.mark.parametrize("odd", [{}, {"metadata": None}, {"metadata": {"labels": 3}, "status": [], "spec": "x"}])
def test_malformed_object_raises_no_exception(odd: dict[str, Any]) -> None:
    assert not ring_pod(odd).live


def test_bare_pod_owns_itself() -> None:
    assert ring_pod({"metadata": {"name": "x", "uid": "u"}}).owner == Owner("v1", "Pod", "x", "u")


@pytest.mark.parametrize(("reason", "is_lost"), [({}, True), ({"reason": "ReadinessGatesNotReady"}, False)])
def test_pod_with_a_readiness_gate_shows_a_lost_node_unless_the_gate_is_closed(reason, is_lost) -> None:
    pod = injected()
    pod["spec"]["readinessGates"] = [{"conditionType": "example.com/registered"}]
    ready = {"type": "Ready", "status": "False", **reason}
    pod["status"]["conditions"] = [ready, {"type": "ContainersReady", "status": "True"}]
    assert ring_pod(pod).node_lost == is_lost


@pytest.mark.parametrize(
    ("package", "arguments", "ignores"),
    [
        ("core/redis", [], True),
        ("core/redis", ["--config-from=/hooks"], False),
        ("core/postgresql15", ["--config-from=/hooks"], True),
        ("acme/redis", [], False),
    ],
)
def test_only_the_known_hooks_of_a_database_ignore_elections(package, arguments, ignores) -> None:
    pod = injected({"args": arguments}, package=package, service=package.partition("/")[2], topology="leader")
    assert ring_pod(pod).ignores_elections == ignores


def test_irrelevant_update_yields_an_equal_ring_pod() -> None:
    pod = injected()
    before = ring_pod(pod)
    pod["metadata"]["resourceVersion"] = "18"
    pod["status"]["conditions"].append({"type": "ContainersReady", "status": "True"})
    assert ring_pod(pod) == before
    assert ring_pod(pod).resource_version == 18


def test_ten_thousand_ring_pods_fit_into_30_mb() -> None:
    pod = injected()

    def read() -> list[RingPod]:
        kept = []
        for number in range(200):
            pod["metadata"] |= {"name": f"web-{number}", "uid": f"00000000-0000-0000-0000-{number:012}"}
            pod["status"]["podIPs"][0]["ip"] = f"10.1.{number >> 8}.{number & 255}"
            kept.append(ring_pod(copy.deepcopy(pod)))
        return kept

    kept, size, _ = allocated(read)
    assert size / len(kept) < 3000  # bytes: 30 MB for ten thousand


def string_pointers(value: Any, path: str = "") -> Iterator[str]:
    """Yield the JSON pointer of each string."""
    if isinstance(value, str):
        yield path
    for key, part in value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ():
        yield from string_pointers(part, f"{path}/{str(key).replace('/', '~1')}")


@pytest.mark.parametrize("source", ["config_map", "config_secret"])
def test_ring_pod_stays_small_however_much_a_tenant_writes(source: str) -> None:
    """The API server limits names and labels, and all annotations to 256 KiB in total, but not most other strings."""
    pod = injected(**{source: "web-config"})
    pod["metadata"]["annotations"] |= {"habitat.sh/peers": "", "habitat.sh/config-generation": ""}
    for path in string_pointers(pod):
        if path.startswith(("/metadata/annotations", "/metadata/ownerReferences", "/spec")):
            large = jsonpatch.apply_patch(pod, [{"op": "replace", "path": path, "value": "1\n" * 30_000}])
            assert len(repr(ring_pod(large))) < 3000, path


@pytest.mark.parametrize(("reported", "matches"), [("shop.example", True), ("web-0", True), ("web-1", False)])
def test_supervisor_is_recognized_whether_or_not_its_kubelet_overrides_the_host_name(reported, matches):
    pod = injected()
    pod["spec"]["hostnameOverride"] = "shop.example"
    assert hostname_matches(ring_pod(pod), reported) == matches
