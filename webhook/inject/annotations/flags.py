"""The flags of `hab sup run`, as of Supervisor 2.1.78 (testbed/supervisor.md#command-line)."""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum


class Arity(Enum):
    """How many values follow a flag."""

    NONE = "no value"
    ONE = "one value"
    SEVERAL = "one or more values"
    ANY = "no value or more"


@dataclass(frozen=True, slots=True)
class FlagRule:
    """The syntax of one flag. `repeat` says whether the flag may appear more than once."""

    name: str
    arity: Arity = Arity.ONE
    short: str = ""
    repeat: bool = False


_RULES = (
    FlagRule("--listen-gossip"),
    FlagRule("--peer", Arity.SEVERAL, repeat=True),
    FlagRule("--peer-watch-file"),
    FlagRule("--local-gossip-mode", Arity.NONE),
    FlagRule("--listen-http"),
    FlagRule("--http-disable", Arity.NONE, "-D"),
    FlagRule("--listen-ctl"),
    FlagRule("--ctl-server-certificate", Arity.ANY),
    FlagRule("--ctl-server-key", Arity.ANY),
    FlagRule("--ctl-client-ca-certificate", Arity.ANY),
    FlagRule("--org"),
    FlagRule("--permanent-peer", Arity.NONE, "-I"),
    FlagRule("--cache-key-path"),
    FlagRule("--ring-key"),
    FlagRule("--ring", short="-r"),
    FlagRule("--auto-update", Arity.NONE, "-A"),
    FlagRule("--auto-update-period"),
    FlagRule("--service-update-period"),
    FlagRule("--service-min-backoff-period"),
    FlagRule("--service-max-backoff-period"),
    FlagRule("--service-restart-cooldown-period"),
    FlagRule("--key"),
    FlagRule("--certs"),
    FlagRule("--ca-certs"),
    FlagRule("-v", Arity.NONE),
    FlagRule("--no-color", Arity.NONE),
    FlagRule("--json-logging", Arity.NONE),
    FlagRule("--sys-ip-address"),
    FlagRule("--event-stream-application"),
    FlagRule("--event-stream-environment"),
    FlagRule("--event-stream-connect-timeout"),
    FlagRule("--event-stream-token"),
    FlagRule("--event-stream-url"),
    FlagRule("--event-stream-site"),
    FlagRule("--event-stream-server-certificate"),
    FlagRule("--event-meta", Arity.SEVERAL, repeat=True),
    FlagRule("--keep-latest-packages"),
    FlagRule("--config-files", Arity.SEVERAL),
    FlagRule("--generate-config", Arity.NONE),
    FlagRule("--channel"),
    FlagRule("--url", short="-u"),
    FlagRule("--group"),
    FlagRule("--topology", short="-t"),
    FlagRule("--strategy", short="-s"),
    FlagRule("--update-condition"),
    FlagRule("--bind", Arity.SEVERAL, repeat=True),
    FlagRule("--binding-mode"),
    FlagRule("--health-check-interval", short="-i"),
    FlagRule("--shutdown-timeout"),
    FlagRule("--config-from"),
)

FLAGS: Mapping[str, FlagRule] = {rule.name: rule for rule in _RULES} | {
    rule.short: rule for rule in _RULES if rule.short
}
"""Every flag, by its long name and by its short name."""

NEWER_THAN_START = frozenset(
    {
        "--binding-mode",
        "--ca-certs",
        "--event-meta",
        "--health-check-interval",
        "--http-disable",
        "--json-logging",
        "--keep-latest-packages",
        "--listen-ctl",
        "--local-gossip-mode",
        "--service-min-backoff-period",
        "--service-update-period",
        "--shutdown-timeout",
        "--sys-ip-address",
        "--update-condition",
        *(name for name in FLAGS if name.startswith("--event-stream-")),
    }
)
"""Flags that images up to 0.55 do not support; their args begin with `start` (testbed/supervisor.md#images)."""

REMOVED_SHORT_FLAGS = frozenset({"-i"})
"""Short flags that Supervisors 0.90 to 1.6 support, and 2.0 does not."""

EXITING_FLAGS = frozenset({"-h", "--help", "-V", "--version"})
"""Flags that make the Supervisor print a message and exit."""

CONFLICTING_FLAGS = (
    ("--peer", "--peer-watch-file"),
    ("--local-gossip-mode", "--listen-gossip"),
    ("--local-gossip-mode", "--peer"),
    ("--local-gossip-mode", "--peer-watch-file"),
    ("--ring", "--ring-key"),
)
"""Pairs of flags that the Supervisor rejects together."""

PEERS_DIRECTORY = "/habitat"

UNPROBED_FLAGS = {"--http-disable": "turns off the gateway", "--ca-certs": "requires client certificates"}
"""The flags with which no probe can query the gateway, and why."""

PEERS_FILE = "/habitat/peers"
"""The value that the webhook gives to `--peer-watch-file`. The file is in an injected volume."""
