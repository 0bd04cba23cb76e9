"""Add the script that runs at every start of the container, before any Supervisor.

The pod carries `scripts/launch.sh` in an annotation, which the kubelet projects into an executable file.

| step | a pod gets it |
|---|---|
| `volume_owner.py` | with the marker of `habitat-webhook new`, and a volume at the data folder |
| `image_files.py` | with an injected emptyDir on /hab/svc or /tmp |
| `saved_state.py` | in a leader group with data, with `habitat.sh/wait-for-ring`, or if /hab/sup is a volume |
| `ring_wait.py` | with `habitat.sh/wait-for-ring` |
| `config_step.py` | with `habitat.sh/config-from-env` |
| `lifecycle.py` | with its own `preStop` hook, or as a native sidecar |
"""

import re
from collections.abc import Mapping
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import AWAITED_MEMBERS, LAUNCH_SCRIPT
from webhook.inject import lifecycle, ring_wait, saved_state, volume_owner
from webhook.inject.annotations.config_from_env import (
    CONFIG_FROM_ENV,
    LAUNCHER_VARIABLE,
    build_template,
)
from webhook.inject.annotations.context import Rules
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.annotations.supervisor_env import config_variable
from webhook.inject.annotations.variables import escape_references
from webhook.inject.annotations.wrapper import ENTRYPOINT
from webhook.inject.config_step import config_step
from webhook.inject.image_files import Copy
from webhook.inject.launch_obstacles import (
    SCRIPT_PATH,
    SCRIPT_VOLUME,
    bypasses_hab,
    find_obstacle,
    overrides,
)
from webhook.inject.patch import Patch
from webhook.inject.pod_data import Declaration
from webhook.inject.script_facts import ScriptFacts
from webhook.inject.scripts import Script
from webhook.inject.shell import DEFAULT_PATH, Shell
from webhook.inject.target import Target
from webhook.inject.volumes import Storage

_ABSOLUTE_PATH = re.compile(r"/[\w./+-]{1,120}", re.ASCII)
_SCRIPT, _LAUNCH, _LAUNCH_AND_STOP = Script("launch.sh"), Script("launch-hab.sh"), Script("launch-stop.sh")

Fields = Mapping[str, Any]


def prepare(
    patch: Patch,
    spec: SupervisorSpec,
    target: Target,
    pod: Fields,
    shell: Shell,
    copy: Copy,
    storage: Storage,
    rules: Rules,
    collector: ProblemCollector,
) -> dict[str, str]:
    """Add the volume for the script to `storage`, and return the annotation that has the script, if there is one."""
    container, options, pod_spec = target.container, spec.options, pod["spec"]
    if options.config_from_env:
        _check_container(spec, container, collector)
    is_replicated = Declaration.of(options).is_replicated
    on_volume = saved_state.must_discard(options, pod_spec, storage)
    would_resume = is_replicated and on_volume
    path, obstacle = shell.path, find_obstacle(container, has_shell=bool(shell.path))
    waits = spec.waits_for_ring and ring_wait.can_wait(spec, pod_spec, storage, obstacle, collector)
    stop = lifecycle.stop_on_signal(target, pod_spec, spec, obstacle, rules, collector)
    if obstacle:
        if would_resume:
            collector.advise(PodWarning.LEADER_RESUMES, cure=obstacle)
        return {}
    steps = [volume_owner.step(pod, container, spec, storage), copy.launch_step]
    files: list[Fields] = [
        {"path": "launch", "fieldRef": {"fieldPath": f"metadata.annotations['{LAUNCH_SCRIPT}']"}, "mode": 0o555}
    ]
    has_memory = (is_replicated or waits) and saved_state.has_own_shared_memory(container, pod_spec)
    rejoins, keeps_applied = is_replicated and has_memory, waits and (on_volume or has_memory)
    if rejoins:
        steps.append(saved_state.rejoin(f"/{SCRIPT_VOLUME}/labels", on_volume=on_volume))
        files.append({"path": "labels", "fieldRef": {"fieldPath": "metadata.labels"}})
    elif keeps_applied:
        steps.append(saved_state.keep_applied(on_volume=on_volume))
    else:
        steps += [saved_state.NEW_MEMBER] if on_volume else []
        steps += [saved_state.report_shared_memory(collector)] if is_replicated else []
    if options.config_from_env:
        steps.append(config_step(spec.service))
    if waits:
        steps.append(ring_wait.step(spec, f"/{SCRIPT_VOLUME}"))
        members = {"fieldPath": f"metadata.annotations['{AWAITED_MEMBERS}']"}
        files.append({"path": ring_wait.MEMBERS_FILE, "fieldRef": members})
    if not any(steps) and not stop.commands:
        return {}
    launch = _LAUNCH.render()
    end = _LAUNCH_AND_STOP.render(stop=stop.commands.rstrip(), launch=launch.rstrip()) if stop.commands else launch
    storage.add_volume(SCRIPT_VOLUME, {"downwardAPI": {"items": files}})
    storage.add_mount(SCRIPT_VOLUME, f"/{SCRIPT_VOLUME}", read_only=True)
    interpreter = path if _ABSOLUTE_PATH.fullmatch(path) and not options.config_from_env else DEFAULT_PATH
    script = f"#!{interpreter}\n" + _SCRIPT.render(steps="".join(steps).rstrip()) + end
    facts = ScriptFacts(
        stop_seconds=stop.seconds,
        renews_member_id=rejoins or keeps_applied or on_volume,
        rejoins=rejoins,
        orders_member_ids=rejoins,
        fills_config=bool(options.config_from_env),
        waits_for_ring=waits,
    )
    patch.declare(script, facts)
    return {LAUNCH_SCRIPT: script}


def _check_container(spec: SupervisorSpec, container: Fields, collector: ProblemCollector) -> None:
    """Report a container that would not run the script, or not give it the template."""
    for name, value in desired_variables(spec).items():
        if overrides(container, name, value):
            collector.add_problem(
                CONFIG_FROM_ENV, f"env sets {name}, which the annotation needs", "remove the variable"
            )
    if bypasses_hab(container):
        what = "the container's own command starts the Supervisor without hab"
        collector.add_problem(CONFIG_FROM_ENV, what, f"let it run `hab sup run` or {ENTRYPOINT}")


def desired_variables(spec: SupervisorSpec) -> dict[str, str]:
    """Return the variables of a container with a script, by name: the template if it has one, and the script's path."""
    variables = {}
    if spec.options.config_from_env:
        variables[config_variable(spec.service)] = escape_references(build_template(spec.options))
    return variables | {LAUNCHER_VARIABLE: SCRIPT_PATH}
