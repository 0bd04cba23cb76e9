"""Choose the presets of a public plan that a workload gets, and fill in their variables.

A preset such as compaction or a login could harm a workload that runs. So only a new workload gets it
unasked. An annotation then marks the workload, so that the next run prints the same manifest.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from msgspec import structs

from webhook.common.findings.links import DOCS_URL
from webhook.common.names.keys import USER_TOML
from webhook.common.objects.quantity import parse_quantity
from webhook.common.plans.model import Preset, Setting, Variable, combine
from webhook.common.text import join_names
from webhook.inject.annotations.config_from_env import setting_keys
from webhook.packages.generator.existing import Existing, StoredWorkload
from webhook.packages.generator.model import FROM_VARIABLE, WorkloadOptions
from webhook.packages.generator.passwords import running_reference
from webhook.packages.generator.setting_paths import SettingPath, flatten, parse_settings, split_path
from webhook.packages.images.habitat.description import Description

_PLACEHOLDER = re.compile(r"\{\{([\w.-]+)\}\}")


def with_presets(workload: WorkloadOptions, existing: Existing) -> WorkloadOptions:
    presets = _fitting_presets(workload, existing.workload)
    is_harmless = not (existing.workload or workload.declines_recommended or _may_split_group(presets, workload))
    is_wanted = workload.is_recommended or is_harmless or existing.workload.has_recommended
    login = [workload.plan.login] if _has_login(workload, existing.workload) else []
    setup = combine([*login, *(preset for preset in presets if is_wanted or not preset.for_new)])
    settings = [_with_extra_lines(setting, workload, existing) for setting in setup.settings]
    return replace(
        workload,
        is_recommended=is_wanted and any(preset.for_new for preset in presets),
        presets=structs.replace(setup, settings=settings),
    )


def _has_login(workload: WorkloadOptions, running: StoredWorkload) -> bool:
    """Return whether a single server has the plan's login. A new one gets it, unless a flag takes care of that."""
    login = workload.plan.login
    if running or workload.cluster:
        return any(running_reference(password, running) for password in login.passwords)
    paths = [path for password in login.passwords for path in password.settings]
    paths += [setting.path for setting in login.settings if setting.is_essential]
    own = {*parse_settings(workload.config_flags), *_paths_from_variables(workload, running)}
    return own.isdisjoint(map(split_path, paths))


def _paths_from_variables(workload: WorkloadOptions, running: StoredWorkload) -> set[SettingPath]:
    return set(map(split_path, setting_keys(workload.config_from_env or running.option("config-from-env"))))


def _fitting_presets(workload: WorkloadOptions, running: StoredWorkload) -> list[Preset]:
    shapes = () if workload.leader else ("any", "cluster" if workload.cluster else "single")
    return [p for p in workload.plan.presets if p.shape in shapes and not _is_overridden(p, workload, running)]


def _with_extra_lines(setting: Setting, workload: WorkloadOptions, existing: Existing) -> Setting:
    """Append the lines whose keys are not in the user's settings, because a service can refuse a duplicate key."""
    if not setting.extra_lines:
        return setting
    files = (stored.values.get(USER_TOML, "") for stored in (existing.config, existing.secret))
    sources = map(parse_settings, (workload.config_flags, existing.workload.option("config"), *files))
    own = [str(value) for source in sources for path, value in source.items() if path != split_path(setting.path)]
    lines = [line for line in setting.extra_lines if not any(line.partition(":")[0] in value for value in own)]
    return structs.replace(setting, value="\n".join([setting.value, *lines]))


def _may_split_group(presets: Sequence[Preset], workload: WorkloadOptions) -> bool:
    has_own_group = workload.name in (*workload.plan.names, workload.group)
    return not has_own_group and any(preset.is_for_whole_group for preset in presets)


def _is_overridden(preset: Preset, workload: WorkloadOptions, running: StoredWorkload) -> bool:
    """Return whether the user has taken care of the preset's subject."""
    if preset.unless_command and preset.unless_command in workload.ready_command:
        return True
    if not preset.unless_settings or any(running_reference(password, running) for password in preset.passwords):
        return False
    ours = {split_path(setting.path): setting.value for setting in preset.settings}
    live = parse_settings(running.option("config"))
    # A password from a variable still needs the preset's user.
    passwords = {split_path(path) for password in preset.passwords for path in password.settings}
    from_variables = _paths_from_variables(workload, running)
    if running.has_recommended and passwords <= from_variables and ours.items() <= live.items():
        return False
    own = {*live, *parse_settings(workload.config_flags), *(from_variables - passwords)}
    sources = map(running.option, ("config-secret", "config-map"))
    may_set_them = bool(workload.own_secret or workload.binds) or any(sources)
    return may_set_them or any(split_path(path) in own for path in preset.unless_settings)


def preset_variables(description: Description, workload: WorkloadOptions) -> Iterator[Variable]:
    """Yield the variables of the presets with their values, except those whose value is not known."""
    cluster = {"service": workload.governing_service_name, "quorum": workload.cluster_size // 2 + 1}
    values = flatten({"cfg": workload.effective_config(description), "cluster": cluster})
    for variable in workload.setup.variables:
        value = _PLACEHOLDER.sub(lambda match: str(values.get(split_path(match[1]), FROM_VARIABLE)), variable.value)
        if variable.storage_share and workload.storage:
            value = str(int(min(parse_quantity(workload.storage) * variable.storage_share, variable.max_bytes)))
        if variable.pod_field or variable.resource or (value and FROM_VARIABLE not in value):
            yield structs.replace(variable, value=value)


def outdated_variables(workload: WorkloadOptions, running: StoredWorkload) -> Iterator[str]:
    """Yield the variables that an earlier run has filled in, and the others of their preset."""

    def is_as_printed(variable: Variable) -> bool:
        pattern = r"\w+".join(map(re.escape, _PLACEHOLDER.split(variable.value)[::2]))
        return bool(variable.value and re.fullmatch(pattern, running.variable(variable.name).get("value", "")))

    for preset in workload.plan.presets:
        printed = list(filter(is_as_printed, preset.variables))
        if any(_PLACEHOLDER.search(variable.value) for variable in printed):
            yield from (variable.name for variable in printed)


def preset_notes(workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    """Name the login and the presets that the manifest lacks."""
    login = workload.plan.login
    if not (existing.workload or _has_login(workload, existing.workload)):
        for setting in (setting for setting in login.settings if setting.is_essential):
            yield f"with your value of {setting.path}, the server gets no user: remove it, so that {setting.reason}"
    presets = _fitting_presets(workload, existing.workload)
    withheld = [preset.for_new for preset in presets if preset.for_new]
    link = f"{DOCS_URL}/clustered-services.md#recommended-settings"
    if workload.declines_recommended and workload.is_recommended:
        yield f"{workload.name} has the recommended settings, and keeps them despite --no-recommended ({link})"
    elif withheld and not (workload.is_recommended or workload.declines_recommended):
        is_shared = _may_split_group(presets, workload)
        step = f"if {workload.name} is the only workload of its group" if is_shared else "to adopt that"
        yield f"the manifest lacks {join_names(withheld)}: {step}, add --recommended ({link})"
