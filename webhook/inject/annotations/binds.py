"""Describe a bind to a Kubernetes Service, and how a pod passes it to the Supervisor and to the controller.

The Supervisor only binds to service groups. So each pod gets a group of its own for such a bind, and the controller
tells its Supervisor that the only member of this group has the address of the Service (webhook/rings/binds).
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Self

BINDS_VARIABLE = "HABITAT_SERVICE_BINDS"
"""The controller reads the binds from this variable, because a policy may set them, and an annotation can change."""

UID_VARIABLE = "HABITAT_POD_UID"
"""The uid names the pod's groups. A pod's name can contain dots, which a group's cannot, and StatefulSets reuse it."""

EXPORTS_TABLE = "bind_exports"
"""In this table of a service's configuration, the user supplies the exports of each bind to a Service."""

MAX_SERVICE_BINDS = 32

_MARKER = ":service/"


@dataclass(frozen=True, slots=True)
class ServiceBind:
    """A bind such as `backend:service/web`, or with a namespace and a port, `backend:service/web.shop:http`."""

    name: str
    service: str
    namespace: str = ""
    """The namespace of the Service, or "" if it is that of the pod."""
    port: str = ""
    """The name or the number of one port of the Service, or "" if the bind names none."""

    @classmethod
    def parse(cls, text: str) -> Self | None:
        """Parse a valid bind. Return None if it names a service group."""
        name, marker, target = text.partition(_MARKER)
        host, _, port = target.partition(":")
        service, _, namespace = host.partition(".")
        return cls(name, service, namespace, port) if marker else None

    def __str__(self) -> str:
        namespace, port = self.namespace and f".{self.namespace}", self.port and f":{self.port}"
        return f"{self.name}{_MARKER}{self.service}{namespace}{port}"

    @property
    def port_number(self) -> int | None:
        """The port, if the bind gives it as a number."""
        return int(self.port) if self.port.isdigit() else None

    def group(self, pod_uid: str) -> str:
        """Return the service group that stands for the Service in one pod."""
        return f"{self.name}.{pod_uid}"

    @property
    def flag_value(self) -> str:
        """The value of `--bind`, in which the kubelet expands the pod's uid."""
        return f"{self.name}:{self.group(f'$({UID_VARIABLE})')}"


def service_binds(binds: Iterable[str]) -> tuple[ServiceBind, ...]:
    """Return the binds that name a Service."""
    return tuple(filter(None, map(ServiceBind.parse, binds)))
