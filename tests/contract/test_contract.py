"""The injected command line and environment, as the Supervisor reads them (docs/notes/supervisor.md)."""

from __future__ import annotations

from typing import Any

import pytest

from tests.contract.making import args, env, outcome_of, ready
from tests.supervisor.startup import RING_KEY, Image, World
from webhook.inject import Reason


@pytest.mark.parametrize(
    ("annotations", "flag", "value"),
    [
        ({"group": "blue"}, "group", "blue"),
        ({"org": "acme"}, "org", "acme"),
        ({"topology": "leader"}, "topology", "leader"),
        ({"update-strategy": "rolling"}, "strategy", "rolling"),
        ({"update-strategy": "rolling", "update-condition": "track-channel"}, "update-condition", "track-channel"),
        ({"channel": "stable"}, "channel", "stable"),
        ({"builder-url": "https://bldr.example.com"}, "url", "https://bldr.example.com"),
        ({"bind": "a:b.c, d:e.f@g"}, "bind", ("a:b.c", "d:e.f@g")),
        ({"binding-mode": "relaxed"}, "binding-mode", "relaxed"),
        ({"health-check-interval": "5"}, "health-check-interval", 5),
        ({"shutdown-timeout": "7"}, "shutdown-timeout", 7),
        ({"service-update-period": "90"}, "service-update-period", 90),
        ({"log-format": "json"}, "json-logging", True),
        ({"event-meta": "a=b,c=d"}, "event-meta", ("a=b", "c=d")),
        ({"gossip-port": "7001"}, "listen-gossip", ("0.0.0.0", 7001)),
        ({"http-port": "7002"}, "listen-http", ("0.0.0.0", 7002)),
        ({"ctl-port": "7003"}, "listen-ctl", ("127.0.0.1", 7003)),
        ({"ring-key": "key-secret"}, "ring-key", RING_KEY),
        ({"ring-key": "managed"}, "ring-key", RING_KEY),
        ({"discovery": "none"}, "local-gossip-mode", True),
        ({"peer": "10.0.0.1, hab.example.com:99"}, "peer", (("10.0.0.1", 9638), ("hab.example.com", 99))),
        ({"discovery": "dns"}, "peer", (("habitat-ring-default.default.svc.cluster.local", 9638),)),
        ({"discovery": "dns", "gossip-port": "70"}, "peer", (("habitat-ring-default.default.svc.cluster.local", 70),)),
        ({"discovery": "dns", "ring": "pay"}, "peer", (("habitat-ring-pay.default.svc.cluster.local", 9638),)),
        ({"discovery": "dns", "ring": "pay.default"}, "peer", (("habitat-ring-pay.default.svc.cluster.local", 9638),)),
    ],
)
def test_annotation_arrives_as_the_flag_it_stands_for(annotations: dict[str, str], flag: str, value: object) -> None:
    for container in (
        {},
        args("run", "core/web"),
        args("--permanent-peer"),
        args("run", "core/web", "-v", "--no-color"),
    ):
        assert ready(container, annotations).supervisor.flags[flag] == value


def test_event_stream_arrives_with_its_token() -> None:
    stream = {
        "event-stream-url": "nats://automate.example.com:4222",
        "event-stream-application": "shop",
        "event-stream-environment": "prod",
        "event-stream-site": "berlin",
        "event-stream-token-secret": "automate",
    }
    flags = ready({}, stream).supervisor.flags
    assert flags["event-stream-url"] == "nats://automate.example.com:4222"
    assert flags["event-stream-site"] == "berlin"
    assert flags["event-stream-token"] == "token-of-automate"


# --- package, service, args of every shape -------------------------------------------------------------------------


def test_service_is_inferred_from_the_containers_own_words() -> None:
    made = ready(args("run", "acme/shop", "--group", "blue"), {"service": "", "inject": "true"})
    assert made.labels["habitat.sh/service"] == "shop"
    assert made.labels["habitat.sh/group"] == "blue"


def test_run_without_a_package_is_completed_or_refused() -> None:
    assert ready(args("run", "--no-color"), {"package": "core/web"}).supervisor.ident == "core/web"
    assert outcome_of(args("run", "--no-color")).reason is Reason.INVALID


LEGACY = Image(ident="core/web", version=(0, 55, 0))


def test_legacy_start_gets_no_flag_that_its_image_does_not_know() -> None:
    """`start` was the word of images up to 0.55; --sys-ip-address came with 0.90, and is fatal there."""
    made = ready(args("start", "core/web"), {"topology": "leader"}, image=LEGACY)
    assert (made.supervisor.ident, made.supervisor.flags["topology"]) == ("core/web", "leader")


def test_images_own_entrypoint_as_a_command_gets_args() -> None:
    assert ready({"command": ["/init.sh"]}).supervisor.ident == "core/web"
    assert ready({"command": ["/init.sh"], "args": ["run", "core/web"]}).supervisor.ident == "core/web"


