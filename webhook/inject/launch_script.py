"""Add the script that runs at every start of the container, before any Supervisor.

The pod carries `scripts/launch.sh` in an annotation, which the kubelet projects into an executable file.

| step | a pod gets it |
|---|---|
| `saved_state.py` | in a leader group with data, or if /hab/sup is a volume; but only if it needs a shell anyway |
| `config_script.py` | with `habitat.sh/config-from-env` |
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from itertools import pairwise
from typing import Any

from webhook.common.names.keys import LAUNCH_SCRIPT
from webhook.common.objects.raw import mapping, sequence
from webhook.inject import config_script, lifecycle, saved_state, shutdown, startup
from webhook.inject.annotations.config_from_env import CONFIG_FROM_ENV, LAUNCHER_VARIABLE, build_template
from webhook.inject.annotations.consistency import config_variable
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.spec import SupervisorSpec
from webhook.inject.annotations.variables import escape_references
from webhook.inject.annotations.wrapper import ENTRYPOINT, required_shell
from webhook.inject.scripts import Script
from webhook.inject.target import Target
from webhook.inject.uninject import PROBES
from webhook.inject.volumes import Storage

SCRIPT_VOLUME = "habitat-launch-script"
SCRIPT_PATH = f"/{SCRIPT_VOLUME}/launch"

_DEFAULT_SHELL = "/bin/sh"
_ABSOLUTE_PATH = re.compile(r"/[\w./+-]{1,120}", re.ASCII)
_BYPASSES_HAB = re.compile(r"(?<![\w.-])hab-(?:launch|sup)(?![\w./-])")
_SCRIPT = Script("launch.sh")

Fields = Mapping[str, Any]


def prepare(
    spec: SupervisorSpec,
    target: Target,
    pod_spec: Fields,
    injected_probes: Iterable[Fields],
    storage: Storage,
    collector: ProblemCollector,
) -> dict[str, str]:
    """Add the volume for the script to `storage`, and return the annotation that has the script, if there is one."""
    container, options, steps, shell = target.container, spec.options, [], None
    if options.config_from_env:
        _check_container(spec, container, collector)
        steps, shell = [config_script.step(spec.service)], _DEFAULT_SHELL
    files: list[Fields] = [
        {"path": "launch", "fieldRef": {"fieldPath": f"metadata.annotations['{LAUNCH_SCRIPT}']"}, "mode": 0o555}
    ]
    keeps_data = options.topology == "leader" and not options.stateless
    rejoins = keeps_data and saved_state.can_rejoin(container, pod_spec)
    on_volume = saved_state.must_discard(options, container, pod_spec, storage)
    if on_volume or rejoins:
        shell = shell or needed_shell(container, injected_probes)
        would_resume = keeps_data and on_volume
        if would_resume and lifecycle.gets_script(target, pod_spec, options):  # That script needs the same shell.
            shell = shell or startup.expected_shell(container)
        if obstacle := _obstacle(container, shell):
            if would_resume:
                collector.advise(f"a leader that restarts can erase newer data: {obstacle}")
        elif rejoins:
            steps.insert(0, saved_state.rejoin(f"/{SCRIPT_VOLUME}/labels", on_volume=on_volume))
            files.append({"path": "labels", "fieldRef": {"fieldPath": "metadata.labels"}})
        else:
            steps.insert(0, saved_state.NEW_MEMBER)
    if not steps:
        return {}
    storage.add_volume(SCRIPT_VOLUME, {"downwardAPI": {"items": files}})
    storage.add_mount(SCRIPT_VOLUME, f"/{SCRIPT_VOLUME}", read_only=True)
    return {LAUNCH_SCRIPT: f"#!{shell}\n" + _SCRIPT.render(steps="".join(steps).rstrip())}


def obstacle_in(container: Fields) -> str:
    """Return how to change an injected container so that it can get a script, or "" if it can already."""
    has_stop_script = shutdown.sleep_and_timeout(mapping(mapping(container, "lifecycle"), "preStop")) is not None
    return _obstacle(container, _DEFAULT_SHELL if has_stop_script else needed_shell(container, ()))


def can_run(container: Fields) -> bool:
    """Return whether a container with a shell would run the script."""
    return not _obstacle(container, _DEFAULT_SHELL)


def _obstacle(container: Fields, shell: str | None) -> str:
    if _overrides(container, LAUNCHER_VARIABLE, SCRIPT_PATH):
        return f"remove {LAUNCHER_VARIABLE} from env"
    if _bypasses_hab(container):
        return f"let the command run `hab sup run` or {ENTRYPOINT}"
    return "" if shell else f"in an exported image, set command: [{ENTRYPOINT}]"


def needed_shell(container: Fields, injected_probes: Iterable[Fields]) -> str | None:
    """Return a shell without which the pod would not start or become Ready anyway, or None if it may have none."""
    probes = (*injected_probes, *(mapping(container, name) for name in PROBES))
    shells = (_shell_of_probe(sequence(mapping(probe, "exec"), "command")) for probe in probes)
    shell = next(filter(None, shells), None) or startup.shell_of_command(container)
    return shell and (shell if _ABSOLUTE_PATH.fullmatch(shell) else _DEFAULT_SHELL)


def _shell_of_probe(command: Sequence[str]) -> str | None:
    """Return the shell that a probe runs, also behind a program that another webhook has put before it."""
    programs = (*command[:1], *(word for word, following in pairwise(command) if following == "-c"))
    return next(filter(None, (required_shell([program]) for program in programs)), None)


def _check_container(spec: SupervisorSpec, container: Fields, collector: ProblemCollector) -> None:
    """Report a container that would not run the script, or not give it the template."""
    for name, value in desired_variables(spec).items():
        if _overrides(container, name, value):
            collector.add_problem(
                CONFIG_FROM_ENV, f"env sets {name}, which the annotation needs", "remove the variable"
            )
    if _bypasses_hab(container):
        what = "the container's own command starts the Supervisor without hab"
        collector.add_problem(CONFIG_FROM_ENV, what, f"let it run `hab sup run` or {ENTRYPOINT}")


def _overrides(container: Fields, name: str, value: str) -> bool:
    return any(entry.get("name") == name and entry.get("value") != value for entry in sequence(container, "env"))


def _bypasses_hab(container: Fields) -> bool:
    command = sequence(container, "command")
    return bool(command and _BYPASSES_HAB.search(" ".join([*command, *sequence(container, "args")])))


def desired_variables(spec: SupervisorSpec) -> dict[str, str]:
    """Return the variables of a container with a script, by name: the template if it has one, and the script's path."""
    variables = {}
    if spec.options.config_from_env:
        variables[config_variable(spec.service)] = escape_references(build_template(spec.options))
    return variables | {LAUNCHER_VARIABLE: SCRIPT_PATH}
