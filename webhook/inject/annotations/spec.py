"""The resolved settings of a pod's Supervisor, which `resolve.py` builds and `webhook.inject` turns into a patch."""

import hashlib
from collections.abc import Collection, Mapping
from enum import Enum, auto
from itertools import combinations
from typing import NamedTuple

import orjson

from webhook.inject.annotations.binds import ServiceBind, service_binds
from webhook.inject.annotations.command_line import CommandLine
from webhook.inject.annotations.context import ARGS, POD
from webhook.inject.annotations.declaration import FIRST_VERSION
from webhook.inject.annotations.options import FLAG_OPTIONS, Options

RING_DISCOVERY = frozenset({"managed", "services", "dns"})
"""The kinds of discovery whose pods belong to a ring that the controller manages."""

KEY_CACHE = "/hab/cache/keys"
"""The directory to which the Supervisor writes the ring key."""

GATEWAY_TOKEN_VARIABLE = "HAB_SUP_GATEWAY_AUTH_TOKEN"  # noqa: S105 -- the name of a variable


class Gateway(Enum):
    """What keeps other pods away from the Supervisor's HTTP gateway."""

    MANAGED_TOKEN = auto()
    LOOPBACK = auto()
    """No controller queries a pod outside our rings, so the webhook lets its gateway listen on loopback."""
    OWN_TOKEN = auto()
    OWN_FLAGS = auto()
    """The container turns the gateway off, requires client certificates, or lets it listen on loopback."""
    NOTHING = auto()

    @property
    def is_closed_by_webhook(self) -> bool:
        return self in (Gateway.MANAGED_TOKEN, Gateway.LOOPBACK)

    @property
    def has_token(self) -> bool:
        return self in (Gateway.MANAGED_TOKEN, Gateway.OWN_TOKEN)


class SupervisorSpec(NamedTuple):
    """The settings of one pod's Supervisor."""

    options: Options
    sources: Mapping[str, str]
    """The source of each field: "pod", "args", "env" or the name of a layer. Built-in defaults are omitted."""

    service: str
    """The name of the package."""

    http_host: str
    """The address on which the user's own settings make the gateway listen, or ""."""

    command: CommandLine
    """The user's own args."""

    gateway: Gateway

    forced: Collection[str] = ()
    """The fields that a policy forces."""

    masked_variables: tuple[str, ...] = ()
    """The variables that `envFrom` must not set, because a policy limits their values."""

    ipv6: bool = False
    """The value of `EngineSettings.ipv6`."""

    has_applied_values: bool = False
    """Whether its group has values that only its ring stores, and nothing forbids waiting for them."""

    @property
    def waits_for_ring(self) -> bool:
        return self.options.wait_for_ring == "true" or self.has_applied_values

    @property
    def in_ring(self) -> bool:
        """Whether the pod belongs to a ring that the controller manages."""
        return self.options.discovery in RING_DISCOVERY

    @property
    def service_binds(self) -> tuple[ServiceBind, ...]:
        """The binds to Kubernetes Services."""
        return annotated_service_binds(self.options, self.command)

    @property
    def has_managed_token(self) -> bool:
        """Whether the gateway requires the token that the controller creates."""
        return self.gateway is Gateway.MANAGED_TOKEN

    def states(self, field: str) -> bool:
        """Return whether the pod's own annotation, or a policy's `force`, has set a field. A default may not fit."""
        return self.sources.get(field) == POD or field in self.forced

    @property
    def group_path(self) -> str:
        """`<service>/<group>[/<org>]`, as in the gateway's paths (testbed/supervisor.md#gateway)."""
        org = f"/{self.options.org}" if self.options.org else ""
        return f"{self.service}/{self.options.group}{org}"

    def digest(self) -> str:
        """Return a hash of all settings, which `explain` uses to show that they have changed."""
        return _digest(self.service, self.options.__dict__)

    def digests(self) -> set[str]:
        """Return every digest that some version has recorded for these settings.

        A version that did not have an option yet left it out, even if the pod's own args had its flag.
        """
        values = self.options.__dict__
        newer = [o.field for o, _ in FLAG_OPTIONS if o.since != FIRST_VERSION and self.sources.get(o.field) == ARGS]
        omissions = (names for count in range(len(newer) + 1) for names in combinations(newer, count))
        return {_digest(self.service, {k: v for k, v in values.items() if k not in names}) for names in omissions}


def listen_port(options: Options) -> int:
    """Return the port on which the Supervisor listens for gossip. `consistency.py` says why it can differ."""
    return options.gossip_port + 1 if options.discovery == "services" else options.gossip_port


def annotated_service_binds(options: Options, command: CommandLine) -> tuple[ServiceBind, ...]:
    """Return the binds to Services. The user's own args reach the Supervisor unchanged, so they name only groups."""
    if not options.bind:
        return ()
    in_args = frozenset(command.flags.get("--bind", ()))
    return service_binds(bind for bind in options.bind if bind not in in_args)


def _digest(service: str, values: Mapping[str, object]) -> str:
    return hashlib.sha256(orjson.dumps([service, values], option=orjson.OPT_SORT_KEYS)).hexdigest()[:16]
