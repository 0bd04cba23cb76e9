"""Refuse a manifest that the webhook would refuse, or that the package or the cluster shows to be as harmful.

A workload that already runs in such a way still gets its manifest, and `data_notes` names the risk.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from webhook.admission.workloads import hazards_of
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.findings.hazards import HazardText
from webhook.common.findings.links import DOCS_URL, MOVE_TO_VOLUME
from webhook.common.findings.warning import with_code
from webhook.common.objects.volumes import data_folder, is_persistent, outlives_pod
from webhook.common.runtime.errors import CommandError
from webhook.inject.annotations.context import ONLY_DEFAULT_RING, InjectionContext
from webhook.inject.workloads import KubeObject
from webhook.packages.generator.comparison import replaces_pods
from webhook.packages.generator.data_notes import better_shape, development_cure, development_problem, joins_group
from webhook.packages.generator.existing import Existing, StoredWorkload
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.setting_paths import config_flag, flatten, split_path
from webhook.packages.images.habitat.description import Description

_SHAPES = f"{DOCS_URL}/clustered-services.md#choose-a-shape"


def check_known(flags: WorkloadOptions, existing: Existing) -> None:
    """Raise CommandError if data or a password depends on something that the cluster has not shown."""
    if not flags.has_state:
        return
    risk = f"If {flags.name} runs already, a manifest that does not keep its settings and passwords can lose its data"
    if existing.failure:
        raise CommandError(
            f"{existing.failure}. {risk}. Try again when the cluster can be read, or add --offline --assume-new if "
            "it is new"
        )
    if existing.is_assumed_new:
        return
    if not existing.namespace:
        raise CommandError(
            f"no cluster was read. {risk}. To keep them, run the command with a kubeconfig for its cluster, and "
            f"without --offline. If {flags.name} is new, add --assume-new"
        )
    if existing.has_only_claims and (flags.database or flags.may_have_passwords):
        raise CommandError(
            f"the claim {existing.orphaned_claim} exists without its StatefulSet, so nothing shows how its data was "
            f"stored. If you have the last manifest of {flags.name}, apply that, and run this command again. "
            f"Otherwise, add --assume-new, which keeps the claims{''.join(_conditions_for_claims(flags, existing))}"
        )


def _conditions_for_claims(flags: WorkloadOptions, existing: Existing) -> Iterator[str]:
    if durable := flags.durable_format:
        yield f". Unless it has run with {durable.path}, also add {config_flag(durable.path, 'no')}, or it starts empty"
    if flags.plan.must_own_data:
        yield ". Use --restricted only if it has run with that flag, which stores the data in a subdirectory"
    if flags.setup.hooks:
        yield ". If it has run with the package's own hooks, also add --package-hooks"
    if flags.password_settings and not existing.secret.values:
        yield ". Its data may have a password that no Secret has any more: give it with --config-from-secret"


def check_manifest(
    description: Description, workload: WorkloadOptions, existing: Existing, document: Mapping[str, Any]
) -> None:
    """Raise CommandError for the first loss. `document` is the printed workload."""
    running = existing.workload
    hazards = _hazards(document, workload, existing)
    problems = (
        *filter(None, (_in_terms_of_flags(hazard, description, workload, running) for hazard in hazards)),
        *_split_problems(description, workload, running),
        *(() if running or existing.orphaned_claim else _problems_of_new(description, workload)),
        *_only_copy_problems(description, workload, existing, document),
        *(f"the webhook would refuse the manifest: {with_code(hazard.with_cure)}" for hazard in hazards),
    )
    if problems:
        raise CommandError(problems[0])


def _hazards(document: Mapping[str, Any], workload: WorkloadOptions, existing: Existing) -> Sequence[HazardText]:
    """Return the hazards that the manifest introduces. Claims that are left need the hooks that they had."""
    running = existing.workload
    if running and not running.kind:
        return ()  # Only its pods are left, which have to get their StatefulSet back.
    printed, before = (KubeObject(raw, (), "apps/v1", document["kind"]) for raw in (document, running.raw))
    context = InjectionContext(existing.namespace or "default", implicit_rings=ONLY_DEFAULT_RING)
    is_update = running.kind == printed.kind and running.storage in ("", workload.storage)  # A size cannot change.
    hazards = hazards_of(printed, before if is_update else None, context)
    return [each for each in hazards if not (existing.has_only_claims and each.kind is ApplyWarning.LEADER_PLAN_FAILS)]


def _in_terms_of_flags(
    hazard: HazardText, description: Description, workload: WorkloadOptions, running: StoredWorkload
) -> str:
    """Describe a hazard that a flag cures, or return "" for any other."""
    package, cluster = description.package, workload.plan.cluster
    if hazard.kind is ApplyWarning.LEADER_PLAN_FAILS:
        if running or not workload.plan.leader.hooks:
            cure = workload.plan.remedy if running else "Remove --topology leader to run one pod with a volume"
        else:
            cure = "Remove --package-hooks"
        return f"{package} does not work as a leader group: {workload.defect}. {cure.removesuffix('.')}"
    if hazard.kind is ApplyWarning.LEADER_CAN_LOSE_DATA and workload.risks_data and not (cluster and cluster.defect):
        way = "" if workload.keeps_data else ". If the group keeps no data, add --storage none instead"
        return (
            "a rollout or a drain could lose all data of this group, because a new pod would be Ready before it has "
            "copied the data. Add --ready-command with a command that succeeds only when the pod has caught up with "
            f"the leader, such as the package's health-check hook if that checks it{way} "
            f"({DOCS_URL}/leader-packages.md#check-replication)"
        )
    return ""


def _split_problems(description: Description, workload: WorkloadOptions, running: StoredWorkload) -> Iterator[str]:
    """Yield a problem if the pods of a known plan would be separate servers behind one Service."""
    cluster, package = workload.plan.cluster, description.package
    if (running and running.replicas > 1) or workload.is_known_cluster:
        return
    if cluster and cluster.defect and (workload.replicas > 1 or (workload.leader and not running.is_leader_group)):
        yield f"{package} does not work in this shape: {cluster.defect}. Use --clustered instead ({_SHAPES})"
    # Other packages may share a database, or find each other in a way that the plan does not show.
    is_separate = not workload.leader if workload.database else bool(workload.plan.login.passwords)
    if is_separate and workload.replicas > 1 and not workload.declines_storage:
        remove = "Remove --clustered, and use" if workload.cluster else "Use"
        yield (
            f"the {workload.replicas} pods of {package} would be separate servers behind one Service, each with a part "
            f"of the data. {remove} {better_shape(description, workload)} ({_SHAPES})"
        )


def _problems_of_new(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    if workload.is_in_development_mode(description) and not workload.declines_storage:
        yield f"{development_problem(description)}: {development_cure(workload)}. To lose it, add --storage none"
    for path in public_passwords(description, workload):
        way = f"set it in the Secret {workload.own_secret}" if workload.own_secret else "put your own into a Secret"
        flag = "" if workload.own_secret else f", and add --config-from-secret {path}=SECRET/KEY"
        yield f"the default for {path} of {description.package} is public: {way}{flag}"


def public_passwords(description: Description, workload: WorkloadOptions) -> list[str]:
    """Return the settings that are known to keep a password which anyone can look up."""
    defaults = {} if workload.has_unknown_settings else flatten(description.config or {})
    paths = ((text, split_path(text)) for text in workload.plan.public_passwords)
    return [text for text, path in paths if defaults.get(path) and path not in workload.own_settings]


def _only_copy_problems(
    description: Description, workload: WorkloadOptions, existing: Existing, document: Mapping[str, Any]
) -> Iterator[str]:
    """Yield a problem if running pods have data, and the manifest would serve their clients from an empty pod."""
    running, name = existing.workload, workload.name
    if not workload.keeps_data or running.option("stateless") == "true":
        return
    starts_stateful_set = workload.has_claims and (running.kind == "Deployment" or not running.replicas)
    if starts_stateful_set and existing.deployment and workload.replicas:
        if not joins_group(workload, existing.deployment):
            yield (
                f"{name} runs as a Deployment, and a StatefulSet would serve beside it, without its data. To keep the "
                f"data, follow {MOVE_TO_VOLUME}. If it has none, delete the Deployment first"
            )
        return
    is_safe = joins_group(workload, running) or _has_data_on_volume(description, workload, running)
    if is_safe or running.kind != document["kind"] or not replaces_pods(document, running):
        return
    loss = "the manifest would replace the pod with the only copy of its data"
    if not (workload.has_claims or workload.declines_storage):
        yield (
            f"{name} has no volume, and {loss}. To keep the data, follow {MOVE_TO_VOLUME}. If you do not need it, add "
            "--storage none"
        )
    elif workload.has_claims and workload.plan.data_in_var and workload.var_flag is None:
        yield (
            f"{name} keeps its data in {workload.plan.data_in_var}, which is not on its volume, and {loss}. Save the "
            "data, add --keep-var, and restore the data in the new pod"
        )


def _has_data_on_volume(description: Description, workload: WorkloadOptions, running: StoredWorkload) -> bool:
    service, pod = description.package.name, running.template
    if in_var := workload.plan.data_in_var:
        return outlives_pod(pod, running.container, f"/hab/svc/{service}/{in_var}")
    volume = running.option("data-volume")
    is_named = running.option("data-claim") or (volume and is_persistent(pod, {"name": volume}))
    return bool(is_named) or outlives_pod(pod, running.container, data_folder(service))
