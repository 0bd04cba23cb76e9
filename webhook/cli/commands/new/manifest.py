"""Render the manifest that `habitat-webhook new` prints.

The YAML is assembled line by line, so that it reads like a hand-written file and its comments can say what is left to
fill in.
"""

from __future__ import annotations

import re
import textwrap
from collections.abc import Iterator, Mapping, Sequence

import rtoml

from webhook.annotations.variables import escape_references
from webhook.cli.commands.new.model import (
    NamedPort,
    WorkloadOptions,
    bind_names,
    bind_placeholders,
    followers_service_name,
    leader_service_name,
    named_ports,
    required_port,
)
from webhook.cli.commands.new.mounts import config_map_key, plan_mounts
from webhook.cli.commands.new.notes import data_warning
from webhook.cli.commands.new.supervisor import RESTART_DELAY_SECONDS, RESTART_DELAY_VERSION
from webhook.cli.group import PROGRAM
from webhook.diagnosis.formatting import truncate
from webhook.images.building.system import HAB_ID, SERVICE_ID
from webhook.images.habitat.description import Description
from webhook.images.habitat.release import release_number
from webhook.images.naming import default_repository
from webhook.images.oci.reference import ImageReference
from webhook.inject.startup import PROBE_TIMEOUT_SECONDS
from webhook.manifests.scalars import render_scalar
from webhook.manifests.write import entry_lines, item_lines
from webhook.text import escape_controls

_ANNOTATIONS_INDENT = 8
_COMMAND_INDENT = 16
_MAX_DEFAULT_CONFIG_LINES = 20
_MAX_COMMENT_WIDTH = 110
_MIN_UNPRIVILEGED_PORT = 1024

_NODE_ARCHITECTURES = {"aarch64-linux": "arm64"}
"""The node architecture to select for each package target that most nodes cannot run."""


def render_manifest(description: Description, workload: WorkloadOptions) -> str:
    """Return a workload with the objects that it needs: a Secret, Services, and a disruption budget."""
    ports = named_ports(description, workload)
    parts = [_workload_lines(description, workload, ports)]
    if workload.passwords:
        parts.append(_secret(workload))
    if ports:
        parts.append(_service(workload, ports, workload.name))
        if workload.leader:
            parts.append(_service(workload, ports, leader_service_name(workload.name), role="leader"))
            parts.append(_service(workload, ports, followers_service_name(workload.name), role="follower"))
    if workload.leader:
        parts.append(_disruption_budget(workload))
    if workload.setup.hooks:
        parts.append(_hooks_config_map(workload))
    return "---\n".join("\n".join(part) + "\n" for part in parts)


def _workload_lines(description: Description, workload: WorkloadOptions, ports: Sequence[NamedPort]) -> Iterator[str]:
    name = render_scalar(workload.name)
    package, release = description.package, description.release
    yield f"# {package.origin}/{package.name} {release.version}, release {release.number}."
    yield "# The image must contain Habitat. The webhook configures its Supervisor, ports, probes, and volumes."
    for sentence in data_warning(description, workload):
        yield from (f"# {line}" for line in textwrap.wrap(sentence, _MAX_COMMENT_WIDTH))
    if description.keeps_data and not workload.storage:
        yield "# The pods have no volumes, so their data is lost when all of them stop. --storage SIZE adds volumes."
    if description.hooks is None:
        yield "# Builder did not send the package itself, so its hooks and its use of data are not known."
    yield "apiVersion: apps/v1"
    yield f"kind: {'StatefulSet' if workload.storage else 'Deployment'}"
    yield from _metadata(workload, name)
    yield "spec:"
    yield f"  replicas: {workload.replicas}"
    yield from _rollout_settings(workload)
    yield "  selector:"
    yield f"    matchLabels: {{app: {name}}}"
    yield "  template:"
    yield "    metadata:"
    yield f"      labels: {{app: {name}}}"
    yield "      annotations:"
    yield from (" " * _ANNOTATIONS_INDENT + line for line in _annotations(description, workload))
    yield "    spec:"
    if description.target in _NODE_ARCHITECTURES:
        yield f"      nodeSelector: {{kubernetes.io/arch: {_NODE_ARCHITECTURES[description.target]}}}"
    if workload.leader:
        yield from _topology_spread(workload)
    yield from _pod_security(description, workload, ports)
    if workload.storage and workload.plan and workload.plan.needs_empty_volume:
        yield from _volume_cleaner(workload)
    yield "      containers:"
    yield f"        - name: {name}"
    if workload.image == f"{default_repository(package)}:{release.tag}":
        yield "          # The nodes need this image. To pull it from your registry, write the registry before it."
    yield f"          image: {render_scalar(workload.image)}"
    yield from _container_ports(ports)
    yield from _password_variables(workload)
    if workload.ready_command:
        yield from _readiness_probe(workload.ready_command)
    yield from _container_security(workload)
    yield from plan_mounts(workload)
    if workload.storage:
        yield "  volumeClaimTemplates:"
        yield "    - metadata: {name: data}"
        yield "      spec:"
        yield "        accessModes: [ReadWriteOnce]"
        yield "        resources:"
        yield f"          requests: {{storage: {render_scalar(workload.storage)}}}"


