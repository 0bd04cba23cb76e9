"""Valid and invalid values of habitat.sh/* annotations, and a Hypothesis strategy for sets without contradictions."""

from typing import Any

from hypothesis import strategies as st

PREFIX = "habitat.sh/"

GOOD: dict[str, tuple[str, ...]] = {
    "group": ("default", "blue", "team_1"),
    "org": ("acme",),
    "topology": ("standalone", "leader"),
    "channel": ("stable", "acceptance.1"),
    "builder-url": ("https://bldr.example.com/v1",),
    "builder-auth-secret": ("builder-token",),
    "bind": (
        "db:postgresql.default",
        "db:postgresql.default, cache:redis.blue@acme",
        "db:service/pg, q:service/q.infra",
        "api:service/api:http, q:service/q.infra:5672",
    ),
    "binding-mode": ("strict", "relaxed"),
    "config": ("port = 8080", '[a]\nb = "ü"\nc = "$(PORT) $$"', '{"port": 8080}'),
    "config-from-env": ("node.name=POD_NAME", "a.address=POD_IP, name=POD_NAME"),
    "resolve-members": ("true", "false"),
    "wait-for-ring": ("true", "false"),
    "config-update": ("live", "rollout"),
    "ring": ("default", "payments-2", "payments-2.default"),
    "ring-key": ("managed", "payments-key"),
    "http-port": ("9631", "19631"),
    "ctl-port": ("9632", "19632"),
    "probes": ("none", "readiness", "readiness,startup,liveness"),
    "leader-appointment": ("managed", "none"),
    "leader-unhealthy-after": ("60",),
    "leader-fenced-after": ("12",),
    "stateless": ("true", "false"),
    "checks-replication": ("true", "false"),
    "ready-port": ("auto", "none", "8080"),
    "pre-stop-sleep": ("0", "10"),
    "health-check-interval": ("1", "30"),
    "shutdown-timeout": ("8",),
    "restart-delay": ("0", "10"),
    "service-update-period": ("60", "300"),
    "log-format": ("text", "json"),
    "event-stream-site": ("berlin",),
    "event-meta": ("team=shop", "team=shop,tier=1"),
    "license": ("accept-no-persist",),
    "inject": ("true",),
}
"""Valid values of the options that can be combined freely."""

GROUPS: dict[str, tuple[dict[str, str], ...]] = {
    "discovery": (
        {"gossip-port": "19638"},
        {"discovery": "managed"},
        {"discovery": "dns"},
        {"discovery": "services"},
        {"discovery": "external", "peer": "hab.example.com:9638"},
        {"peer": "10.0.0.1,10.0.0.2:99"},
        {"discovery": "none"},
    ),
    "configuration": ({"config-secret": "web-config"}, {"config-map": "web.config"}),
    "gateway": ({"gateway-auth-secret": "gateway-token"}, {"gateway-auth": "managed"}, {"gateway-auth": "none"}),
    "files": ({"files-secret": "web-files"},),
    "update": ({"update-strategy": "rolling", "update-condition": "track-channel"}, {"update-strategy": "none"}),
    "events": (
        {
            "event-stream-url": "automate.example.com:4222",
            "event-stream-application": "shop",
            "event-stream-environment": "prod",
            "event-stream-token-secret": "automate",
        },
    ),
}
"""Options that require or exclude each other. A pod gets at most one set from each group."""

BAD: dict[str, tuple[str, ...]] = {
    "service": ("a b", "-web", "web.1", "w" * 64, "../web"),
    "package": ("redis", "core/", "/redis", "core/redis/1/2/3", "Core/redis", "core/redis/1/x", "core/re dis"),
    "group": ("a.b", "a@b", "a#b", "-a", "config", "health", "a b", "blue\n"),
    "org": ("a@b", "a b"),
    "topology": ("Leader", "ring", "leader "),
    "channel": ("-x", "a b", "a/b"),
    "builder-url": ("bldr.example.com", "https://", "ftp://a", "https://a b"),
    "builder-auth-secret": ("Token", "a/b", "-a"),
    "bind": (
        ",",
        "db",
        "db:redis",
        "db:redis.default.x",
        "a:b:c.d",
        "db:-",
        "db:service/",
        "db:service/a.b.c",
        "db:service/a:",
        "db:service/a:0",
        "db:service/a:65536",
        "db:service/a:b.c",
        "db:a.b:80",
    ),
    "binding-mode": ("loose",),
    "config": ("port =", "[a\n", "\0", "a = 1\na = 2", '{"a":}'),
    "config-from-env": (",", "a", "a=", "=POD_IP", "a..b=POD_IP", "a = POD_IP", "a=$(POD_IP)", "a=db-password"),
    "config-secret": ("A", "a b"),
    "config-map": ("A", "a b"),
    "resolve-members": ("etcd-members",),
    "wait-for-ring": ("30s", "maybe"),
    "config-update": ("Rollout", "restart"),
    "files-secret": ("A",),
    "data-claim": ("A",),
    "data-volume": ("A",),
    "ring": ("Payments", "a.b.c", "a.", ".default", "a.B", "a" * 51, "a" * 50 + "." + "b" * 13, "-a", "a_b"),
    "ring-key": ("My Key",),
    "discovery": ("auto", "Managed"),
    "peer": (",", "fd00::1", "[fd00::1]:9638", "a b:c", "10.0.0.1:0", "10.0.0.1:70000"),
    "container": ("nobody", "A"),
    "entrypoint": ("mine",),
    "gossip-port": ("0", "65536", "-1", "96 38", "9638.0", "0x25a6", "09638"),
    "http-port": ("0", "99999", "http"),
    "ctl-port": ("0", "ctl"),
    "probes": ("ready", "none,readiness", "readiness;liveness"),
    "gateway-auth": ("true", "Managed", "gateway-token"),
    "gateway-auth-secret": ("A",),
    "license": ("yes", "deny", "Accept"),
    "leader-appointment": ("None", "ring"),
    "leader-unhealthy-after": ("0", "1m"),
    "leader-fenced-after": ("0", "12s"),
    "stateless": ("yes",),
    "checks-replication": ("yes",),
    "ready-port": ("0", "65536", "HTTP", "http-", "80,443"),
    "pre-stop-sleep": ("-1", "00", "2s", "3601"),
    "health-check-interval": ("0", "-5", "30s", "1.5", "99999999999"),
    "shutdown-timeout": ("0", "8s", "4294967296"),
    "restart-delay": ("-1", "10s", "3601"),
    "service-update-period": ("0", "x"),
    "event-stream-application": ("a b", "-a"),
    "event-stream-environment": ("a b",),
    "event-stream-site": ("a b",),
    "event-stream-url": ("a b:1",),
    "event-stream-token-secret": ("A",),
    "event-meta": ("k", "k=", "=v", "k=v=w"),
    "log-format": ("xml",),
    "update-strategy": ("sometimes",),
    "update-condition": ("newest",),
    "inject": ("yes", "True", "1"),
}
"""For every annotation, values that must be refused."""


