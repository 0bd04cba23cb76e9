"""Convert a Habitat object to a Deployment, or to a StatefulSet with a headless Service, and report on every field.

The result keeps the names and labels that the operator used (testbed/supervisor.md#operator), so that Services still
select the pods and a StatefulSet finds its claims. It omits the labels by which the operator and its updater would take
the new pods for their own.
"""

import posixpath
import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from webhook.cli.convert.fields import FieldOutcome, ReportRow
from webhook.cli.convert.parser import ParsedHabitat, parse_habitat
from webhook.common.commands import command
from webhook.common.names.keys import PREFIX, USER_TOML
from webhook.common.names.rings import DEFAULT_RING, RING
from webhook.common.objects.volumes import data_folder
from webhook.common.text import escape_controls, quote_value
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.annotations.kinds import GROUP_BIND
from webhook.inject.annotations.shape import type_problem, type_problems
from webhook.inject.engine import inject
from webhook.inject.reasons import Reason

NAME_LABEL = "habitat-name"
"""The operator's selector. The operator finds its pods by another label, habitat=true, which is omitted."""
CONTAINER = "habitat-service"
VOLUME = "persistent"
"""The operator's names. Claims are named <volume>-<StatefulSet>-<ordinal>, so existing claims are reused."""

_DROPPED_ANNOTATIONS = frozenset({"kubectl.kubernetes.io/last-applied-configuration"})
_GROUP_BIND_FIELDS = ("name", "service", "group")
_LABEL_VALUE = re.compile(r"[A-Za-z0-9](?:[A-Za-z0-9._-]{0,61}[A-Za-z0-9])?")
_SERVICE_NAME = re.compile(r"[a-z](?:[-a-z0-9]{0,61}[a-z0-9])?")
_QUANTITY = re.compile(r"\+?(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]+|[KMGTPE]i|[munkMGTPE])?")

_TEMPLATE = "spec.template"
_ENV = f"{_TEMPLATE}.spec.containers[{CONTAINER}].env"
_STORAGE = "spec.persistentStorage."
_SIZE, _CLASS, _MOUNT = (_STORAGE + name for name in ("size", "storageClassName", "mountPath"))
_RING_SECRET = "spec.service.ringSecretName"  # noqa: S105 -- the path of a field
_SECRET_FIELDS = (
    ("spec.service.configSecretName", "config-secret", USER_TOML),
    ("spec.service.filesSecretName", "files-secret", ""),
    (_RING_SECRET, "ring-key", "ring-key"),
)
"""Each field that names a Secret, the option that it becomes, and the key that both read ("" for all keys)."""

Object = dict[str, Any]


@dataclass(frozen=True, slots=True)
class Conversion:
    """The result for one Habitat object."""

    objects: tuple[Object, ...]
    """The objects in the order to apply them, with the workload last. There are none if there are problems."""

    rows: tuple[ReportRow, ...]
    """A report row for every field, and for missing fields that need attention."""

    problems: tuple[str, ...]
    warnings: tuple[str, ...]

    @property
    def workload(self) -> Object:
        return self.objects[-1]


def convert(
    habitat: Mapping[str, Any],
    *,
    namespace: str = "default",
    license_value: str | None = None,
    secrets: Mapping[str, frozenset[str]] | None = None,
) -> Conversion:
    """Convert a Habitat object without modifying it.

    `namespace` is where its pods will run, and `license_value` is a value for the option `license`.
    `secrets` has the keys of the known Secrets in that namespace.
    """
    return _Converter(parse_habitat(habitat), secrets or {}).run(namespace, license_value)


