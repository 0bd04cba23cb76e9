"""Make a ring old in seconds, by telling its Supervisors of consumers that have run a service and have departed.

testbed/supervisor.md#age compares this shortcut with pods that were really replaced.
"""

from collections.abc import Iterator, Sequence
from hashlib import sha256
from uuid import UUID

from webhook.inject.annotations.binds import ServiceBind
from webhook.rings.binds.service_binds import SERVICE_PACKAGE as BOUND_PACKAGE
from webhook.rings.gossip.rumors import ElectionRumor, Health, MemberRumor, Rumor, ServiceRumor, SysInfo

GROUP = "former.default"
PACKAGE = "acme/former/1.0.0/20260101000000"
BINDS = (ServiceBind("database", "postgresql-leader"), ServiceBind("backend", "api"))
"""A former member leaves a group and an election for each bind to a Service. Tests of the time that gossip takes can
do without them, because that depends only on the members."""


def former_members(count: int, binds: Sequence[ServiceBind] = BINDS) -> Iterator[Rumor]:
    """Yield what a long-running Supervisor has heard of this many members. The same count gives the same members.

    Their addresses are on the loopback interface, because a Supervisor that departs says so to former members, too.
    """
    for number in range(count):
        member, address = sha256(b"%d" % number).hexdigest()[:32], f"127.254.{number // 250 % 250}.{number % 250 + 1}"
        system = SysInfo(address, f"former-5d8f7c9b64-{number:05}", "0.0.0.0", 9638, "0.0.0.0", 9631, "127.0.0.1", 9632)
        yield ServiceRumor(member, GROUP, 1, PACKAGE, system, b'{"port":8080}')
        for bind in binds:
            group, service = (
                bind.group(str(UUID(member))),
                SysInfo("127.255.0.1", f"{bind.service}.shop.svc.cluster.local"),
            )
            yield ElectionRumor(member, group, 1)
            yield ServiceRumor(member, group, 1, BOUND_PACKAGE, service, b'{"port":8080}')
        yield MemberRumor(member, address, 1, Health.DEPARTED)
