"""Inject one pod: decide, find the target container, resolve its settings, and write the operations."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import EVICTABLE_VOLUMES, INJECTED, LAUNCH_SCRIPT, PEERS, PREFIX
from webhook.common.names.rings import DEFAULT_RING, Ring
from webhook.common.objects.raw import annotations_of, containers_of, mapping, running_containers, sequence
from webhook.inject import (
    args,
    debug_pods,
    env,
    eviction,
    files,
    filesystem,
    fs_group,
    gateway,
    image_files,
    indirect_values,
    init_containers,
    launch_obstacles,
    launch_script,
    lifecycle,
    member_dns,
    membership,
    ports,
    probes,
    record,
    ring_wait,
    volumes,
)
from webhook.inject.annotations.command_line import CommandLine, parse_command_line, with_wrapper
from webhook.inject.annotations.container import ContainerSettings
from webhook.inject.annotations.context import InjectionContext, Layer, Rules
from webhook.inject.annotations.demands import Action
from webhook.inject.annotations.hand_written import check_hand_written
from webhook.inject.annotations.layers import warn_about_unknown_annotations
from webhook.inject.annotations.problems import Problem, ProblemCollector
from webhook.inject.annotations.resolve import resolve
from webhook.inject.annotations.shape import type_problems
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.annotations.variables import TooLongError, resolve_env
from webhook.inject.budget import approximate_size, size_problem
from webhook.inject.decide import decide, has_habitat_annotations
from webhook.inject.defaults import drop_conflicting
from webhook.inject.earlier import NO_EARLIER_CHOICES, EarlierChoices
from webhook.inject.outcome import Outcome
from webhook.inject.patch import Operation, Patch, Pod, injected_view
from webhook.inject.pod_fields import check_pod
from webhook.inject.reasons import Reason
from webhook.inject.record import COMMAND_LINE, InjectionRecord, checksums, command_line_sums
from webhook.inject.reinject import Merge, operations_between
from webhook.inject.shell import Shell, find_shell
from webhook.inject.signs import keeps_entrypoint, runs_supervisor
from webhook.inject.target import Target, check_other_supervisors, find_target
from webhook.inject.uninject import name_of, with_current_container, without_injection
from webhook.inject.wrapped import find_wrapper


def inject(pod: Pod, context: InjectionContext | None = None) -> Outcome:
    """Return the operations that make a pod run under the Supervisor, or the reason why there are none.

    The pod is never modified. An exception is raised only for a bug in the engine.
    """
    context = context or InjectionContext()
    reason = decide(pod, context)
    if reason is not None:
        return _skip(pod, reason, context.rules)
    try:
        outcome = _inject(pod, context)
    except Exception:
        # The engine relies on the types that the API server's decoder guarantees, so report a malformed pod.
        problems = tuple(type_problems(pod, ""))
        if not problems:
            raise
        outcome = Outcome(Reason.INVALID, [], problems=problems, docs_url=context.settings.docs_url)
    if outcome.reason is Reason.INVALID and not (
        has_habitat_annotations(pod) or gateway.cannot_close(outcome.problems)
    ):
        # Only a policy or a namespace has asked for this injection, so the pod is skipped instead of refused. That
        # would be no cure for a gateway, which would stay open.
        locations = ", ".join(dict.fromkeys(problem.where for problem in outcome.problems))
        return Outcome(Reason.UNSUITABLE, [], audit=(f"not injected because of {locations}",))
    return outcome


def _skip(pod: Pod, reason: Reason, rules: Rules) -> Outcome:
    """Skip the pod, but report misspelled annotations and rules that are not enforced yet."""
    if reason is not Reason.NOT_ANNOTATED:
        return Outcome(reason, [])
    collector = ProblemCollector([], [])
    warn_about_unknown_annotations(annotations_of(pod), collector)
    for demand in rules.demands:
        if demand.opt_in:
            collector.unmet.append((demand.source, demand.action.value))
            if demand.action is Action.WARN:
                collector.warn(PodWarning.WOULD_BE_INJECTED, rule=demand.source)
            else:
                collector.audit.append(PodWarning.WOULD_BE_INJECTED.meaning.format(rule=demand.source))
    return _build_outcome(reason, [], collector)


def _build_outcome(reason: Reason, operations: list[Operation], collector: ProblemCollector, **fields: Any) -> Outcome:
    """Return an outcome without duplicate warnings, audit entries and unmet rules."""
    return Outcome(
        reason,
        operations,
        tuple(dict.fromkeys(collector.warnings)),
        audit=tuple(dict.fromkeys(collector.audit)),
        unmet=tuple(dict.fromkeys(collector.unmet)),
        advice=tuple(collector.advice),
        **fields,
    )


def _inject(pod: Pod, context: InjectionContext) -> Outcome:
    """Inject a pod that `decide` has accepted."""
    if (problem := size_problem(pod)) is not None:
        return Outcome(Reason.INVALID, [], problems=(problem,), docs_url=context.settings.docs_url)
    annotations = annotations_of(pod)
    stored = record.read(annotations)
    if stored is None and not annotations.get(PEERS):
        return _inject_bare_pod(pod, context)
    return _inject_again(pod, stored, context)


def _inject_again(pod: Pod, stored: InjectionRecord | None, context: InjectionContext) -> Outcome:
    """Inject a pod that has the record of an earlier injection, or the peers of a pod that it was copied from."""
    earlier = with_current_container(stored, pod) if stored else None
    if earlier and debug_pods.is_debug_copy(pod, earlier):
        warnings = (PodWarning.DEBUG_COPY.text(),)
        return Outcome(Reason.DEBUG_COPY, debug_pods.leave_ring(pod, earlier), warnings, container=earlier.container)

    unwrapped, bare_pod, wrapper, choices = pod, pod, None, NO_EARLIER_CHOICES
    if earlier:
        container = _container_named(pod, earlier.container)
        wrapper = find_wrapper(container, earlier)
        unwrapped = wrapper.remove(pod) if wrapper else pod
        bare_pod = without_injection(unwrapped, earlier)
        choices = EarlierChoices.from_container(container, earlier, wrapper.words if wrapper else ())
        context = membership.with_earlier_ring(context, pod, earlier)
    outcome = _inject_bare_pod(bare_pod, context, choices)
    if outcome.record is None:
        return outcome
    desired = injected_view(bare_pod, outcome.operations)
    collector = ProblemCollector([], [*outcome.warnings])
    if earlier:
        desired = Merge(earlier, outcome.record, collector, context.pod_exists).merge_pod(unwrapped, desired)
    if wrapper:
        desired = wrapper.restore(desired, _container_named(desired, choices.container))
    operations = operations_between(pod, desired)
    is_outdated = bool(operations) or stored is None or not stored.matches(outcome.record)
    annotations = annotations_of(desired)
    if earlier and context.pod_exists:
        annotations = eviction.with_later_changes(annotations, annotations_of(pod), earlier, outcome.record)
    operations += _annotation_operations(pod, annotations, collector, rewrite_record=is_outdated)
    reason = Reason.INJECTED if operations else Reason.ALREADY_CURRENT
    advice = (*outcome.advice, *collector.advice)
    return replace(outcome, reason=reason, operations=operations, warnings=tuple(collector.warnings), advice=advice)


def _container_named(pod: Pod, name: str) -> Mapping[str, Any]:
    return next((container for container in containers_of(pod) if name_of(container) == name), {})


def _annotation_operations(
    pod: Pod, desired: Mapping[str, Any], collector: ProblemCollector, *, rewrite_record: bool
) -> list[Operation]:
    """Return the operations that update the annotations of a pod that was injected before."""
    present, changes, patch = annotations_of(pod), {}, Patch()
    if present.get(PEERS):
        changes[PEERS] = ""
        collector.warn(PodWarning.PEERS_CLEARED)
    outdated = [key for key in (EVICTABLE_VOLUMES, LAUNCH_SCRIPT) if present.get(key) != desired.get(key)]
    changes |= {key: desired[key] for key in outdated if key in desired}
    if removed := [key for key in outdated if key not in desired]:
        patch.replace("/metadata/annotations", {key: present[key] for key in present if key not in removed})
    if rewrite_record or outdated:
        changes[INJECTED] = desired[INJECTED]
    patch.update(mapping(pod, "metadata"), "/metadata", "annotations", changes)
    return patch.operations


_NO_CONTAINER = ContainerSettings("spec", CommandLine(), {}, (), (), {}, can_store_key=True)
"""Stands in for the target container of a pod that has none, so that its annotations can still be checked."""


def _inject_bare_pod(pod: Pod, context: InjectionContext, earlier: EarlierChoices = NO_EARLIER_CHOICES) -> Outcome:
    """Inject a pod that has no injected parts, and ignore defaults that would make it fail."""
    outcome = _Injection(pod, context, earlier=earlier).run()
    rules = context.rules
    if not outcome.problems or not rules.defaults:
        return outcome

    def attempt(layers: tuple[Layer, ...]) -> Outcome:
        return _Injection(pod, replace(context, rules=replace(rules, defaults=layers)), earlier=earlier).run()

    return drop_conflicting(outcome, rules.defaults, approximate_size(pod), attempt)


class _Injection:
    """One injection into a pod that has no injected parts."""

    def __init__(self, pod: Pod, context: InjectionContext, *, earlier: EarlierChoices) -> None:
        self.pod = pod
        self.context = context
        self.earlier = earlier
        self.metadata = mapping(pod, "metadata")
        self.annotations = mapping(self.metadata, "annotations")
        self.spec = mapping(pod, "spec")
        self.collector = ProblemCollector(problems=[], warnings=list(context.rules.notes))
        self.patch = Patch()
        self.command_line: list[int] = []
        self.has_wrapper = self._raw_option("entrypoint") == "custom"

    def run(self) -> Outcome:
        sidecars = self.context.settings.sidecars
        target = find_target(
            self.spec, self._raw_option("container"), self.annotations, self.earlier.container, sidecars
        )
        if isinstance(target, Problem):
            self.collector.problems.append(target)
            resolve(self.annotations, self.context, _NO_CONTAINER, self.collector)  # only to collect problems
            return self._refuse("")
        if not self.has_wrapper and not keeps_entrypoint(target.container):
            if runs_supervisor(target.container):
                return self._skip_hand_written(target)
            what = "the container's own command replaces the image's entrypoint, which starts the Supervisor"
            allowed = f"remove it, or set {PREFIX}entrypoint: custom if it passes its args to the Supervisor"
            self.collector.add_problem(f"{target.field}.command", what, allowed)
        own_settings = self._read_container(target)
        if own_settings is None:
            return self._refuse(target.name)
        spec = resolve(self.annotations, self.context, own_settings, self.collector)
        if spec is None:
            return self._refuse(target.name)
        if ring_wait.has_applied_values(spec, self.context, has_waited=self.earlier.waits_for_ring):
            spec = spec._replace(has_applied_values=True)
        annotations, shell = self._write_patch(spec, target, own_settings)
        if self.context.rules.has_conditions:
            values = indirect_values.find(self.pod, target, own_settings, spec, shell, self.context.namespace)
            indirect_values.check(values, self.context, self.collector)
        if self.collector.problems:
            return self._refuse(target.name)
        new_record = self._write_record(spec, target, annotations)
        operations = self.patch.operations
        return _build_outcome(
            Reason.INJECTED,
            operations,
            self.collector,
            container=target.name,
            spec=spec,
            record=new_record,
            shell=shell,
        )

    def _skip_hand_written(self, target: Target) -> Outcome:
        """Skip a pod whose own command starts a Supervisor, or refuse it if it has annotations and violates a rule."""
        reason = Reason.HAND_WRITTEN_SUPERVISOR
        self.collector.warnings = [PodWarning.HAND_WRITTEN_SUPERVISOR.text()]
        if self.context.rules.has_conditions and has_habitat_annotations(self.pod):
            self.has_wrapper = True
            if own_settings := self._read_container(target):
                check_hand_written(self.annotations, self.context, own_settings, self.collector)
        if self.collector.problems:
            return self._refuse(target.name)
        return _build_outcome(reason, [], self.collector, container=target.name)

    def _raw_option(self, name: str) -> Any:
        """Return the text of an option that is needed before the others are resolved, with the same precedence."""
        rules, key = self.context.rules, PREFIX + name
        for layer in rules.forced:
            if name in layer.values:
                return layer.values[name]
        if key in self.annotations:
            return self.annotations[key] or None
        for layer in rules.defaults:
            if name in layer.values:
                return layer.values[name] or None
        return None

    def _read_container(self, target: Target) -> ContainerSettings | None:
        """Return the container's own args, environment and mounts, or None if they are too long."""
        command = sequence(target.container, "command") if self.has_wrapper else None
        entries = sequence(target.container, "env")
        location = "env"
        try:
            variables = resolve_env(entries, self.context.namespace)
            location = "args"
            command_line = parse_command_line(sequence(target.container, "args"), variables, command=command)
            if self.earlier.wrapper:
                command_line = with_wrapper(command_line, self.earlier.wrapper, variables)
        except TooLongError as error:
            self.collector.add_problem(f"{target.field}.{location}", str(error), "move long text into a ConfigMap")
            return None
        prefixes = tuple([source.get("prefix") or "" for source in sequence(target.container, "envFrom")])
        mounts = volumes.mounts_by_path(target.container)
        can_store_key = filesystem.can_store_key(mounts, target.container, self.spec)
        return ContainerSettings(target.field, command_line, variables, prefixes, entries, mounts, can_store_key)

    def _write_patch(
        self, spec: SupervisorSpec, target: Target, own_settings: ContainerSettings
    ) -> tuple[dict[str, str], Shell]:
        """Add the operations for each part of the pod. Return the annotations that the record lists, and the shell."""
        settings, rules = self.context.settings, self.context.rules
        container, patch, collector = target.container, self.patch, self.collector
        if self.pod.get("metadata") is None:
            patch.add("/metadata", {})
            patch.created.append("metadata")

        # Plan the probes, volumes and scripts first, because the environment depends on them.
        own_shell = find_shell(container, spec)
        new_probes, shell = probes.plan(target, spec, collector, pod=self.pod, shell=own_shell, earlier=self.earlier)
        gateway.check_probes(spec, own_shell, new_probes, collector)
        identity = filesystem.identity_of(self.spec, container)
        storage = volumes.Storage(own_settings.mounts)
        copies_once = files.copies_once(spec, shell, own_settings.mounts)
        files.prepare(spec, self.pod, self.context.claim_templates, storage, collector, once=copies_once)
        membership.prepare(spec, storage)
        copy_shell = image_files.shell_for_copy(spec.options, shell, identity, storage)
        can_launch = launch_obstacles.can_run(container)
        home = filesystem.prepare(
            identity, spec.service, storage, has_copy=bool(copy_shell), has_launch_script=can_launch
        )
        if not identity.root:
            filesystem.check_home(target, self.spec, storage, home, collector)
        filesystem.check_mounts(target, self.spec, spec, identity, storage, collector)
        copier = files.build_copier(target, identity, spec.options, shell, settings, once=copies_once)
        copy = image_files.prepare(copy_shell, spec.service, target, self.pod, identity, storage, settings)
        script = launch_script.prepare(patch, spec, target, self.pod, shell, copy, storage, rules, collector)

        # Configure the Supervisor through the container's args and environment.
        ring = Ring.from_label(spec.options.ring, self.context.namespace)
        ring_service = ring.service_dns(settings.cluster_domain)
        key_secret = ring.key_secret_in(self.context.namespace)
        has_pod_ip = "POD_IP" not in own_settings.env or env.has_pod_ip(container, collector)
        flags = args.missing_flags(spec, membership.dns_peer(spec, ring_service), has_pod_ip=has_pod_ip)
        command, user_args = sequence(container, "command"), sequence(container, "args")
        wrapper = command if self.has_wrapper else []
        if wrapper:
            args.check_script(wrapper, user_args, collector)
        merged_args = args.merge(spec, user_args, flags, wrapper)
        if isinstance(merged_args, Problem):
            collector.problems.append(merged_args)
        else:
            args.write(patch, target.path, container, merged_args)
            if command or user_args:
                self.command_line = command_line_sums(command, merged_args)
        token_secret = ring.token_secret_in(self.context.namespace)
        gateway.check(self.pod, spec, own_settings, token_secret, self.context, collector)
        token = gateway.desired_variables(spec, own_settings, token_secret)
        variables = env.desired_variables(spec, ring_service, key_secret, home, token, has_launch_script=bool(script))
        overrides = gateway.log_overrides(own_settings) if spec.gateway.has_token else []
        env.write(patch, target, own_settings.env, variables, collector, overrides=overrides)

        # Add what Kubernetes needs to run it.
        ports.write(patch, target, spec, collector)
        if neighbors := [other for other in running_containers(self.spec) if other is not container]:
            ports.check_neighbors(neighbors, spec, collector)
            check_other_supervisors(neighbors, collector)
        probes.write(patch, target, new_probes)
        as_command = self.earlier.avoids_sleep_action
        lifecycle.write(patch, target, self.spec, spec, shell, rules, collector, as_command=as_command)
        volumes.write(patch, target, self.spec, storage, collector, size_limit=settings.empty_dir_size_limit)
        first = fs_group.write(
            patch, self.spec, container, spec, storage, collector, shell=shell.path, settings=settings
        )
        membership.write_labels(patch, self.metadata, membership.desired_labels(spec), collector)
        init_containers.write(
            patch, self.spec, target, [*filter(None, (copier, copy.container))], collector, first=first
        )
        if spec.options.resolve_members == "true":
            member_dns.write(patch, self.spec, self.context, collector)
        check_pod(self.spec, spec.options.discovery, collector, is_sidecar=target.native_sidecar)
        return eviction.desired_annotations(self.pod, spec, storage, collector) | script, shell

    def _write_record(self, spec: SupervisorSpec, target: Target, annotations: dict[str, str]) -> InjectionRecord:
        """Record in the pod what was written into it."""
        patch, settings = self.patch, self.context.settings
        is_shared = EVICTABLE_VOLUMES in self.annotations  # Another webhook's list must outlive `uninject`.
        if own := {key: text for key, text in annotations.items() if not (is_shared and key == EVICTABLE_VOLUMES)}:
            patch.remember("annotations", own, own.values())
        sums = {name: checksums(parts) for name, parts in patch.parts.items()}
        if self.command_line:
            sums[COMMAND_LINE] = self.command_line
        is_implicit = "ring" not in spec.sources
        is_implied_by_name = not spec.in_ring or is_implicit == (spec.options.ring == DEFAULT_RING)
        new_record = InjectionRecord(
            version=settings.version,
            commit=settings.commit,
            container=target.name,
            digest=spec.digest(),
            added=patch.added,
            created=patch.created,
            sums=sums,
            ports=ports.explicit_ports(spec),
            scripts=patch.scripts,
            implicit_ring=None if is_implied_by_name else is_implicit,
        )
        patch.set_members(self.metadata, "/metadata", "annotations", {**annotations, INJECTED: new_record.text()})
        return new_record

    def _refuse(self, container: str) -> Outcome:
        problems = tuple(dict.fromkeys(self.collector.problems))
        url = self.context.settings.docs_url
        reason = Reason.POLICY_DENIED if all(problem.rule for problem in problems) else Reason.INVALID
        return _build_outcome(reason, [], self.collector, problems=problems, container=container, docs_url=url)
