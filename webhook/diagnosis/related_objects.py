"""Check a workload against the Services, ConfigMaps and Secrets in the same files, with the code that `status` uses.

An object is unknown, and causes no finding, if the files do not have it, have it twice, have it in a form that the
API server would refuse, or have it in a form that another tool completes.
"""

import base64
import contextlib
import re
from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from functools import cache, cached_property, partial
from typing import Any

import orjson

from webhook.admission.clustered import clustering_of
from webhook.admission.warnings import ReviewedWorkload
from webhook.common.findings.file_warnings import FileWarning
from webhook.common.findings.model import Finding
from webhook.common.findings.pod_causes import Cause
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.keys import USER_TOML
from webhook.common.objects.raw import annotations_of, containers_of, controller_of, mapping, sequence, string
from webhook.common.text import escape_controls, list_names
from webhook.diagnosis.explain.installation_context import InstallationContext
from webhook.diagnosis.status.causes import missing_key
from webhook.diagnosis.status.clustered import describe_fault, service_fault
from webhook.diagnosis.variables import ConfigVariables, Values, describe_false_text, key_references, read_values
from webhook.inject.annotations.binds import EXPORTS_TABLE, ServiceBind
from webhook.inject.annotations.config_from_env import CONFIG_FROM_ENV, entry_variables
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.shape import ListOf, MapOf, ObjectOf, type_problems
from webhook.inject.annotations.spec import Gateway
from webhook.inject.annotations.toml_syntax import parse_toml
from webhook.inject.engine import inject
from webhook.inject.files import CONFIG_VOLUME
from webhook.inject.namespaces import Namespace
from webhook.inject.workloads import KubeObject, value_at
from webhook.rings.binds.backends import PORT, find_backend
from webhook.rings.binds.bound_services import bound_service
from webhook.rings.binds.neighbors import Neighbors
from webhook.rings.binds.offers import Offer, find_fault
from webhook.rings.binds.problems import BindProblem
from webhook.rings.configuration.sources import Source, SourceVersion, config_source, sources, user_toml
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import RingPod
from webhook.rings.gossip.reported_services import Bind
from webhook.rings.reporting.config_findings import source_findings
from webhook.rings.reporting.service_findings import describe_bind

Object = Mapping[str, Any]

_PORT = ObjectOf({"name": str, "port": int}, frozenset({"port"}))
_ADDRESS = {"clusterIP": str, "clusterIPs": ListOf(str), "externalName": str}
_SPEC = ObjectOf({**_ADDRESS, "selector": MapOf(str), "ports": ListOf(_PORT)})
_SHAPES = {
    "Service": ObjectOf({"spec": _SPEC}, frozenset({"spec"})),
    "ConfigMap": ObjectOf({"data": MapOf(str), "binaryData": MapOf(str)}),
    "Secret": ObjectOf({"data": MapOf(str), "stringData": MapOf(str)}),
}
_VOLUME_SOURCES = (("secret", "secretName", "Secret"), ("configMap", "name", "ConfigMap"))

_FILLED_LATER = (
    "config.openshift.io/inject-trusted-cabundle",
    "reflector.v1.k8s.emberstack.com/reflects",
    "replicator.v1.mittwald.de/replicate-from",
    "sealedsecrets.bitnami.com/patch",
    "secret-generator.v1.mittwald.de/autogenerate",
    "service.beta.openshift.io/inject-cabundle",
)
"""The annotations and labels that ask a controller to add keys to an existing Secret or ConfigMap."""

_STAND_IN = re.compile(r"\A[\W_]*+(?:placeholder|dummy|todo|(?:change|replace)[ _-]?me)[\W_]*\Z", re.IGNORECASE)
"""A word that stands in for a key or a value."""

_PLACEHOLDER = re.compile(rf"\$\{{|<[\w:/#.~| -]++>|\Aref\+\w++://|{_STAND_IN.pattern}", re.IGNORECASE)
"""A variable of Flux or envsubst, a placeholder of argocd-vault-plugin, a reference of vals, or such a word."""