_SOME = st.lists(st.sampled_from(sorted(GOOD)), max_size=8, unique=True)
_SOME_GROUPS = st.lists(st.sampled_from(sorted(GROUPS)), max_size=3, unique=True)


@st.composite
def annotations_for(
    draw: st.DrawFn, pod: dict[str, Any], target: str, ident: str, *, suit_args: bool
) -> dict[str, str]:
    """Draw consistent annotations for a pod whose target container's image was exported for `ident`.

    With `suit_args`, they leave discovery unset if the container's own args configure it.
    """
    name = ident.split("/")[1]
    chosen: dict[str, str] = {"service": name, "license": "accept-no-persist"}
    if draw(st.integers(0, 3)) == 0:
        chosen["package"] = draw(st.sampled_from((ident, "/".join(ident.split("/")[:2]))))
    for option in draw(_SOME):
        chosen[option] = draw(st.sampled_from(GOOD[option]))
    for group in draw(_SOME_GROUPS):
        if group == "discovery" and suit_args and _finds_peers_itself(pod, target):
            continue
        chosen |= draw(st.sampled_from(GROUPS[group]))
    alone = chosen.get("discovery") == "none" or (suit_args and _finds_peers_itself(pod, target))
    if chosen.get("discovery") == "services" and _needs_peers(chosen, pod):
        del chosen["discovery"]
    if alone:
        chosen.pop("topology", None)  # a Supervisor alone never elects a leader (testbed/supervisor.md#elections)
    if (alone or "peer" in chosen) and chosen.get("ring-key") == "managed":
        del chosen["ring-key"]  # only a managed ring gets a key
    if alone or "peer" in chosen or "HAB_SUP_GATEWAY_AUTH_TOKEN" in str(pod):
        chosen.pop("gateway-auth", None)  # only a managed ring gets a token, and it never replaces the user's
    if ":service/" in chosen.get("bind", "") and (alone or "peer" in chosen or "gateway-auth-secret" in chosen):
        del chosen["bind"]  # the controller must manage the pod and open its gateway to deliver a bind to a Service
    if draw(st.integers(0, 3)) == 0:
        chosen |= _data(draw, pod)
    # A name that is no well-known sidecar's would make the choice ambiguous.
    if len(pod["spec"]["containers"]) > 1 or draw(st.booleans()):
        chosen["container"] = target
    return {PREFIX + option: value for option, value in chosen.items()}


def _needs_peers(chosen: dict[str, str], pod: dict[str, Any]) -> bool:
    own = ("--bind", "--topology", "--strategy", "--permanent-peer", "'-I'", "'-t'", "'-s'", "HAB_LISTEN_GOSSIP")
    binds_to_group = any(bind and ":service/" not in bind for bind in chosen.get("bind", "").split(","))
    elects = chosen.get("topology") == "leader" or chosen.get("update-strategy") == "rolling"
    return binds_to_group or elects or any(word in str(pod) for word in own)


def _data(draw: st.DrawFn, pod: dict[str, Any]) -> dict[str, str]:
    volumes = [volume["name"] for volume in pod["spec"].get("volumes") or [] if _can_hold_data(volume)]
    return {"data-volume": draw(st.sampled_from(volumes))} if volumes else {"data-claim": "web-data"}


def _finds_peers_itself(pod: dict[str, Any], target: str) -> bool:
    words = next(container.get("args") or [] for container in pod["spec"]["containers"] if container["name"] == target)
    return any(word.startswith(("--peer", "--local-gossip", "--listen-gossip")) for word in words)


def _can_hold_data(volume: dict[str, Any]) -> bool:
    return any(volume.get(kind) is not None for kind in ("emptyDir", "persistentVolumeClaim", "ephemeral"))