def _volume_cleaner(workload: WorkloadOptions) -> Iterator[str]:
    yield "      initContainers:"
    yield "        # The service initializes only an empty folder. This keeps a lost+found that has recovered files."
    yield "        - name: remove-lost-found"
    yield f"          image: {render_scalar(workload.image)}"
    yield '          command: [/bin/sh, -c, "rmdir /data/lost+found || true"]'
    yield "          volumeMounts:"
    yield "            - {name: data, mountPath: /data}"
    yield from _container_security(workload)


def _container_security(workload: WorkloadOptions) -> Iterator[str]:
    if workload.restricted:
        yield "          securityContext:"
        yield "            allowPrivilegeEscalation: false"
        yield "            capabilities: {drop: [ALL]}"


def _password_variables(workload: WorkloadOptions) -> Iterator[str]:
    passwords = [password for password in workload.passwords if password.variable]
    if passwords:
        yield "          env:"
    for password in passwords:
        yield f"            - name: {password.variable}"
        yield "              valueFrom:"
        yield f"                secretKeyRef: {{name: {workload.secret_name}, key: {password.key}}}"


def _secret(workload: WorkloadOptions) -> Iterator[str]:
    values = {password.key: value for password, value in workload.passwords.items()}
    if workload.secret_config:
        values["user.toml"] = rtoml.dumps(dict(workload.secret_config))
        yield "# Keep this Secret out of Git. The service reads user.toml, and clients read the other keys."
    else:
        yield "# Keep this Secret out of Git. If you change a password here, the service follows."
    yield "apiVersion: v1"
    yield "kind: Secret"
    yield from _metadata(workload, workload.secret_name)
    yield from entry_lines("stringData", values, 0)


def _hooks_config_map(workload: WorkloadOptions) -> Iterator[str]:
    yield "# These files replace the hooks and the configuration of the package. A pod reads them when it starts."
    yield "apiVersion: v1"
    yield "kind: ConfigMap"
    yield from _metadata(workload, workload.hooks_name)
    yield from entry_lines(
        "data", {config_map_key(path): text for path, text in workload.setup.hook_files().items()}, 0
    )


def _pod_security(description: Description, workload: WorkloadOptions, ports: Sequence[NamedPort]) -> Iterator[str]:
    is_root = description.user == "root" and not workload.restricted
    needs_low_port = not is_root and any(port.number < _MIN_UNPRIVILEGED_PORT for port in ports)
    if workload.restricted or needs_low_port:
        yield "      securityContext:"
    if workload.restricted:
        yield "        runAsNonRoot: true"
        if description.user == "root":
            yield f"        runAsUser: {HAB_ID}  # the user hab; some programs need a user that has a name in the image"
        else:
            yield f"        runAsUser: {SERVICE_ID}  # the service's own user; some programs need its name in the image"
        yield "        runAsGroup: 0  # in images of Habitat packages, only this group can write below /hab"
        yield "        seccompProfile: {type: RuntimeDefault}"
    if needs_low_port:
        yield f"        sysctls:  # lets a service that is not root listen on a port below {_MIN_UNPRIVILEGED_PORT}"
        yield '          - {name: net.ipv4.ip_unprivileged_port_start, value: "0"}'


def _container_ports(ports: Sequence[NamedPort]) -> Iterator[str]:
    if not ports:
        yield "          # The package declares no ports. If it has clients, add its port and a Service:"
        yield "          # ports:"
        yield "          #   - {name: http, containerPort: PORT}"
        return
    yield "          ports:" if any(not port.is_disabled for port in ports) else "          # ports:"
    for port in ports:
        # A disabled port is commented out, because a pod is not Ready until its declared ports are open.
        entry = f"- {_port_entry(port, 'containerPort')}"
        yield (
            f"            # {entry}  # turned off in the configuration" if port.is_disabled else f"            {entry}"
        )


def _port_entry(port: NamedPort, field: str) -> str:
    protocol = "" if port.protocol == "TCP" else f", protocol: {port.protocol}"
    return f"{{name: {render_scalar(port.name, flow=True)}, {field}: {port.number}{protocol}}}"