_ANY_CLUSTER_IP = "192.0.2.1"


class RelatedObjects:
    """The objects of some files. They are read only if a workload refers to one of their kind.

    `read` yields at least the objects whose text has a word. `namespace` is that of the objects that name none.
    """

    def __init__(
        self,
        read: Callable[[str], Iterable[KubeObject]],
        namespace: str,
        installation: InstallationContext,
        find_namespace: Callable[[str], Namespace | None],
    ) -> None:
        self._read, self._namespace = read, namespace
        self._installation, self._find_namespace = installation, find_namespace
        self._by_kind: dict[str, dict[tuple[str, str], Object | None]] = {}
        self._values = cache(self._read_values)

    def findings(self, reviewed: ReviewedWorkload) -> Iterator[Finding]:
        """Yield what `status` would report about the pods of a workload after the files are applied."""
        if (spec := reviewed.outcome.spec) is None:
            return
        options, namespace = spec.options, reviewed.context.namespace
        if options.bind or options.config_map or options.config_secret or options.files_secret:
            yield from self._bind_and_source_findings(options, _started_pod(reviewed))
        for source, key in dict.fromkeys(_required_keys(reviewed)):
            if (raw := self._find(*source)) and key not in {*mapping(raw, "data"), *mapping(raw, "binaryData")}:
                reason = missing_key(source.kind, source.name, key)
                yield Finding(reason.cause, reason.message, advice="Add the key, or correct the name.")
        has_own_token = spec.gateway is Gateway.OWN_TOKEN
        variables = ConfigVariables.read(
            entry_variables(options), reviewed.injected_container, options.config_from_env, has_own_token=has_own_token
        )
        for reason in dict.fromkeys(variables.problems(partial(self._values, namespace), _PLACEHOLDER.search)):
            if reason.cause in (Cause.CONFIG_VARIABLE, Cause.TOKEN_EMPTY):  # A missing key is reported above.
                yield Finding(reason.cause, reason.message)
        names = variables.false_texts(partial(self._values, namespace))
        yield from (Finding(RingCode.CONFIG_VARIABLE_UNTYPED, describe_false_text(name)) for name in names)
        yield from self._unresolved_members(reviewed)

    def shared_leader_warnings(self, reviewed: ReviewedWorkload) -> Iterator[str]:
        """Name another workload whose pods would elect a leader together with these."""
        if reviewed.has_leader_topology and not _is_part_of_workload(reviewed.workload):
            pod = _started_pod(reviewed)
            if other := next((uid for uid in self._leader_groups.get(pod.identity, ()) if uid != pod.uid), None):
                yield FileWarning.LEADER_SHARED.text(others=escape_controls(other), group=pod.service_group)

    @cached_property
    def _leader_groups(self) -> Mapping[Hashable, list[str]]:
        """The names of the workloads in each leader group."""
        groups: dict[Hashable, list[str]] = defaultdict(list)
        for pod in self._pods:
            if pod.has_leader_topology and pod.ring and not pod.name:
                groups[pod.identity].append(pod.uid)
        return dict(groups)

    def _bind_and_source_findings(self, options: Options, pod: RingPod) -> Iterator[Finding]:
        for bind in pod.service_binds:
            yield from map(describe_bind, self._bind_problems(options, pod, bind))
        found = {source: raw for source in sources(pod) if (raw := self._find_config(source))}
        yield from source_findings([pod], {source: SourceVersion.read(source.kind, found[source]) for source in found})
        yield from self._overridden_settings(options, pod)

    def _unresolved_members(self, reviewed: ReviewedWorkload) -> Iterator[Finding]:
        namespace, name = reviewed.context.namespace, clustering_of(reviewed).members_service
        service = self._find("Service", namespace, name) if name else None
        if service and (fault := service_fault(service, mapping(mapping(reviewed.injected, "metadata"), "labels"))):
            yield Finding(RingCode.MEMBERS_NOT_RESOLVED, describe_fault(name, fault))

    def _overridden_settings(self, options: Options, pod: RingPod) -> Iterator[Finding]:
        """Report the settings of habitat.sh/config-from-env that user.toml sets, even if only to a placeholder."""
        keys = [setting.partition("=")[0] for setting in options.config_from_env]
        if not (keys and (source := config_source(pod)) and (raw := self._find(*source))):
            return
        try:
            settings = parse_toml((user_toml(source.kind, raw) or b"").decode())
        except ValueError:
            return
        if overridden := [key for key in keys if _overrides(settings, key)]:
            file = f"{USER_TOML} in the {source.kind} {source.namespace}/{source.name}"
            message = f"{file} overrides {list_names(overridden)} of {CONFIG_FROM_ENV}"
            yield Finding(RingCode.CONFIG_VARIABLE_OVERRIDDEN, message)

    def _find_config(self, source: Source) -> Object | None:
        """Return a source of configuration, unless its user.toml is not complete yet."""
        raw = self._find(*source)
        content = raw and user_toml(source.kind, raw)
        return None if isinstance(content, bytes) and _PLACEHOLDER.search(content.decode(errors="replace")) else raw

    def _read_values(self, namespace: str, kind: str, name: str) -> Values | None:
        raw = self._find(kind, namespace, name)
        return None if raw is None else read_values(kind, raw)

    def _bind_problems(self, options: Options, pod: RingPod, bind: ServiceBind) -> list[BindProblem]:
        """Return the problems that the Service causes. The package is assumed to need only the export `port`."""
        raw = self._find("Service", bind.namespace, bind.service)
        if raw is None:
            return []
        service = bound_service(raw)
        if fault := find_fault(service, bind):
            return [fault]
        if not service.ports or service.port_number(bind.port) or self._supplies_port(options, pod, bind):
            return []
        # An injected provider counts as starting: only its package knows whether it exports a port.
        elsewhere = Neighbors(pods_in=lambda _: [other for other in self._pods if other.ring]).providers(pod, service)
        backend = find_backend(
            service, "", [*(other for other in self._pods if other.ring == pod.ring), *elsewhere], ()
        )
        return Offer(pod, bind, Bind(bind.name, "", (PORT,)), b"{}", backend).problems

    def _supplies_port(self, options: Options, pod: RingPod, bind: ServiceBind) -> bool:
        """Return whether the consumer's own configuration has the port for a bind."""
        path, source = (EXPORTS_TABLE, bind.name, PORT), config_source(pod)
        raw = source and self._find_config(source)
        content = user_toml(source.kind, raw) if source and raw else None
        texts = (options.config or "", (content or b"").decode(errors="replace"))
        from_env = (setting.partition("=")[0] for setting in options.config_from_env)
        return ".".join(path) in from_env or any(value_at(_parse_config(text), path) for text in texts)

    @cached_property
    def _pods(self) -> list[RingPod]:
        """A pod of each workload that is injected."""
        pods = []
        for workload in self._read("containers"):
            if isinstance(workload.template, dict) and not type_problems(workload.template, ""):
                name = workload.namespace or self._namespace
                context = self._installation.injection_context(
                    name, self._find_namespace(name), workload.pod, workload.claim_templates
                )
                reviewed = ReviewedWorkload(workload, context, inject(workload.pod, context))
                pods += [_started_pod(reviewed)] if reviewed.outcome.spec else []
        return pods

    def _find(self, kind: str, namespace: str, name: str) -> Object | None:
        if kind not in self._by_kind:
            objects = self._by_kind[kind] = {}
            for item in self._read(kind):
                if (item.api_version, item.kind) == ("v1", kind):
                    key = item.namespace or self._namespace, item.name
                    objects[key] = None if key in objects else _as_stored(item, key[0])
        return self._by_kind[kind].get((namespace, name))


