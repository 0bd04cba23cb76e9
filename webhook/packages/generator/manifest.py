"""Render the manifest that `habitat-webhook new` prints.

The YAML is assembled line by line, so that it reads like a hand-written file and its comments can say what is left to
fill in.
"""

import textwrap
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from webhook.common.manifests.scalars import render_scalar
from webhook.common.manifests.substitution import count_variables
from webhook.common.manifests.write import entry_lines, flow_entry, item_lines
from webhook.common.names.keys import SERVICE_USER
from webhook.common.objects.owner_patches import SUBFOLDER
from webhook.common.objects.raw import mapping, sequence
from webhook.common.plans.model import Variable
from webhook.inject import lifecycle
from webhook.inject.annotations.variables import escape_references
from webhook.inject.startup import PROBE_TIMEOUT_SECONDS
from webhook.packages.generator.data_notes import data_warning
from webhook.packages.generator.model import NamedPort, WorkloadOptions, member_ports, named_ports
from webhook.packages.generator.mounts import mount_lines
from webhook.packages.generator.other_objects import FLUX_MARKER, metadata_lines, other_objects, port_entry
from webhook.packages.generator.pod_annotations import MAX_COMMENT_WIDTH, annotation_lines
from webhook.packages.generator.resources import plan_requests
from webhook.packages.generator.settings import LAST_CONFIG_FLAGS
from webhook.packages.images.building.system import HAB_ID
from webhook.packages.images.habitat.description import Description

_ANNOTATIONS_INDENT = 8
_COMMAND_INDENT = 16
_MIN_UNPRIVILEGED_PORT = 1024
_PROBE_SHELL = ["/bin/sh", "-c"]
_PROBE_TIMING = {"periodSeconds": 1, "timeoutSeconds": PROBE_TIMEOUT_SECONDS, "failureThreshold": 2}

_NODE_ARCHITECTURES = {"aarch64-linux": "arm64"}
"""The node architecture to select for each package target that most nodes cannot run."""


def render_manifest(description: Description, workload: WorkloadOptions) -> str:
    """Return a workload with the objects that it needs: a Secret, Services, and a disruption budget."""
    ports = named_ports(description, workload)
    all_ports = [*ports, *member_ports(workload, ports)]
    parts = [_workload_lines(description, workload, all_ports), *other_objects(workload, ports, all_ports)]
    return "---\n".join("\n".join(part) + "\n" for part in parts)


def _workload_lines(description: Description, workload: WorkloadOptions, ports: Sequence[NamedPort]) -> Iterator[str]:
    name = render_scalar(workload.name)
    package, release = description.package, description.release
    yield f"# {package.origin}/{package.name} {release.version}, release {release.number}."
    yield "# The image must contain Habitat. The webhook configures its Supervisor, ports, probes, and volumes."
    for sentence in data_warning(description, workload):
        yield from (f"# {line}" for line in textwrap.wrap(sentence, MAX_COMMENT_WIDTH))
    if description.keeps_data and workload.keeps_data and not workload.storage:
        yield "# The pods have no volumes, so their data is lost when all of them stop. --storage SIZE adds volumes."
    if description.hooks is None:
        yield "# Builder did not send the package itself, so its hooks and its use of data are not known."
    yield "apiVersion: apps/v1"
    yield f"kind: {'StatefulSet' if workload.storage else 'Deployment'}"
    yield from metadata_lines(workload, name)
    yield from _workload_annotations(workload)
    yield "spec:"
    yield f"  replicas: {workload.replicas}"
    yield from _rollout_settings(workload)
    yield "  selector:"
    yield f"    matchLabels: {{app: {name}}}"
    yield "  template:"
    yield "    metadata:"
    yield f"      labels: {{app: {name}}}"
    yield "      annotations:"
    yield from (" " * _ANNOTATIONS_INDENT + line for line in annotation_lines(description, workload))
    yield "    spec:"
    yield from _grace_period(workload)
    if description.target in _NODE_ARCHITECTURES:
        yield f"      nodeSelector: {{kubernetes.io/arch: {_NODE_ARCHITECTURES[description.target]}}}"
    if workload.needs_majority:
        yield from _topology_spread(workload)
    yield from _pod_security(description, workload, ports)
    if workload.storage and workload.database and workload.database.needs_empty_volume:
        yield from _volume_cleaner(workload)
    elif workload.has_subfolder:
        yield from _subfolder_creator(workload)
    elif workload.cluster and workload.cluster.start_delay:
        yield from _start_delay(description, workload, workload.cluster.start_delay)
    yield "      containers:"
    yield f"        - name: {name}"
    yield from _image(workload)
    yield from _container_ports(ports)
    yield from _resources(description, workload)
    yield from _variables(workload)
    if workload.ready_command:
        yield from _readiness_probe(workload.ready_command)
    yield from _container_security(workload, _capability(description, workload))
    yield from mount_lines(description, workload)
    if workload.storage:
        yield "  volumeClaimTemplates:"
        yield "    - apiVersion: v1"  # The API server adds both fields, and Argo CD would see a difference.
        yield "      kind: PersistentVolumeClaim"
        yield "      metadata: {name: data}"
        yield "      spec:"
        yield "        accessModes: [ReadWriteOnce]"
        if workload.storage_class is not None:
            yield f"        storageClassName: {render_scalar(workload.storage_class)}  # as the existing claims have it"
        yield "        resources:"
        yield f"          requests: {{storage: {render_scalar(workload.storage)}}}"