def _rollout_settings(workload: WorkloadOptions) -> Iterator[str]:
    yield "  minReadySeconds: 10  # a release that crashes soon after its start stops the rollout"
    if workload.storage:
        yield f"  serviceName: {render_scalar(workload.name)}"
        if workload.leader:
            yield "  # From Kubernetes 1.37, a rollout also replaces all old pods that a handover makes not Ready."
            yield "  # To prevent that, set updateStrategy: {type: OnDelete}, and delete one pod at a time."
        yield "  podManagementPolicy: Parallel  # no pod waits for another one to be Ready before it starts"
    elif workload.leader:
        yield "  strategy:"
        yield "    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}  # one pod at a time"
    else:
        yield "  strategy:"
        yield "    rollingUpdate: {maxUnavailable: 0}  # an old pod stops only when a new one is available"


def _topology_spread(workload: WorkloadOptions) -> Iterator[str]:
    yield "      topologySpreadConstraints:  # prefer a different node for each pod"
    yield "        - topologyKey: kubernetes.io/hostname"
    yield "          maxSkew: 1"
    yield "          whenUnsatisfiable: ScheduleAnyway"
    yield "          labelSelector:"
    yield f"            matchLabels: {{app: {render_scalar(workload.name)}}}"
    if not workload.storage:
        yield "          matchLabelKeys: [pod-template-hash]  # do not count the pods that a rollout replaces"
    # With a second constraint, the scheduler would ignore both on nodes that have no zone
    # (kubernetes/kubernetes, pkg/scheduler/framework/plugins/podtopologyspread/scoring.go, `requireAllTopologies`).
    yield "      affinity:  # prefer a different zone, too, if the nodes have zones"
    yield "        podAntiAffinity:"
    yield "          preferredDuringSchedulingIgnoredDuringExecution:"
    yield "            - weight: 100"
    yield "              podAffinityTerm:"
    yield "                topologyKey: topology.kubernetes.io/zone"
    yield "                labelSelector:"
    yield f"                  matchLabels: {{app: {render_scalar(workload.name)}}}"
    if not workload.storage:
        yield "                matchLabelKeys: [pod-template-hash]"


def _readiness_probe(command: str) -> Iterator[str]:
    if "$$" in command or "$(" in command:
        command = escape_references(command)
        yield "          # The kubelet turns each $$ of the command into $."
    yield "          readinessProbe:"
    yield "            exec:"
    yield "              command:"
    for word in ("/bin/sh", "-c", command):
        yield from item_lines(word, _COMMAND_INDENT)
    yield "            periodSeconds: 1"
    yield f"            timeoutSeconds: {PROBE_TIMEOUT_SECONDS}"
    yield "            failureThreshold: 2"


def _disruption_budget(workload: WorkloadOptions) -> Iterator[str]:
    name = render_scalar(workload.name)
    yield "# A drain evicts one pod at a time."
    yield "apiVersion: policy/v1"
    yield "kind: PodDisruptionBudget"
    yield from _metadata(workload, name)
    yield "spec:"
    yield "  maxUnavailable: 1"
    yield "  selector:"
    yield f"    matchLabels: {{app: {name}}}"


def _service(workload: WorkloadOptions, ports: Sequence[NamedPort], name: str, *, role: str = "") -> Iterator[str]:
    selector = f"app: {render_scalar(workload.name)}"
    if role:
        selector += f', habitat.sh/{role}: "true"'
    if role == "follower":
        yield "# Reaches the Ready members that do not lead, for example for reads."
    elif role == "leader":
        yield "# Reaches only the leader, for example for writes. The controller keeps the label on the pod that leads."
    elif workload.leader:
        yield "# Reaches all members."
    yield "apiVersion: v1"
    yield "kind: Service"
    yield from _metadata(workload, render_scalar(name))
    yield "spec:"
    yield f"  selector: {{{selector}}}"
    yield "  ports:"
    yield from (f"    - {_port_entry(port, 'port')}" for port in ports)


def _metadata(workload: WorkloadOptions, name: str) -> Iterator[str]:
    yield "metadata:"
    yield f"  name: {name}"
    if workload.namespace:
        yield f"  namespace: {render_scalar(workload.namespace)}"


