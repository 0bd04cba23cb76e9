"""Decide which pods can have `discovery: services`, whose Supervisor belongs to a ring but has no peers.

Having no peers is not enough to stay unknown. Members keep sending to the addresses of former members, addresses are
reused, and one such packet makes a Supervisor join (testbed/supervisor.md#age). So it listens on the port after that of
the members, where only the controller connects. A key of its own would also work, but would need another Secret, and
would make its exports bypass the rule that only pods with the ring's key get them.
"""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from webhook.common.names.keys import PREFIX
from webhook.inject.annotations.container import ContainerSettings
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import annotated_service_binds, listen_port

_MAX_PORT = 65535


class Need(NamedTuple):
    """A setting that works only by gossip, and how to do without it."""

    reason: str
    alternative: str


def needs_for_peers(options: Options, container: ContainerSettings) -> Iterator[Need]:
    """Yield the reasons why a pod has to be a member of its ring."""
    if options.topology == "leader":
        yield Need("elect a leader", "set topology standalone")
    if len(options.bind) > len(annotated_service_binds(options, container.command)):
        yield Need("bind to a service group", f"bind to a Service, as in {PREFIX}bind: NAME:service/SERVICE")
    if options.update_strategy == "rolling":
        yield Need("take turns in a rolling update", "set another update-strategy")
    if "--permanent-peer" in container.command.flags:
        yield Need("be a permanent peer", "remove --permanent-peer")


def check_peerless(options: Options, container: ContainerSettings, collector: ProblemCollector) -> None:
    """Report why a pod cannot have discovery services."""
    key, port = PREFIX + "discovery", listen_port(options)
    for need in needs_for_peers(options, container):
        what = f"a Supervisor with discovery services has no peers, so it cannot {need.reason}"
        collector.add_problem(key, what, f"set discovery managed, or {need.alternative}")
    others: Mapping[int, str] = {options.http_port: "is the http-port", options.ctl_port: "is the ctl-port"}
    if "--listen-gossip" in container.command.flags or "HAB_LISTEN_GOSSIP" in container.env:
        what = "services needs another gossip port, but the container sets its own"
        collector.add_problem(key, what, "remove --listen-gossip and HAB_LISTEN_GOSSIP, or set discovery managed")
    elif port in others or port > _MAX_PORT:
        what = f"services uses the port after gossip-port, and {port} {others.get(port, 'is no port')}"
        collector.add_problem(key, what, "choose other ports, or set discovery managed")
