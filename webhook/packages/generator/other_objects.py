"""Render the objects beside the workload: its Secret, Services, disruption budget, NetworkPolicy, and ConfigMaps."""

from collections.abc import Iterator, Mapping, Sequence

from webhook.common.findings.links import DOCS_URL
from webhook.common.manifests.scalars import render_scalar
from webhook.common.manifests.substitution import DISABLED, MARKER
from webhook.common.manifests.write import entry_lines
from webhook.packages.generator.headless_service import GENERATED
from webhook.packages.generator.model import NamedPort, WorkloadOptions, followers_service_name, leader_service_name
from webhook.packages.generator.mounts import config_map_key
from webhook.packages.hooks import hook_files

FLUX_MARKER = f"    {MARKER}: {DISABLED}  # Flux would replace the variables of shell scripts"


def other_objects(
    workload: WorkloadOptions, ports: Sequence[NamedPort], all_ports: Sequence[NamedPort]
) -> Iterator[Iterator[str]]:
    """Yield the lines of each object. `all_ports` also has those between the members of a cluster."""
    if workload.secret_values:
        yield _secret(workload)
    if ports:
        yield _service(workload, ports, workload.name)
        if workload.leader:
            yield _service(workload, ports, leader_service_name(workload.name), role="leader")
            yield _service(workload, ports, followers_service_name(workload.name), role="follower")
    if workload.has_headless_service:
        yield _headless_service(workload)
    if workload.cluster:
        yield _members_service(workload, all_ports)
    if workload.needs_majority:
        yield _disruption_budget(workload)
    if workload.admits_only_namespace:
        yield _network_policy(workload)
    if workload.setup.files:
        comment = "The package's own hooks, or its service, read these files."
        yield _config_map(workload, workload.cluster_files_name, comment, workload.setup.files)
    if workload.setup.hooks and not workload.own_hooks_volume:
        comment = "These files replace the hooks and the configuration of the package. The name changes with them."
        yield _config_map(workload, workload.hooks_name, comment, hook_files(workload.setup.hooks))


def _secret(workload: WorkloadOptions) -> Iterator[str]:
    if workload.plan.cluster:
        yield "# Keep this Secret out of Git. The service stores these values at its first start, so do not edit them."
    else:
        yield f"# Keep this Secret out of Git. To change a password, follow {DOCS_URL}/passwords.md."
    yield "apiVersion: v1"
    yield "kind: Secret"
    yield from metadata_lines(workload, workload.secret_name)
    if workload.secret_type != "Opaque":  # noqa: S105 - this is no password
        yield f"type: {render_scalar(workload.secret_type)}  # kubectl refuses to put other generated values over these"
    yield from entry_lines("stringData", dict(workload.secret_values), 0)


def _config_map(workload: WorkloadOptions, name: str, comment: str, files: Mapping[str, str]) -> Iterator[str]:
    yield f"# {comment}"
    yield "apiVersion: v1"
    yield "kind: ConfigMap"
    yield from metadata_lines(workload, name)
    yield f"  labels: {{app: {render_scalar(workload.name)}}}"
    yield "  annotations:"
    yield FLUX_MARKER
    yield from entry_lines("data", {config_map_key(path): text for path, text in files.items()}, 0)


def _disruption_budget(workload: WorkloadOptions) -> Iterator[str]:
    name = render_scalar(workload.name)
    yield "# A drain evicts one pod at a time."
    yield "apiVersion: policy/v1"
    yield "kind: PodDisruptionBudget"
    yield from metadata_lines(workload, name)
    yield "spec:"
    yield "  maxUnavailable: 1"
    if workload.evicts_unready:
        yield "  unhealthyPodEvictionPolicy: AlwaysAllow  # a broken pod does not block a drain"
    yield "  selector:"
    yield f"    matchLabels: {{app: {name}}}"


def _network_policy(workload: WorkloadOptions) -> Iterator[str]:
    yield "# The service has no login, so only its own namespace may connect. Admit other clients with a second policy."
    yield "# Policies add up, so remove this one if yours are stricter."
    yield "apiVersion: networking.k8s.io/v1"
    yield "kind: NetworkPolicy"
    yield from metadata_lines(workload, workload.network_policy_name)
    yield "spec:"
    yield "  podSelector:"
    yield f"    matchLabels: {{app: {render_scalar(workload.name)}}}"
    yield "  policyTypes: [Ingress]"
    yield "  ingress:"
    yield "    - from: [{podSelector: {}}]"
    yield "    - from: [{namespaceSelector: {}}]  # the controller and the ring, which need a token or a key"
    yield "      ports:"
    for name, protocol in (("hab-http", "TCP"), ("hab-gossip-tcp", "TCP"), ("hab-gossip-udp", "UDP")):
        yield f"        - {{port: {name}, protocol: {protocol}}}"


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
    yield from metadata_lines(workload, render_scalar(name))
    yield "spec:"
    yield f"  selector: {{{selector}}}"
    yield "  ports:"
    yield from (f"    - {port_entry(port, 'port')}" for port in ports)


def _headless_service(workload: WorkloadOptions) -> Iterator[str]:
    yield "# Gives each Ready pod a name in DNS, and lets clients reach these pods on any port."
    yield "apiVersion: v1"
    yield "kind: Service"
    yield from metadata_lines(workload, render_scalar(workload.governing_service_name))
    yield f'  annotations: {{{GENERATED}: "true"}}'
    yield "spec:"
    yield "  clusterIP: None"
    yield f"  selector: {{app: {render_scalar(workload.name)}}}"


def _members_service(workload: WorkloadOptions, ports: Sequence[NamedPort]) -> Iterator[str]:
    yield "# Gives each pod a name in DNS. It is not for clients."
    yield "apiVersion: v1"
    yield "kind: Service"
    yield from metadata_lines(workload, workload.governing_service_name)
    yield "spec:"
    yield "  clusterIP: None"
    yield "  publishNotReadyAddresses: true  # the members have to find each other before they can be Ready"
    yield f"  selector: {{app: {render_scalar(workload.name)}}}"
    if ports:
        yield "  ports:"
    yield from (f"    - {port_entry(port, 'port')}" for port in ports)


def port_entry(port: NamedPort, field: str) -> str:
    protocol = "" if port.protocol == "TCP" else f", protocol: {port.protocol}"
    return f"{{name: {render_scalar(port.name, flow=True)}, {field}: {port.number}{protocol}}}"


def metadata_lines(workload: WorkloadOptions, name: str) -> Iterator[str]:
    yield "metadata:"
    yield f"  name: {name}"
    if workload.namespace:
        yield f"  namespace: {render_scalar(workload.namespace)}"