class _Converter:
    """Converts one parsed Habitat object, and completes its report along the way."""

    def __init__(self, parsed: ParsedHabitat, secrets: Mapping[str, frozenset[str]]) -> None:
        self.parsed = parsed
        self.values = parsed.values
        self.secrets = secrets
        self.warnings: list[str] = []

    def run(self, namespace: str, license_value: str | None) -> Conversion:
        name = self._name()
        claim = self._claim(name)
        template = self._template(name, license_value)
        metadata = self._metadata(name)
        if claim is None:
            spec = self._workload_spec(name, template)
            objects = [{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec}]
        else:
            objects = self._stateful_set(name, metadata, template, claim)
        kind = "Deployment" if claim is None else "StatefulSet because of persistentStorage, with a headless Service"
        for path, text in (("apiVersion", "apps/v1"), ("kind", kind)):
            if path in self.values:
                self.parsed.report(path, text)
        if not self.parsed.problems:
            self._check_injection(template, namespace, stateful=claim is not None)
        problems = tuple(map(str, self.parsed.problems))
        rows = tuple(self.parsed.rows.values())
        return Conversion(() if problems else tuple(objects), rows, problems, tuple(self.warnings))

    # The workload

    def _name(self) -> str:
        name: str = self.values.get("metadata.name", "")
        if not name and not self._has_problem("metadata.name"):
            self.parsed.add_problem("metadata.name", "it is missing", "set the name of the workload")
        elif name and not _LABEL_VALUE.fullmatch(name):
            what = f"{quote_value(name)} cannot be the value of a label, so the operator created no pods"
            self.parsed.add_problem("metadata.name", what, "allowed: at most 63 letters, digits, -, _ and .")
        return name

    def _metadata(self, name: str) -> Object:
        metadata: Object = {"name": name}
        if namespace := self.values.get("metadata.namespace"):
            metadata["namespace"] = namespace
        for part in ("labels", "annotations"):
            path = f"metadata.{part}"
            kept = {key: value for key, value in self.values.get(path, {}).items() if key not in _DROPPED_ANNOTATIONS}
            problems = (type_problem(text, str, f"{path}[{escape_controls(str(key))}]") for key, text in kept.items())
            self.parsed.problems += filter(None, problems)
            if kept:
                metadata[part] = kept
        return metadata

    def _workload_spec(self, name: str, template: Object) -> Object:
        return {"replicas": self._replicas(), "selector": {"matchLabels": {NAME_LABEL: name}}, "template": template}

    def _replicas(self) -> int:
        count = self.values.get("spec.count")
        if count is None:
            if not self._has_problem("spec.count"):
                text = "missing, which the operator treated as 0: set `replicas` to the number you want"
                self.parsed.report("spec.count", text, FieldOutcome.BY_HAND)
            return 0
        if count < 0:
            self.parsed.add_problem("spec.count", f"{count} is less than 0", "allowed: a whole number from 0")
        self.parsed.report("spec.count", f"replicas: {count}")
        return int(count)

    def _stateful_set(self, name: str, metadata: Object, template: Object, claim: Object) -> list[Object]:
        """Return the StatefulSet and its Service. All pods start at the same time, as with the operator."""
        spec: Object = {"podManagementPolicy": "Parallel", **self._workload_spec(name, template)}
        spec["volumeClaimTemplates"] = [{"apiVersion": "v1", "kind": "PersistentVolumeClaim", **claim}]
        stateful = {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata, "spec": spec}
        service = f"{name}-headless"
        if not _SERVICE_NAME.fullmatch(service):
            self.warnings.append(
                f"{quote_value(service)} is not a valid name for a Service, so none is created and the pods have no "
                "DNS names"
            )
            return [stateful]
        stateful["spec"] = {"serviceName": service, **spec}
        namespace = {key: value for key, value in metadata.items() if key == "namespace"}
        headless = {"clusterIP": "None", "selector": {NAME_LABEL: name}}
        return [
            {"apiVersion": "v1", "kind": "Service", "metadata": {"name": service, **namespace}, "spec": headless},
            stateful,
        ]

    # The pod template

    def _template(self, name: str, license_value: str | None) -> Object:
        options = self._annotations()
        if license_value:
            options["license"] = license_value
        container: Object = {"name": CONTAINER, "image": self._required("spec.image", "the image")}
        if env := self.values.get("spec.env"):
            container["env"] = env
            names = [str(value.get("name")) if isinstance(value, dict) else "?" for value in env]
            self.parsed.report("spec.env", f"env of the container: {', '.join(names)}")
        if (path := self._mount_path()) and "data-volume" not in options:
            container["volumeMounts"] = [{"name": VOLUME, "mountPath": path}]
        spec: Object = {"containers": [container]}
        if account := self.values.get("spec.serviceAccountName"):
            spec = {"serviceAccountName": account, **spec}
        annotations = {PREFIX + option: text for option, text in options.items()}
        return {"metadata": {"labels": {NAME_LABEL: name}, "annotations": annotations}, "spec": spec}

    def _annotations(self) -> dict[str, str]:
        options = {"service": self._required("spec.service.name", "the name of the Habitat package in the image")}
        for option in ("group", "topology", "channel"):
            if text := self.values.get(f"spec.service.{option}"):
                options[option] = text
        if bind := self._binds():
            options["bind"] = bind
        for path, option, key in _SECRET_FIELDS:
            if secret := self.values.get(path):
                options[option] = secret
                self._check_secret(path, secret, key)
        options["ring"] = DEFAULT_RING  # The operator has one ring for each namespace.
        if key_secret := self.values.get(_RING_SECRET):
            self._set_ring(options, key_secret)
        if self._mounts_data_directory():
            options["data-volume"] = VOLUME
        return options

    def _binds(self) -> str:
        binds: list[Any] = self.values.get("spec.service.bind", [])
        texts = [text for index, bind in enumerate(binds) if (text := self._convert_bind(index, bind))]
        if texts:
            self.parsed.report("spec.service.bind", f"{PREFIX}bind: {','.join(texts)}")
        return ",".join(texts)

    def _convert_bind(self, index: int, bind: Any) -> str:
        path = f"spec.service.bind[{index}]"
        if (problem := type_problem(bind, dict, self.parsed.actual_path(path))) is not None:
            self.parsed.problems.append(replace(problem, allowed="set name, service and group as its fields"))
            return ""
        for field in bind:
            if field not in _GROUP_BIND_FIELDS:
                self.parsed.report(
                    f"{path}.{field}",
                    "the operator does not know this field, so it had no effect",
                    FieldOutcome.BY_HAND,
                )
        if not bind.get("group"):
            text = "missing: set to default; with the operator, a bind without a group did not start"
            self.parsed.report(f"{path}.group", text, FieldOutcome.BY_HAND)
        text = f"{bind.get('name') or ''}:{bind.get('service') or ''}.{bind.get('group') or 'default'}"
        try:
            return GROUP_BIND.parse(text)
        except ValueError as error:
            self.parsed.add_problem(path, str(error), "set name, service and group: " + GROUP_BIND.allowed)
            return ""

    def _check_secret(self, path: str, secret: str, key: str) -> None:
        keys = self.secrets.get(secret)
        if keys is None or not key or key in keys:
            return
        present_keys = ", ".join(sorted(keys)) or "none"
        namespace = self.values.get("metadata.namespace")
        create = command("kubectl create secret generic {}", secret)
        if namespace:
            create = command("{} --namespace={}", create, str(namespace))
        create = command("{} --from-file={}=FILE --dry-run=client -o yaml", create, key)
        text = f"the Secret {secret} has no key {key} (its keys: {present_keys}); replace it: {create}"
        self.parsed.report(path, text, FieldOutcome.BY_HAND)

    def _set_ring(self, options: dict[str, str], secret: str) -> None:
        """Set a ring for this key, because pods with different keys can never be peers."""
        if secret in ("managed", "none"):
            what = f"{PREFIX}ring-key: {secret} has a special meaning and cannot be the name of a Secret"
            self.parsed.add_problem(_RING_SECRET, what, "copy the Secret to another name, and use that")
            return
        if "." not in secret and not RING.describe_problem(secret):  # a dot would mean a ring of another namespace
            options["ring"] = secret
            return
        what = f"{PREFIX}ring-key: {secret}; pods with another key cannot be in the same ring"
        text = f"{what}, and this one cannot have the same name as its key: change {PREFIX}ring"
        self.parsed.report(_RING_SECRET, text, FieldOutcome.BY_HAND)

    # Storage

    def _has_storage(self) -> bool:
        return any(path.startswith(_STORAGE) for path in self.values)

    def _claim(self, name: str) -> Object | None:
        """Return the volumeClaimTemplate, which equals the operator's except for the label habitat=true."""
        if not self._has_storage():
            return None
        size = self._required(_SIZE, "the size of each pod's volume, such as 1Gi")
        if size and not _QUANTITY.fullmatch(size):
            self.parsed.add_problem(
                _SIZE, f"{quote_value(size)} is not a quantity", "allowed: such as 500Mi, 1Gi or 2T"
            )
        self.parsed.report(_SIZE, f"volumeClaimTemplate {VOLUME}: {size}")
        storage_class = self.values.get(_CLASS, "")
        if storage_class:
            self.parsed.report(_CLASS, f"volumeClaimTemplate {VOLUME}: storageClassName: {storage_class}")
        elif not self._has_problem(_CLASS):
            text = 'missing: set to "", as with the operator, which requests volumes without a class'
            self.parsed.report(
                _CLASS, f"{text}; to use the cluster's default class, remove that line", FieldOutcome.BY_HAND
            )
        return {
            "metadata": {"name": VOLUME, "labels": {NAME_LABEL: name}},
            "spec": {
                "accessModes": ["ReadWriteOnce"],
                "storageClassName": storage_class,
                "resources": {"requests": {"storage": size}},
            },
        }

    def _mount_path(self) -> str:
        if not self._has_storage():
            return ""
        path = self._required(_MOUNT, "the path at which the volume is mounted, such as /hab/svc/<service>/data")
        if path and (not path.startswith("/") or ":" in path):
            self.parsed.add_problem(
                _MOUNT, f"{quote_value(path)} is not a path", "allowed: an absolute path without a colon"
            )
        elif path and self._mounts_data_directory():
            self.parsed.report(_MOUNT, f"{PREFIX}data-volume: {VOLUME}")
        elif path:
            text = f"volumeMount at {path}; it belongs to root, as before: set fsGroup 42 if the service runs as hab"
            self.parsed.report(_MOUNT, text)
        return path

    def _mounts_data_directory(self) -> bool:
        path, service = self.values.get(_MOUNT, ""), self.values.get("spec.service.name")
        return bool(path) and posixpath.normpath(path) == data_folder(str(service))

    # Validation

    def _check_injection(self, template: Object, namespace: str, *, stateful: bool) -> None:
        """Inject the pod template, and report anything for which the webhook would refuse it."""
        if problems := type_problems(template, _TEMPLATE):  # only in env: the other fields were checked one by one
            env = self.parsed.actual_path("spec.env")
            self.parsed.problems += (
                replace(problem, where=problem.where.replace(_ENV, env, 1)) for problem in problems
            )
            return
        outcome = inject(
            template, InjectionContext(namespace=namespace, claim_templates=frozenset({VOLUME} if stateful else ()))
        )
        self.parsed.problems += outcome.problems
        self.warnings += outcome.warnings
        reason = outcome.reason
        if reason not in (Reason.INJECTED, Reason.INVALID):
            self.warnings.append(
                f"the pods will not be injected: {reason.code}: {reason.sentence} {reason.advice}".rstrip()
            )

    def _required(self, path: str, what: str) -> str:
        text: str = self.values.get(path, "")
        if not text and not self._has_problem(path):
            self.parsed.add_problem(path, "it is missing", f"set {what}")
        return text

    def _has_problem(self, path: str) -> bool:
        """Return whether the field, or one that contains it, already has a problem."""
        actual_path = self.parsed.actual_path(path)
        return any(
            actual_path == problem.where or actual_path.startswith(problem.where + ".")
            for problem in self.parsed.problems
        )
