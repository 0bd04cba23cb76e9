"""Detect the warnings for authors of workloads, which webhook/common/findings/apply_warnings.py declares.

The pods of a Deployment are created by a controller, so no person sees the webhook's warnings about them
(testbed/admission.md#warnings). The warnings in this module appear when the workload itself is applied, followed by
the engine's own. The command line runs them on files, too, where a field outside the pod template can have any type,
and where the API server has not filled in its defaults.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from webhook.admission.protection import Protection, ReadinessSource, ReplicationCheck, read_protection
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.findings.hazards import CURES, HazardText
from webhook.common.names.keys import PREFIX, WRITTEN
from webhook.common.objects.image_reference import ImageReference, release_number
from webhook.common.objects.owners import KINDS_WITH_REPLICA_SETS
from webhook.common.objects.raw import annotations_of, containers_of, mapping, sequence
from webhook.common.text import closest_match
from webhook.inject.annotations.container import OWN_KEY_FLAGS, OWN_KEY_VARIABLES
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.annotations.options import BY_NAME, WORKLOAD_OPTIONS, Options
from webhook.inject.annotations.spec import Gateway, SupervisorSpec
from webhook.inject.annotations.toml_syntax import check_inline
from webhook.inject.decide import INJECTION_LABEL, has_habitat_annotations
from webhook.inject.lifecycle import STOP_SECONDS
from webhook.inject.outcome import Outcome
from webhook.inject.patch import injected_view
from webhook.inject.reasons import Reason
from webhook.inject.unread_labels import settings_in_labels
from webhook.inject.workloads import KubeObject

_MIN_FAULT_TOLERANT_REPLICAS = 3
"""The smallest group that keeps a majority when it loses a member."""

_PERCENTAGE = re.compile(r"[0-9]{1,9}%")

_SIMILAR_KEY = re.compile(r"(?i:(?:default\.)?h[abit]{2,7}s?(?:[._-](?:sh?|io|com|org))?)[/._-](?P<option>[a-z-]+)")
"""Matches keys such as habitat.io/service, habiat.sh/service and habitat.sh.service."""

_MAX_ANNOTATION_LENGTH = 50
_MAX_SUGGESTIONS = 5
"""The maximum number of unknown names to find a suggestion for. Each takes a tenth of a millisecond."""


@dataclass(frozen=True)
class ReviewedWorkload:
    """A workload, its injection context, and the outcome of injecting its pod template."""

    workload: KubeObject
    context: InjectionContext
    outcome: Outcome
    before: ReviewedWorkload | None = None
    """The previous version, or None if the workload is new."""

    @property
    def spec(self) -> Mapping[str, Any]:
        return mapping(self.workload.value, "spec")

    @property
    def template(self) -> Mapping[str, Any]:
        return self.workload.template  # type: ignore[no-any-return]  # the parser has checked its type

    @property
    def container(self) -> Mapping[str, Any]:
        """The container that runs the Supervisor, or {}."""
        containers = containers_of(self.template)
        return next((c for c in containers if isinstance(c, dict) and c.get("name") == self.outcome.container), {})

    @property
    def replicas(self) -> int | None:
        """The number of replicas, or None for kinds that have no such field."""
        if self.workload.kind not in (*KINDS_WITH_REPLICA_SETS, "StatefulSet", "ReplicaSet"):
            return None
        value = self.spec.get("replicas", 1)
        return value if isinstance(value, int) else 1

    @property
    def has_leader_topology(self) -> bool:
        """Whether the pods elect a leader."""
        return self.outcome.spec is not None and self.outcome.spec.options.topology == "leader"

    @property
    def is_rolling_out(self) -> bool:
        """Whether the workload still has pods of an earlier template. The API omits a count of 0."""
        status = mapping(self.workload.value, "status")
        if self.workload.kind == "StatefulSet":
            return status.get("currentRevision") != status.get("updateRevision")
        has_old_pods = status.get("updatedReplicas", 0) != status.get("replicas", 0)
        return self.workload.kind in KINDS_WITH_REPLICA_SETS and has_old_pods

    @cached_property
    def injected(self) -> Mapping[str, Any]:
        """A pod of the workload after its injection."""
        return injected_view(self.workload.pod, self.outcome.operations)

    @property
    def injected_container(self) -> Mapping[str, Any]:
        """The container of `injected` that runs the Supervisor, or {}."""
        return next((c for c in containers_of(self.injected) if c.get("name") == self.outcome.container), {})

    @cached_property
    def protection(self) -> Protection | None:
        """What protects the data of the pods, or None if they are not injected."""
        return read_protection(self.injected, self.outcome.record) if self.outcome.record else None


Detector = Callable[[ReviewedWorkload], Iterable[dict[str, Any]]]
"""Yields the values for the message of a warning, once for each time that it applies.

