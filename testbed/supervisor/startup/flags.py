"""The flags of `hab sup run`, declared independently of the product's own table so that tests can compare the two.

The sources are testbed/supervisor.md#command-line, and the argument definitions in Habitat's cli_v4/sup/sup_run.rs
and cli_v4/utils.rs.
"""

from dataclasses import dataclass
from typing import Literal

from testbed.supervisor.startup import values
from testbed.supervisor.startup.values import Parser

Arity = Literal["none", "one", "many", "any"]
"""The number of values that a flag takes: none, exactly one, at least one ("many"), or any number ("any").

The last two consume all arguments up to the next flag.
"""


@dataclass(frozen=True, slots=True)
class Flag:
    """One argument definition; `conflicts` and `requires` name other flags by their `name`."""

    name: str
    arity: Arity = "one"
    parse: Parser = str
    short: str = ""
    env: str = ""
    default: object = None
    repeats: bool = False
    splits: bool = False
    conflicts: tuple[str, ...] = ()
    requires: tuple[str, ...] = ()
    since: tuple[int, ...] = (0,)
    long: bool = True


def _switch(name: str, short: str = "", **options: object) -> Flag:
    return Flag(name, "none", short=short, default=False, **options)  # type: ignore[arg-type]


def _list_flag(name: str, parse: Parser, **options: object) -> Flag:
    return Flag(name, "many", parse, default=(), repeats=True, splits=True, **options)  # type: ignore[arg-type]


_seconds = values.integer(64)
_GOSSIP_ADDRESS = ("0.0.0.0", 9638)
_HTTP_ADDRESS = ("0.0.0.0", 9631)
_CTL_ADDRESS = ("127.0.0.1", 9632)

FLAGS: tuple[Flag, ...] = (
    # Flags of the Supervisor
    Flag("listen-gossip", parse=values.socket_address, env="HAB_LISTEN_GOSSIP", default=_GOSSIP_ADDRESS),
    _list_flag("peer", values.host_and_port(9638)),
    Flag("peer-watch-file", parse=values.non_empty, conflicts=("peer",), since=(0, 36)),
    _switch("local-gossip-mode", conflicts=("listen-gossip", "peer", "peer-watch-file"), since=(0, 81)),
    Flag("listen-http", parse=values.socket_address, env="HAB_LISTEN_HTTP", default=_HTTP_ADDRESS),
    _switch("http-disable", "D", since=(0, 70)),
    Flag("listen-ctl", parse=values.host_and_port(9632), env="HAB_LISTEN_CTL", default=_CTL_ADDRESS, since=(0, 56)),
    Flag("ctl-server-certificate", "any", values.non_empty),
    Flag("ctl-server-key", "any", values.non_empty),
    Flag("ctl-client-ca-certificate", "any", values.non_empty),
    Flag("org"),
    _switch("permanent-peer", "I"),
    Flag("cache-key-path", parse=values.non_empty, env="HAB_CACHE_KEY_PATH"),
    Flag("ring-key", env="HAB_RING_KEY", since=(0, 70)),
    Flag("ring", short="r", env="HAB_RING", conflicts=("ring-key",)),
    _switch("auto-update", "A"),
    Flag("auto-update-period", parse=_seconds, default=60),
    Flag("service-update-period", parse=_seconds, default=60),
    Flag("service-min-backoff-period", parse=_seconds, default=0, since=(1, 6, 491)),
    Flag("service-max-backoff-period", parse=_seconds, default=0, since=(1, 6, 491)),
    Flag("service-restart-cooldown-period", parse=_seconds, default=300, since=(1, 6, 491)),
    Flag("key", parse=values.non_empty),
    Flag("certs", parse=values.non_empty, requires=("key",)),
    Flag("ca-certs", parse=values.non_empty, requires=("certs", "key"), since=(0, 81)),
    _switch("verbose", "v", long=False),
    _switch("no-color"),
    _switch("json-logging", since=(0, 56)),
    Flag("sys-ip-address", parse=values.address, since=(0, 90)),
    Flag("event-stream-application", parse=values.non_empty),
    Flag("event-stream-environment", parse=values.non_empty),
    Flag("event-stream-connect-timeout", parse=_seconds, env="HAB_EVENT_STREAM_CONNECT_TIMEOUT", default=0),
    Flag("event-stream-token", parse=values.non_empty, env="HAB_AUTOMATE_AUTH_TOKEN"),
    Flag(
        "event-stream-url",
        parse=values.event_address,
        requires=("event-stream-application", "event-stream-environment", "event-stream-token"),
        since=(0, 90),
    ),
    Flag("event-stream-site", parse=values.non_empty),
    _list_flag("event-meta", values.key_value_pair),
    Flag("event-stream-server-certificate", parse=values.non_empty),
    Flag("keep-latest-packages", parse=_seconds, env="HAB_KEEP_LATEST_PACKAGES", since=(1, 6)),
    _list_flag("config-files", values.toml_file, since=(1, 6, 15)),
    _switch("generate-config", since=(1, 6, 15)),
    # Flags of the service
    Flag("channel"),
    Flag("url", parse=values.url, short="u"),
    Flag("group", default="default"),
    Flag("topology", parse=values.one_of("standalone", "leader"), short="t"),
    Flag("strategy", parse=values.one_of("none", "at-once", "rolling"), short="s", default="none"),
    Flag("update-condition", parse=values.one_of("latest", "track-channel"), default="latest", since=(1, 6)),
    _list_flag("bind", values.bind),
    Flag("binding-mode", parse=values.one_of("strict", "relaxed"), default="strict", since=(0, 56)),
    Flag("health-check-interval", parse=_seconds, default=30, since=(0, 81)),
    Flag("shutdown-timeout", parse=values.integer(32), since=(0, 81)),
    Flag("application", short="a", repeats=True, default=()),
    Flag("environment", short="e", repeats=True, default=()),
    Flag("config-from", parse=values.non_empty),
    _switch("help", "h"),
)

IDENT = Flag("ident", parse=values.identifier)
"""The single positional argument."""

BY_LONG = {flag.name: flag for flag in FLAGS if flag.long}
BY_SHORT = {flag.short: flag for flag in FLAGS if flag.short}