def _workload_annotations(workload: WorkloadOptions) -> Iterator[str]:
    """Yield annotations of the workload itself, which cause no rollout. Flux may be meant to read a user's command."""
    ours = [setting.value for setting in workload.added_settings if setting in workload.setup.settings]
    if workload.ready_command == workload.setup.ready_command:
        ours.append(workload.ready_command)
    has_our_variables = any(count_variables(str(text)) for text in ours)
    if workload.kept_settings or has_our_variables:
        yield "  annotations:"
    if has_our_variables:
        yield FLUX_MARKER
    if workload.kept_settings:
        yield "    # Tells the next run of `new` which settings came from --config."
        yield from entry_lines(LAST_CONFIG_FLAGS, workload.config_flags, 4)


def _grace_period(workload: WorkloadOptions) -> Iterator[str]:
    sleep = lifecycle.LEADER_SLEEP_SECONDS if workload.leader else lifecycle.SLEEP_SECONDS
    seconds = lifecycle.grace_for(workload.shutdown_timeout or 0, sleep)
    if seconds > lifecycle.DEFAULT_GRACE_SECONDS:
        yield f"      terminationGracePeriodSeconds: {seconds}  # includes the package's time to stop"


def _image(workload: WorkloadOptions) -> Iterator[str]:
    yield f"          image: {render_scalar(workload.image)}"
    if workload.never_pulls:
        yield "          imagePullPolicy: Never  # remove this if you write your registry before the image"


def _volume_cleaner(workload: WorkloadOptions) -> Iterator[str]:
    yield "      initContainers:"
    yield "        # The service initializes only an empty folder. This keeps a lost+found that has recovered files."
    yield "        - name: remove-lost-found"
    yield from _image(workload)
    yield '          command: [/bin/sh, -c, "rmdir /data/lost+found || true"]'
    yield "          volumeMounts:"
    yield "            - {name: data, mountPath: /data}"
    yield from _container_security(workload)


def _subfolder_creator(workload: WorkloadOptions) -> Iterator[str]:
    yield "      initContainers:"
    yield "        # The service must own its data folder, and the root of a new volume belongs to root."
    yield "        - name: create-data"
    yield from _image(workload)
    yield f"          command: [mkdir, -p, /volume/{SUBFOLDER}]"
    yield "          volumeMounts:"
    yield "            - {name: data, mountPath: /volume}"
    yield from _container_security(workload)


def _start_delay(description: Description, workload: WorkloadOptions, seconds: int) -> Iterator[str]:
    yield "      initContainers:"
    yield "        # The service can hang at its start while DNS still gives the other members its old address."
    yield "        - name: wait-for-dns"
    yield from _image(workload)
    yield f'          command: [/bin/sh, -c, "sleep {seconds}"]'
    yield from _resources(description, workload)
    yield from _container_security(workload)