def _started_pod(reviewed: ReviewedWorkload) -> RingPod:
    """Return a pod of an injected workload, as the controller would see it."""
    injected, namespace = reviewed.injected, reviewed.context.namespace
    metadata = {
        "namespace": namespace,
        "uid": f"{namespace}/{reviewed.workload.label}",
        "name": reviewed.workload.name if _is_part_of_workload(reviewed.workload) else "",
        "labels": mapping(mapping(injected, "metadata"), "labels"),
        "annotations": annotations_of(injected),
    }
    has_run_before = {"containerStatuses": [{"name": reviewed.outcome.container, "restartCount": 1}]}
    return ring_pod({"metadata": metadata, "spec": mapping(injected, "spec"), "status": has_run_before})


def _is_part_of_workload(item: KubeObject) -> bool:
    return item.kind == "Pod" or bool(controller_of(item.value))


def _required_keys(reviewed: ReviewedWorkload) -> Iterator[tuple[Source, str]]:
    """Yield each key without which the kubelet does not start a container, except for an injected user.toml."""
    namespace = reviewed.context.namespace
    for variable in (entry for container in containers_of(reviewed.injected) for entry in sequence(container, "env")):
        for kind, reference in key_references(variable):
            if not reference.get("optional"):
                yield Source(kind, namespace, string(reference, "name")), string(reference, "key")
    for volume in sequence(mapping(reviewed.template, "spec"), "volumes"):
        for field, name_field, kind in _VOLUME_SOURCES:
            reference = mapping(volume, field)
            for item in () if reference.get("optional") else sequence(reference, "items"):
                if item.get("key") != USER_TOML or volume.get("name") != CONFIG_VOLUME:
                    yield Source(kind, namespace, string(reference, name_field)), string(item, "key")