# --- the user's own flags win --------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("words", "annotations", "flag", "value"),
    [
        (["--group", "blue"], {"group": "green"}, "group", "blue"),
        (["--group=blue"], {"group": "green"}, "group", "blue"),
        (["-t", "leader"], {"topology": "standalone"}, "topology", "leader"),
        (["-tleader"], {"topology": "standalone"}, "topology", "leader"),
        (["-s", "none"], {"update-strategy": "rolling"}, "strategy", "none"),
        (["-u", "https://a.example"], {"builder-url": "https://b.example"}, "url", "https://a.example"),
        (["-vt=leader"], {"topology": "standalone"}, "topology", "leader"),
        (["--health-check-interval", "9"], {"health-check-interval": "5"}, "health-check-interval", 9),
        (["--listen-http=0.0.0.0:8080"], {"http-port": "7002"}, "listen-http", ("0.0.0.0", 8080)),
        (["--listen-gossip=0.0.0.0:8081"], {"gossip-port": "7001"}, "listen-gossip", ("0.0.0.0", 8081)),
        (["--listen-ctl", "127.0.0.1:8082"], {"ctl-port": "7003"}, "listen-ctl", ("127.0.0.1", 8082)),
        (["--sys-ip-address=192.0.2.1"], {}, "sys-ip-address", "192.0.2.1"),
        (["--json-logging"], {"log-format": "json"}, "json-logging", True),
        (["--channel", "dev"], {"channel": "stable"}, "channel", "dev"),
    ],
)
def test_users_flag_wins_over_the_annotation(
    words: list[str], annotations: dict[str, str], flag: str, value: object
) -> None:
    for shape in ([], ["run", "core/web"]):
        made = ready(args(*shape, *words), annotations)
        assert made.supervisor.flags[flag] == value


def test_users_binds_and_the_annotated_ones_add_up() -> None:
    made = ready(args("run", "core/web", "--bind", "a:b.c", "--no-color"), {"bind": "a:b.c,d:e.f"})
    assert set(made.supervisor.flags["bind"]) == {"a:b.c", "d:e.f"}


@pytest.mark.parametrize(
    "words",
    [
        ["--peer", "10.0.0.1"],
        ["--peer-watch-file=/etc/peers"],
        ["--local-gossip-mode"],
        ["--listen-gossip=0.0.0.0:8638"],
    ],
)
@pytest.mark.parametrize(
    "annotations",
    [{"discovery": "none"}, {"discovery": "dns"}, {"discovery": "managed", "gossip-port": "7001"}],
    ids=str,
)
def test_no_two_ways_to_peers_are_ever_given(words: list[str], annotations: dict[str, str]) -> None:
    """Peer, peer-watch-file and local-gossip-mode exclude each other, the last one listen-gossip too: exit 2."""
    container = args(*words)
    if outcome_of(container, annotations).reason is Reason.INJECTED:
        ready(container, annotations)


@pytest.mark.parametrize("words", [["--peer-watch-file=/etc/peers"], ["--peer=10.0.0.9"], ["--local-gossip-mode"]])
def test_annotated_peer_yields_to_the_users_own_way_with_a_warning(words: list[str]) -> None:
    """docs/what-is-injected.md: the user always wins; where that contradicts an annotation a warning says so."""
    made = ready(args(*words), {"peer": "10.0.0.1"})
    assert any("peer" in warning or "gossip" in warning for warning in made.outcome.warnings)


@pytest.mark.parametrize("flag", ["--bind", "--event-meta"])
def test_ident_that_a_flag_swallows_is_refused(flag: str) -> None:
    """`run --bind a:b.c core/web` is exit 2 by itself; completing it with a package makes it no better."""
    value = {"--bind": "a:b.c", "--event-meta": "a=b"}[flag]
    for chosen in ({}, {"package": "core/web"}):
        assert outcome_of(args("run", flag, value, "core/web"), chosen).reason is Reason.INVALID


# --- the user's own variables win ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("variable", "value", "annotations", "flag", "seen"),
    [
        ("HAB_LISTEN_HTTP", "0.0.0.0:8080", {"http-port": "7002"}, "listen-http", ("0.0.0.0", 8080)),
        ("HAB_LISTEN_GOSSIP", "0.0.0.0:8081", {"gossip-port": "7001"}, "listen-gossip", ("0.0.0.0", 8081)),
        ("HAB_LISTEN_CTL", "127.0.0.1:8082", {"ctl-port": "7003"}, "listen-ctl", ("127.0.0.1", 8082)),
        ("HAB_RING_KEY", RING_KEY, {"ring-key": "other"}, "ring-key", RING_KEY),
    ],
)
def test_users_variable_wins_over_the_annotation(
    variable: str, value: str, annotations: dict[str, str], flag: str, seen: object
) -> None:
    assert ready(env(**{variable: value}), annotations).supervisor.flags[flag] == seen


@pytest.mark.parametrize(
    "entry",
    [
        {"name": "POD_IP", "value": "$(STATUS_IP)"},
        {"name": "POD_IP", "value": "web-0.web"},
        {"name": "POD_IP", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
        {"name": "POD_IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIPs"}}},
        {"name": "POD_IP", "valueFrom": {"configMapKeyRef": {"name": "net", "key": "ip"}}},
    ],
    ids=str,
)
def test_variable_pod_ip_of_the_users_never_breaks_the_command_line(entry: dict[str, Any]) -> None:
    """--sys-ip-address takes a bare address only; what the user keeps in POD_IP is the user's affair."""
    made = ready({"env": [entry]})
    assert made.container["env"][0] == entry


def test_variable_pod_ip_that_is_the_address_is_used() -> None:
    entry = {"name": "POD_IP", "valueFrom": {"fieldRef": {"apiVersion": "v1", "fieldPath": "status.podIP"}}}
    assert ready({"env": [entry]}).supervisor.flags["sys-ip-address"] == World().pod_ip


def test_ring_and_ring_key_are_never_given_together() -> None:
    """HAB_RING with HAB_RING_KEY is exit 2."""
    for container in (env(HAB_RING="x"), args("--ring=x"), args("-r", "x")):
        outcome = outcome_of(container, {"ring-key": "managed"})
        assert outcome.reason is Reason.INVALID or "ring-key" not in str(outcome.operations)