def _resources(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    reason = "a node evicts pods without requests first; raise them as the data grows"
    if workload.resources:
        yield f"          resources:  # {reason}"
        yield from (f"            {flow_entry(key, value)}" for key, value in workload.resources.items())
    elif requests := plan_requests(description, workload):
        yield f"          # resources:  # {reason}"
        yield f"          #   {flow_entry('requests', requests)}"


def _capability(description: Description, workload: WorkloadOptions) -> str:
    return "" if workload.is_in_development_mode(description) else workload.plan.production_capability


def _container_security(workload: WorkloadOptions, capability: str = "") -> Iterator[str]:
    if workload.restricted:
        yield "          securityContext:"
        yield "            allowPrivilegeEscalation: false"
        yield "            capabilities: {drop: [ALL]}"
    elif capability:
        yield "          securityContext:"
        yield f"            capabilities: {{add: [{capability}]}}  # the service does not start without it"


def _variables(workload: WorkloadOptions) -> Iterator[str]:
    passwords = [password for password in workload.passwords if password.variable]
    if passwords or workload.variables or workload.secret_settings:
        yield "          env:"
    for variable in workload.variables:
        yield f"            - name: {variable.name}" + (f"  # {variable.reason}" if variable.reason else "")
        yield f"              {_variable_value(variable)}"
    for password in passwords:
        reference: dict[str, object] = {"name": workload.passwords[password], "key": password.key}
        if password.settings and (workload.own_secret or reference["name"] != workload.generated_secret_name):
            reference["optional"] = True  # The service itself needs only user.toml.
        yield from _secret_variable(password.variable, reference)
    for setting in workload.secret_settings:
        yield from _secret_variable(setting.variable, {"name": setting.secret, "key": setting.key})


def _secret_variable(name: str, reference: Mapping[str, object]) -> Iterator[str]:
    yield f"            - name: {name}"
    yield "              valueFrom:"
    yield f"                {flow_entry('secretKeyRef', reference)}"


def _variable_value(variable: Variable) -> str:
    """Return the entry with the value. A reference has the fields that the API server would add."""
    if variable.pod_field:
        return flow_entry("valueFrom", {"fieldRef": {"apiVersion": "v1", "fieldPath": variable.pod_field}})
    if variable.resource:
        return flow_entry("valueFrom", {"resourceFieldRef": {"resource": variable.resource, "divisor": "1"}})
    return f"value: {render_scalar(variable.value)}"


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
            reason = "the service's own user; some programs need its name in the image"
            yield f"        runAsUser: {SERVICE_USER}  # {reason}"
        yield "        runAsGroup: 0  # in images of Habitat packages, only this group can write below /hab"
        yield "        seccompProfile: {type: RuntimeDefault}"
    if needs_low_port:
        yield f"        sysctls:  # lets a service that is not root listen on a port below {_MIN_UNPRIVILEGED_PORT}"
        yield '          - {name: net.ipv4.ip_unprivileged_port_start, value: "0"}'


def _container_ports(ports: Sequence[NamedPort]) -> Iterator[str]:
    if not ports:
        yield "          # The package declares no ports. If it has clients, add its port:"
        yield "          # ports:"
        yield "          #   - {name: http, containerPort: PORT}"
        return
    yield "          ports:" if any(not port.is_disabled for port in ports) else "          # ports:"
    for port in ports:
        # A disabled port is commented out, because a pod is not Ready until its declared ports are open.
        entry = f"- {port_entry(port, 'containerPort')}"
        yield (
            f"            # {entry}  # turned off in the configuration" if port.is_disabled else f"            {entry}"
        )


def _rollout_settings(workload: WorkloadOptions) -> Iterator[str]:
    yield "  minReadySeconds: 10  # a release that crashes soon after its start stops the rollout"
    if workload.storage:
        yield f"  serviceName: {render_scalar(workload.governing_service_name)}"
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
    for word in (*_PROBE_SHELL, command):
        yield from item_lines(word, _COMMAND_INDENT)
    yield from (f"            {name}: {value}" for name, value in _PROBE_TIMING.items())


def is_printed_probe(probe: Mapping[str, Any]) -> bool:
    """Return whether a readiness probe is the one that a manifest has for some shell command."""
    has_timing = all(probe.get(name) == value for name, value in _PROBE_TIMING.items())
    return has_timing and sequence(mapping(probe, "exec"), "command")[:-1] == _PROBE_SHELL