A hazard that is only likely has the value `is_sure`, which is False. It then refuses nothing.
"""


def _check_namespace_label(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find a forgotten label. A file can also have other workloads, which the API server does not send for review."""
    if reviewed.outcome.reason is not Reason.NAMESPACE_NOT_ENABLED:
        return
    workload = reviewed.workload
    if any(map(has_habitat_annotations, (reviewed.template, workload.value))) or workload.misplaced_annotations():
        yield {"namespace": reviewed.context.namespace, "label": f"{INJECTION_LABEL}=enabled"}


def _check_misplaced_annotations(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find pod annotations that are set on the workload itself, including misspelled ones."""
    template_annotations, unknown_count = annotations_of(reviewed.template), 0
    for name in reviewed.workload.misplaced_annotations():
        if name in WRITTEN or name in template_annotations:
            continue
        option, suggestion = name[len(PREFIX) :], ""
        if option not in BY_NAME:
            unknown_count += 1
            suggestion = closest_match(option, BY_NAME) if unknown_count <= _MAX_SUGGESTIONS else ""
            if not suggestion:
                continue
        correction = f", as {PREFIX}{suggestion}" if suggestion else ""
        yield {"name": name[:_MAX_ANNOTATION_LENGTH], "kind": reviewed.workload.kind, "correction": correction}


def _check_unread_annotations(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find options whose prefix is misspelled, and those that are labels instead of annotations."""
    for present in (annotations_of(reviewed.template), annotations_of(reviewed.workload.value)):
        for match in filter(None, map(_SIMILAR_KEY.fullmatch, present)):
            correct = PREFIX + match["option"]
            if (match["option"] in BY_NAME or correct in WORKLOAD_OPTIONS) and correct not in present:
                yield {"name": match[0], "correct": correct}
    for key in settings_in_labels(reviewed.template, reviewed.workload.value):
        yield {"name": f"the label {key}", "correct": key}


def _check_service_named(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    if reviewed.outcome.reason is Reason.NOT_ANNOTATED and has_habitat_annotations(reviewed.template):
        yield {}


def _check_update_keeps_quorum(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    count = reviewed.replicas
    if not reviewed.has_leader_topology or count is None or count < _MIN_FAULT_TOLERANT_REPLICAS:
        return
    down = max_unavailable(reviewed, count)
    if count - down < count // 2 + 1:
        yield {"down": down, "count": count}


def max_unavailable(reviewed: ReviewedWorkload, count: int) -> int:
    """Return how many pods an update stops before new ones have started."""
    if reviewed.workload.kind == "Deployment":
        strategy = mapping(reviewed.spec, "strategy")
        if strategy.get("type") == "Recreate":
            return 0  # All members restart and elect a new leader (testbed/supervisor.md#elections)
        return _resolve_int_or_percent(mapping(strategy, "rollingUpdate").get("maxUnavailable", "25%"), count)
    if reviewed.workload.kind == "Rollout":
        # Blue/green, and a canary with a traffic router, stop old pods only when their replacements are available.
        canary = mapping(reviewed.spec, "strategy").get("canary")
        if isinstance(canary, dict) and not canary.get("trafficRouting"):
            return _resolve_int_or_percent(canary.get("maxUnavailable", "25%"), count)
    if reviewed.workload.kind == "StatefulSet":
        strategy = mapping(reviewed.spec, "updateStrategy")
        if strategy.get("type") == "OnDelete":
            return 0
        return max(1, _resolve_int_or_percent(mapping(strategy, "rollingUpdate").get("maxUnavailable", 1), count))
    return 0


def _resolve_int_or_percent(value: Any, count: int) -> int:
    """Return a number of pods. Percentages are rounded down, as Deployments do with maxUnavailable."""
    if isinstance(value, str) and _PERCENTAGE.fullmatch(value):
        return count * int(value[:-1]) // 100
    return value if isinstance(value, int) else 0


def _check_first_pod_can_lead(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find a pod that starts without other members, and that the controller cannot appoint as the leader."""
    spec, record = reviewed.outcome.spec, reviewed.outcome.record
    if spec is None or record is None or not reviewed.has_leader_topology or _can_become_leader(reviewed, spec):
        return
    if reviewed.replicas == 1:
        yield {"advice": "run two or more"}
    elif (
        reviewed.workload.kind == "StatefulSet"
        and reviewed.spec.get("podManagementPolicy") != "Parallel"
        and record.has_created("readinessProbe")  # A custom probe may succeed without the service.
    ):
        yield {"advice": "set podManagementPolicy: Parallel"}


def _can_become_leader(reviewed: ReviewedWorkload, spec: SupervisorSpec) -> bool:
    """Return whether a single pod has peers elsewhere, or the controller can appoint it."""
    if spec.options.discovery != "managed":
        return _has_external_peers(reviewed, spec.options)
    return not (has_own_key(reviewed, spec) or spec.gateway is Gateway.OWN_TOKEN)


def has_own_key(reviewed: ReviewedWorkload, spec: SupervisorSpec) -> bool:
    if spec.options.ring_key != "none":
        return spec.options.ring_key != "managed"
    flags_and_variables = {*spec.command.flags, *(v.get("name") for v in sequence(reviewed.container, "env"))}
    return not flags_and_variables.isdisjoint((*OWN_KEY_FLAGS, *OWN_KEY_VARIABLES))


def _check_own_key(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    spec = reviewed.outcome.spec
    if spec and reviewed.has_leader_topology and spec.in_ring and has_own_key(reviewed, spec):
        yield {}


def _check_gateway_token(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    spec = reviewed.outcome.spec
    if spec and reviewed.has_leader_topology and spec.gateway is Gateway.OWN_TOKEN:
        yield {}


def _replication(reviewed: ReviewedWorkload) -> ReplicationCheck | None:
    """Return what is known about replication, or None unless the pods are a leader group that may keep data."""
    protection = reviewed.protection if reviewed.has_leader_topology else None
    return protection.replication() if protection and protection.data.declaration.is_replicated else None


def _check_replication(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find a leader group whose new pods may be Ready without the data. A volume does not help: a new one is empty."""
    replication, protection = _replication(reviewed), reviewed.protection
    if protection is None or replication in (None, ReplicationCheck.BROKEN):
        return
    if protection.readiness is ReadinessSource.NOTHING:
        yield {"advice": "add a readiness probe that checks replication"}
    elif not protection.is_known_to_replicate:
        # A running group may always keep its own command, or return to a template that does not declare it.
        versions = (replication, reviewed.before and _replication(reviewed.before))
        keeps_command = all(each is ReplicationCheck.CHECKED for each in versions)
        advice = "let readiness check replication, and set habitat.sh/checks-replication"
        yield {"advice": advice, "is_sure": not keeps_command}


def _check_plan(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    if _replication(reviewed) is ReplicationCheck.BROKEN and reviewed.protection:
        yield {"package": reviewed.protection.package}


def _check_data_on_claim(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find a service with data whose pods have a claim, but not for the data folder."""
    volumes = sequence(mapping(reviewed.template, "spec"), "volumes")
    has_claim = reviewed.context.claim_templates or any(
        isinstance(volume, dict) and volume.get("persistentVolumeClaim") for volume in volumes
    )
    protection = reviewed.protection if has_claim else None
    if protection and protection.data.needs_volume:
        yield {"folder": protection.data.folder}


def _has_external_peers(reviewed: ReviewedWorkload, options: Options) -> bool:
    """Return whether the first pod has peers outside its workload, whose votes count for the quorum."""
    name, service = mapping(reviewed.workload.value, "metadata").get("name"), reviewed.spec.get("serviceName")
    hosts = (peer.partition(":")[0].partition(".")[0] for peer in options.peer)
    is_internal = (host in (name, service) or host.startswith((f"{name}-", "$(")) for host in hosts)
    return options.discovery == "dns" or not all(is_internal)


def _check_job(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    is_sidecar = reviewed.container.get("restartPolicy") == "Always"  # The kubelet stops it when the others have ended.
    is_sidecar &= reviewed.container in sequence(mapping(reviewed.template, "spec"), "initContainers")
    if reviewed.outcome.spec and reviewed.workload.kind in ("Job", "CronJob") and not is_sidecar:
        yield {"kind": reviewed.workload.kind}


def _check_image_package(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Compare the service with the image's name, if the tag shows that the image was exported from a package."""
    spec, image = reviewed.outcome.spec, ImageReference.parse(str(reviewed.container.get("image") or ""))
    if spec is None or spec.options.package or not release_number(image.tag):
        return
    package = image.path.rpartition("/")[2]
    if package != spec.service.lower():
        yield {"package": package, "service": spec.service}


def _check_grace_period(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    seconds = mapping(reviewed.template, "spec").get("terminationGracePeriodSeconds", 30)
    if reviewed.outcome.spec and isinstance(seconds, int) and seconds <= STOP_SECONDS:
        yield {"seconds": seconds, "stop": STOP_SECONDS}


def _check_run_hook(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find a public plan that needs the injected preStop script. The launcher waits only for the run hook's shell."""
    protection = reviewed.protection
    if protection and protection.plan.run_hook_lacks_exec and not protection.has_own_hooks:
        hook = mapping(mapping(reviewed.injected_container, "lifecycle"), "preStop")
        if not any("hab svc" in str(word) for word in sequence(mapping(hook, "exec"), "command")):
            yield {"package": protection.package}


def _check_config_syntax(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    spec = reviewed.outcome.spec
    if spec and spec.options.config and (problem := check_inline(spec.options.config)):
        yield {"problem": problem.message}


CHECKS: Mapping[ApplyWarning, Detector] = {
    ApplyWarning.NAMESPACE_NOT_ENABLED: _check_namespace_label,
    ApplyWarning.MISPLACED_ANNOTATION: _check_misplaced_annotations,
    ApplyWarning.UNREAD_ANNOTATION: _check_unread_annotations,
    ApplyWarning.NOT_ANNOTATED: _check_service_named,
    ApplyWarning.LEADER_LOSES_QUORUM: _check_update_keeps_quorum,
    ApplyWarning.FIRST_POD_WAITS: _check_first_pod_can_lead,
    ApplyWarning.LEADER_CAN_LOSE_DATA: _check_replication,
    ApplyWarning.LEADER_PLAN_FAILS: _check_plan,
    ApplyWarning.DATA_NOT_ON_CLAIM: _check_data_on_claim,
    ApplyWarning.LEADER_WITH_GATEWAY_TOKEN: _check_gateway_token,
    ApplyWarning.LEADER_WITH_OWN_KEY: _check_own_key,
    ApplyWarning.JOB_NEVER_COMPLETES: _check_job,
    ApplyWarning.OTHER_PACKAGE: _check_image_package,
    ApplyWarning.GRACE_TOO_SHORT: _check_grace_period,
    ApplyWarning.RUN_HOOK_WITHOUT_EXEC: _check_run_hook,
    ApplyWarning.CONFIG_NEEDS_SUPERVISOR_2: _check_config_syntax,
}


def check_workload(reviewed: ReviewedWorkload, checks: Mapping[ApplyWarning, Detector]) -> list[str]:
    """Return the text of each warning, in the order of the checks."""
    return [_text(warning, values) for warning, detect in checks.items() for values in detect(reviewed)]


def _text(warning: ApplyWarning, values: Mapping[str, Any]) -> str:
    text = warning.text(**values)
    return HazardText.of(warning, text) if warning in CURES and values.get("is_sure", True) else text