def _annotations(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    yield f"habitat.sh/service: {render_scalar(description.package.name)}"
    package, image = description.package, ImageReference.parse(workload.image)
    # `follow` needs the origin to find releases, and `status` needs it to warn about a defect.
    if (release_number(image.tag) or workload.defect) and str(image.package) != default_repository(package):
        ident = render_scalar(f"{package.origin}/{package.name}")
        yield f"habitat.sh/package: {ident}  # the name of the image does not say it"
    if workload.group:
        yield f"habitat.sh/group: {render_scalar(workload.group)}"
    if workload.leader:
        yield "habitat.sh/topology: leader  # the pods elect a leader"
        yield 'habitat.sh/shutdown-timeout: "60"  # seconds to save its data when a new leader restarts the service'
        yield from _restart_delay(workload)
        for name, text in workload.setup.annotations.items():
            yield from entry_lines(name, text, 0)
    if port := required_port(description, workload):
        where = "; remove this if only the leader listens" if workload.leader else ""
        value = f'"{port.number}"' if port.name in ("auto", "none") else render_scalar(port.name)
        yield f"habitat.sh/ready-port: {value}  # a pod is not Ready before this port is open{where}"
    if workload.storage:
        yield "habitat.sh/data-volume: data"
    may_have_health_hook = description.hooks is None or "health-check" in description.hooks
    if may_have_health_hook and "habitat.sh/health-check-interval" not in workload.setup.annotations:
        yield 'habitat.sh/health-check-interval: "5"  # seconds between runs of a health-check hook'
    if workload.license:
        yield "habitat.sh/license: accept-no-persist  # accepts Chef's license for these pods"
    else:
        yield "# The Supervisor starts only if you accept Chef's license (https://docs.chef.io/licensing/accept/):"
        yield "# habitat.sh/license: accept-no-persist"
    yield from _binds(description, workload)
    yield from _config(description, workload)


def _restart_delay(workload: WorkloadOptions) -> Iterator[str]:
    prefix = "# " if workload.restart_delay_obstacle else ""
    yield f"# Another pod takes over before a crashed leader restarts (Supervisor {RESTART_DELAY_VERSION} or newer)."
    yield f'{prefix}habitat.sh/restart-delay: "{RESTART_DELAY_SECONDS}"'


def _binds(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield the bind annotation, or comments that describe it.

    A service group is never guessed, because a bind to one that does not exist keeps the pods from starting.
    """
    if workload.binds:
        yield f"habitat.sh/bind: {render_scalar(', '.join(workload.binds))}"
    elif description.binds is None:
        yield "# Builder does not show which binds this package has. If its plan has pkg_binds, fill them in:"
        yield "# habitat.sh/bind: NAME:SERVICE.GROUP"
    elif description.binds:
        yield "# This package needs other services of its ring. Fill in their names and groups, such as redis.default:"
        yield from _bind_comments(description.binds)
        yield _fit_comment(f"# habitat.sh/bind: {bind_placeholders(description.binds)}")
    optional = {
        name: exports
        for name, exports in (description.optional_binds or {}).items()
        if name not in bind_names(workload.binds)
    }
    if optional:
        yield "# It can also use these services, which you add to habitat.sh/bind:"
        yield from _bind_comments(optional)


def _bind_comments(binds: Mapping[str, str]) -> Iterator[str]:
    for name, exports in binds.items():
        yield _fit_comment(f"#   {name}: a service that exports {', '.join(exports.split())}")


def _config(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield the config annotation, or the package's defaults as comments.

    The defaults are indented below the commented-out annotation. They are YAML comments at first, and become TOML
    comments when the user uncomments the annotation.
    """
    defaults_command = f"{PROGRAM} new {workload.source or description.package} --defaults"
    if workload.setup.hooks:
        defaults_command += " --topology leader"
    if workload.secret_config:
        yield f"habitat.sh/config-secret: {workload.secret_name}"
    yield from (f"# {setting.path}: {setting.reason}." for setting in workload.added_settings)
    if workload.config:
        yield from entry_lines("habitat.sh/config", workload.config.rstrip("\n") + "\n", 0)
    if workload.config or description.config is None:
        yield f"# To see the default configuration: {defaults_command}"
        return
    # Remove the blank lines between tables, but keep those inside strings.
    lines = list(map(escape_controls, re.sub(r"\n\n(?=\[)", "\n", rtoml.dumps(description.config)).strip().split("\n")))
    if lines == [""]:
        return
    included = [line for line in lines[:_MAX_DEFAULT_CONFIG_LINES] if len(line) <= _MAX_COMMENT_WIDTH]
    yield '# To change a default, remove "# " from the next line, and from the setting with its [table]:'
    yield "# habitat.sh/config: |"
    yield from (f"  # {line}".rstrip() for line in included)
    if omitted := len(lines) - len(included):
        yield f"  # {omitted} more {'line' if omitted == 1 else 'lines'}: {defaults_command}"


def _fit_comment(line: str) -> str:
    return truncate(escape_controls(line), _MAX_COMMENT_WIDTH)
