"""The injected command line and environment, as the Supervisor reads them (testbed/supervisor.md)."""

from typing import Any

import pytest

from testbed.supervisor.startup import RING_KEY, Image, World
from tests.contract.helpers import args, env, outcome_of, ready
from webhook.inject.reasons import Reason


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
    result = ready(args("run", "acme/shop", "--group", "blue"), {"service": "", "inject": "true"})
    assert result.labels["habitat.sh/service"] == "shop"
    assert result.labels["habitat.sh/group"] == "blue"


LEGACY = Image(ident="core/web", version=(0, 55, 0))


def test_legacy_start_gets_no_flag_that_its_image_does_not_know() -> None:
    """Images up to 0.55 use `start`, and exit if they get --sys-ip-address, which was added in 0.90."""
    result = ready(args("start", "core/web"), {"topology": "leader"}, image=LEGACY)
    assert (result.supervisor.ident, result.supervisor.flags["topology"]) == ("core/web", "leader")


def test_images_own_entrypoint_as_a_command_gets_args() -> None:
    assert ready({"command": ["/init.sh"]}).supervisor.ident == "core/web"
    assert ready({"command": ["/init.sh"], "args": ["run", "core/web"]}).supervisor.ident == "core/web"


# --- the user's own flags and variables win ------------------------------------------------------------------------

ADDRESS = {"apiVersion": "v1", "fieldPath": "status.podIP"}


@pytest.mark.parametrize(
    ("container", "annotations", "flag", "value"),
    [
        (args("--group", "blue"), {"group": "green"}, "group", "blue"),
        (args("--group=blue"), {"group": "green"}, "group", "blue"),
        (args("-t", "leader"), {"topology": "standalone"}, "topology", "leader"),
        (args("-tleader"), {"topology": "standalone"}, "topology", "leader"),
        (args("-s", "none"), {"update-strategy": "rolling"}, "strategy", "none"),
        (args("-u", "https://a.example"), {"builder-url": "https://b.example"}, "url", "https://a.example"),
        (args("-vt=leader"), {"topology": "standalone"}, "topology", "leader"),
        (args("--health-check-interval", "9"), {"health-check-interval": "5"}, "health-check-interval", 9),
        (args("--listen-http=0.0.0.0:8080"), {"http-port": "7002"}, "listen-http", ("0.0.0.0", 8080)),
        (args("--listen-gossip=0.0.0.0:8081"), {"gossip-port": "7001"}, "listen-gossip", ("0.0.0.0", 8081)),
        (args("--listen-ctl", "127.0.0.1:8082"), {"ctl-port": "7003"}, "listen-ctl", ("127.0.0.1", 8082)),
        (args("--sys-ip-address=192.0.2.1"), {}, "sys-ip-address", "192.0.2.1"),
        (args("--json-logging"), {"log-format": "json"}, "json-logging", True),
        (args("--channel", "dev"), {"channel": "stable"}, "channel", "dev"),
        (env(HAB_LISTEN_HTTP="0.0.0.0:8080"), {"http-port": "7002"}, "listen-http", ("0.0.0.0", 8080)),
        (env(HAB_LISTEN_GOSSIP="0.0.0.0:8081"), {"gossip-port": "7001"}, "listen-gossip", ("0.0.0.0", 8081)),
        (env(HAB_LISTEN_CTL="127.0.0.1:8082"), {"ctl-port": "7003"}, "listen-ctl", ("127.0.0.1", 8082)),
        (env(HAB_RING_KEY=RING_KEY), {"ring-key": "other"}, "ring-key", RING_KEY),
        ({"env": [{"name": "POD_IP", "valueFrom": {"fieldRef": ADDRESS}}]}, {}, "sys-ip-address", World().pod_ip),
    ],
)
def test_users_flag_or_variable_wins_over_the_annotation(
    container: dict[str, Any], annotations: dict[str, str], flag: str, value: object
) -> None:
    for shape in ([], ["run", "core/web"]):
        result = ready(container | args(*shape, *container.get("args", ())), annotations)
        assert result.supervisor.flags[flag] == value


def test_users_binds_and_the_annotated_ones_add_up() -> None:
    result = ready(args("run", "core/web", "--bind", "a:b.c", "--no-color"), {"bind": "a:b.c,d:e.f"})
    assert set(result.supervisor.flags["bind"]) == {"a:b.c", "d:e.f"}


@pytest.mark.parametrize("own", ["--peer=10.0.0.9", "--peer-watch-file=/etc/peers", "--local-gossip-mode"])
@pytest.mark.parametrize("option", ["discovery=none", "discovery=dns", "discovery=managed", "peer=10.0.0.1"])
def test_users_discovery_flag_replaces_the_annotated_one_with_a_warning(own: str, option: str) -> None:
    """The three flags exclude each other: exit 2."""
    name, value = option.split("=")
    result = ready(args(own), {name: value})
    same = (own, value) == ("--local-gossip-mode", "none")
    assert any(f"overrides the annotation habitat.sh/{name}" in text for text in result.outcome.warnings) is not same


def test_users_gossip_address_is_never_given_together_with_local_gossip() -> None:
    own = args("--listen-gossip=0.0.0.0:8638")
    ready(own, {"discovery": "dns"})
    assert outcome_of(own, {"discovery": "none"}).reason is Reason.INVALID


@pytest.mark.parametrize("flag", ["--bind", "--event-meta"])
def test_ident_that_a_flag_swallows_is_refused(flag: str) -> None:
    """`run --bind a:b.c core/web` is exit 2 by itself; adding a package does not help."""
    value = {"--bind": "a:b.c", "--event-meta": "a=b"}[flag]
    for chosen in ({}, {"package": "core/web"}):
        assert outcome_of(args("run", flag, value, "core/web"), chosen).reason is Reason.INVALID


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
    """--sys-ip-address accepts only an IP address, but the user's POD_IP may hold anything."""
    result = ready({"env": [entry]})
    assert result.container["env"][0] == entry


def test_ring_and_ring_key_are_never_given_together() -> None:
    """HAB_RING with HAB_RING_KEY is exit 2."""
    for container in (env(HAB_RING="x"), args("--ring=x"), args("-r", "x")):
        outcome = outcome_of(container, {"ring-key": "managed"})
        assert outcome.reason is Reason.INVALID or "ring-key" not in str(outcome.operations)
