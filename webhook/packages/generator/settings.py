"""Merge the settings of the command, of a public plan, and of the running workload into habitat.sh/config."""

from collections.abc import Sequence
from dataclasses import replace

import rtoml

from webhook.common.findings.links import DOCS_URL
from webhook.common.names.keys import USER_TOML
from webhook.common.objects.raw import annotations_of
from webhook.common.plans.model import Setting, Setup, combine
from webhook.common.runtime.errors import CommandError
from webhook.common.text import list_names
from webhook.packages.generator.existing import Existing, StoredWorkload
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.setting_paths import (
    SettingPath,
    Settings,
    is_valid,
    nest,
    parse_settings,
    split_path,
    toml_key,
    toml_line,
)

LAST_CONFIG_FLAGS = "new.habitat.sh/last-config-flags"
"""The annotation of a workload whose manifest has more than its --config flags say. It holds their TOML.

Without it, the next run would take a setting that this run has kept for a flag that the user has removed.
"""


def last_flags(running: StoredWorkload) -> Settings:
    """Return the settings of the command that has printed a workload, as far as they are known."""
    return parse_settings(annotations_of(running.raw).get(LAST_CONFIG_FLAGS, running.applied_option("config")))


def with_settings(workload: WorkloadOptions, existing: Existing) -> WorkloadOptions:
    """Return the workload with its complete habitat.sh/config.

    A flag that is new or has another value comes first. Then comes what the user has changed in the cluster, then the
    other flags, and then the plan.
    """
    running, setup = existing.workload, workload.setup
    if not is_valid(running.option("config")):
        raise CommandError(
            f"the annotation habitat.sh/config of {workload.name} is neither TOML nor JSON, so the settings of its "
            "running pods are not known. Correct it with `kubectl edit`, or with `kubectl rollout undo`"
        )
    flags, live = parse_settings(workload.config_flags), parse_settings(running.option("config"))
    added = [
        *setup.settings_for(workload.replicas),
        *_shared_passwords(setup, flags),
        *_data_format(workload, existing),
    ]
    added = [setting for setting in added if split_path(setting.path) not in flags | workload.env_settings]
    commanded = flags | _values(added)

    last_setup = _last_setup(workload, running)
    last = _with_shared_passwords(last_setup, last_flags(running))
    printed = _values(last_setup.settings_for((running.last_applied or running).replicas)) | last
    edited = {path: live.get(path) for path in live | printed if live.get(path) != printed.get(path)}
    # A password may come from an edit of the saved manifest, which looks like a flag that was removed.
    passwords = map(split_path, () if workload.own_secret else workload.password_settings)
    edited |= {path: live[path] for path in passwords if path in live and path not in workload.env_settings}
    # The user may have removed a setting because the group had another size.
    for path in _values(setup.settings_for(workload.replicas)).keys() - _values(setup.settings_for(running.replicas)):
        if path not in live:
            edited.pop(path, None)
    changed = {path: value for path, value in _with_shared_passwords(setup, flags).items() if value != last.get(path)}
    merged = {path: value for path, value in (commanded | edited | changed).items() if value is not None}
    if twice := [toml_key(path) for path in merged if _overlaps(path, workload.env_settings)]:
        raise CommandError(
            f"{workload.name} takes {list_names(twice)} from a variable, so the webhook would refuse the same setting "
            "in habitat.sh/config. Remove it from --config, or from --config-from-secret and the annotation "
            "habitat.sh/config-from-env"
        )

    if merged == flags:
        text = workload.config_flags and workload.config_flags.rstrip("\n") + "\n"
    elif merged == live:
        text = running.option("config")  # Another spelling would cause a rollout, and lose the comments.
    else:
        text = rtoml.dumps(nest(merged))
    return replace(
        workload,
        config=text,
        added_settings=tuple(setting for setting in added if merged.get(split_path(setting.path)) == setting.value),
        kept_settings=tuple(path for path in commanded | merged if commanded.get(path) != merged.get(path)),
    )


def _last_setup(workload: WorkloadOptions, running: StoredWorkload) -> Setup:
    """Return what the plan has added to the running workload, which lacks the presets that this run adopts."""
    if running.is_clustered and not running.has_recommended:
        return combine(preset for preset in workload.plan.presets if not preset.for_new)
    return workload.setup if running.has_setup else Setup()


def _overlaps(path: SettingPath, settings: Settings) -> bool:
    """Return whether a path is one of the settings, is inside one, or is a table that has one."""
    return any(path[: len(other)] == other[: len(path)] for other in settings)


def check_data_format(workload: WorkloadOptions, existing: Existing) -> None:
    """Raise CommandError if the service would restart in a format that its volumes do not have yet."""
    running, durable = existing.workload, workload.durable_format
    if durable is None or not (running.option("data-volume") or running.option("data-claim")):
        return
    before = parse_settings(running.option("config")) | parse_settings(existing.config.values.get(USER_TOML, ""))
    if has_setting(workload.own_settings, durable) and not has_setting(before, durable):
        unread = f". Its {USER_TOML} was not checked: {existing.config.error}" if existing.config.error else ""
        raise CommandError(
            f"{workload.name} runs without {toml_line(split_path(durable.path), durable.value)}. With that setting, it "
            "would restart without the data of its volumes. Remove the setting, or convert the data first "
            f"({DOCS_URL}/{durable.procedure}){unread}"
        )


def has_setting(settings: Settings, setting: Setting) -> bool:
    """Return whether a setting has the plan's value. The case does not matter, as in a configuration of Redis."""
    return str(settings.get(split_path(setting.path))).strip().lower() == str(setting.value).lower()


def _data_format(workload: WorkloadOptions, existing: Existing) -> list[Setting]:
    """Return the plan's durable format for new volumes, and for a workload that has it already."""
    durable, live = workload.durable_format, parse_settings(existing.workload.option("config"))
    # With the setting, the service would ignore all data that was written without it.
    return [durable] if durable and workload.storage and (not existing.workload or has_setting(live, durable)) else []


def _shared_passwords(setup: Setup, flags: Settings) -> list[Setting]:
    """Return all settings of each password with the value that the user has given to one of them."""
    shared = []
    for password in setup.passwords:
        if source := next((path for path in password.settings if split_path(path) in flags), None):
            value, reason = flags[split_path(source)], f"the same as {source}"
            shared += [Setting(path=path, value=value, reason=reason) for path in password.settings]
    return shared


def _with_shared_passwords(setup: Setup, flags: Settings) -> Settings:
    return _values(_shared_passwords(setup, flags)) | flags


def _values(settings: Sequence[Setting]) -> Settings:
    return {split_path(setting.path): setting.value for setting in settings}