def _as_stored(item: KubeObject, namespace: str) -> Object | None:
    """Return an object as the API server would store it, or None if its file does not show that."""
    value, metadata = item.value, {"namespace": namespace, "name": item.name, "uid": ""}
    if "sops" in value or type_problems(value, "", _SHAPES[item.kind]) or _is_filled_later(item):
        return None
    if item.kind == "Service":
        spec = mapping(value, "spec")
        address = "" if spec.get("type") == "ExternalName" else spec.get("clusterIP") or _ANY_CLUSTER_IP
        return {"metadata": metadata, "spec": {**spec, "clusterIP": address}}
    texts = mapping(value, "stringData") if item.kind == "Secret" else {}
    data = {**mapping(value, "data"), **{key: base64.b64encode(text.encode()).decode() for key, text in texts.items()}}
    stored = {"metadata": metadata, "data": data, "binaryData": mapping(value, "binaryData")}
    try:
        user_toml(item.kind, stored)
    except ValueError:  # It is not valid base64.
        return None
    return stored


def _is_filled_later(item: KubeObject) -> bool:
    """Return whether the keys of an object come from a controller. A Secret without values has no other use."""
    value = item.value
    if not {*annotations_of(value), *mapping(mapping(value, "metadata"), "labels")}.isdisjoint(_FILLED_LATER):
        return True
    entries = (*mapping(value, "data").items(), *mapping(value, "stringData").items())
    has_values = any(text and not _STAND_IN.match(str(key)) for key, text in entries)
    return item.kind == "Secret" and (value.get("type") == "kubernetes.io/service-account-token" or not has_values)


def _overrides(settings: Any, key: str) -> bool:
    """Return whether settings replace a key. Only tables are merged (testbed/supervisor.md#configuration)."""
    for name in key.split("."):
        if not isinstance(settings, dict):
            break
        if name not in settings:
            return False
        settings = settings[name]
    return True


def _parse_config(text: str) -> Any:
    """Return the values in TOML or JSON, or None if the text is neither."""
    for parse in (parse_toml, orjson.loads):
        with contextlib.suppress(ValueError):
            return parse(text)
    return None
