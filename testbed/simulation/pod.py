"""Describe a pod whose container runs a simulated Supervisor."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from testbed.kubelet.logs import ContainerLog, NoLogError
from testbed.kubelet.pod import Pod
from testbed.supervisor.running.service import HEALTHY, Package
from webhook.inject import known_scripts, record, saved_state
from webhook.inject.files import CONFIG_COPY_VOLUME, CONFIG_VOLUME
from webhook.rings.core.pods import SELECTOR

BEHAVIOR = "simulated.service/behavior"
"""This annotation holds the fields of the `Package` that the pod runs, as JSON, such as {"exits_after": 0}.

With the additional field "image", they apply only if the container has that image."""

BROKEN_SUFFIX = "-broken"
"""The service of an image whose tag ends like this exits as soon as it starts."""


class Reference(NamedTuple):
    """Names a Secret or a ConfigMap in the pod's namespace."""

    kind: str
    name: str


@dataclass(eq=False)
class SupervisorPod(Pod):
    """A pod on a simulated node, with its mounted files and its Supervisor."""

    config_file: str = ""
    """The text of user.toml."""
    secrets: dict[str, dict[str, str]] = field(default_factory=dict)
    """The data of the Secrets in its environment, by their names."""
    missing_object: Reference | None = None
    """The object for which the container waits."""
    logs: list[ContainerLog] = field(default_factory=list)
    """The logs of the last two runs of the Supervisor's container."""

    @property
    def service(self) -> str:
        """The name of its package, or "" if the pod was not injected."""
        return str((self.body["metadata"].get("labels") or {}).get(SELECTOR, ""))

    @property
    def container(self) -> dict[str, Any] | None:
        """The container that runs the Supervisor, or None if the pod was not injected."""
        injection = record.read(self.annotations)
        containers = self.body["spec"]["containers"] if injection else ()
        return next((c for c in containers if injection and c["name"] == injection.container), None)

    @property
    def tcp_ports(self) -> list[int]:
        """The TCP ports that the Supervisor's container declares."""
        ports = (self.container or {}).get("ports", ())
        return [port["containerPort"] for port in ports if port.get("protocol", "TCP") == "TCP"]

    @property
    def package(self) -> Package:
        image = (self.container or {}).get("image", "")
        if image.endswith(BROKEN_SUFFIX):
            return Package(exits_after=0)
        fields = json.loads(self.annotations.get(BEHAVIOR, "{}"))
        if fields.pop("image", image) != image:
            return HEALTHY
        return Package(**fields | {"hooks": frozenset(fields.get("hooks", HEALTHY.hooks))})

    @property
    def mounted_objects(self) -> list[Reference]:
        """The Secrets and ConfigMaps that must exist before the pod's volumes can be mounted."""
        return list(filter(None, map(_required_object, self.body["spec"].get("volumes", ()))))

    @property
    def config_source(self) -> Reference | None:
        """The object from which user.toml is mounted."""
        volumes = self.body["spec"].get("volumes", ())
        return next((_required_object(volume) for volume in volumes if volume["name"] == CONFIG_VOLUME), None)

    @property
    def copies_config(self) -> bool:
        """Whether the pod keeps the user.toml with which it started."""
        return any(volume["name"] == CONFIG_COPY_VOLUME for volume in self.body["spec"].get("volumes", ()))

    @property
    def saves_state(self) -> bool:
        """Whether the Supervisor's own folder is on a volume, and no launch script discards what it has saved there."""
        is_discarded = known_scripts.of_launch_script(self.body, record.read(self.annotations)).renews_member_id
        return saved_state.is_on_volume(self.container or {}, self.body["spec"]) and not is_discarded

    @property
    def secrets_in_environment(self) -> set[Reference]:
        variables = (self.container or {}).get("env", ())
        sources = (variable.get("valueFrom", {}).get("secretKeyRef") for variable in variables)
        return {Reference("Secret", source["name"]) for source in sources if source}

    def new_log(self) -> ContainerLog:
        """Return the log for the next run of the Supervisor's container."""
        log = ContainerLog()
        log.write("This log comes from a simulated Supervisor. No container runs.")
        self.logs = [*self.logs[-1:], log]
        return log

    def find_log(self, container: str, *, previous: bool) -> ContainerLog:
        if container != (self.container or {}).get("name"):
            log = ContainerLog()
            log.write("This container is simulated. It runs nothing.")
            log.close()
            return log
        if not self.logs:
            reason = self.status.waiting[0]
            raise NoLogError(f'container "{container}" in pod "{self.name}" is waiting to start: {reason}')
        if not previous or self.logs[-1].closed:
            return self.logs[-1]
        if len(self.logs) == 1:
            raise NoLogError(f'previous terminated container "{container}" in pod "{self.name}" not found')
        return self.logs[0]


def _required_object(volume: Mapping[str, Any]) -> Reference | None:
    for source, kind, name in (("secret", "Secret", "secretName"), ("configMap", "ConfigMap", "name")):
        if source in volume and not volume[source].get("optional"):
            return Reference(kind, volume[source][name])
    return None
