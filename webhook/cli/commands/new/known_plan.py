"""Complete the user's flags with what is known about a public plan (webhook/plans). The user's flags win."""

from __future__ import annotations

import secrets
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import rtoml

from webhook.cli.commands.new.model import WorkloadOptions, nested_setting
from webhook.images.habitat.description import Description
from webhook.images.habitat.ports import Config, merge_config
from webhook.plans.catalog import Password, Plan, Setting, find_plan

_PASSWORD_BYTES = 24


def _plan_of(description: Description) -> Plan | None:
    return find_plan(description.package.origin, description.package.name, description.release.version)


def as_leader_group(description: Description) -> Description:
    """Return the description of a package in a leader group, where our own files may replace those of its plan."""
    plan = _plan_of(description)
    if plan is None or not (files := plan.leader.hook_files()):
        return description
    hooks = frozenset(path.removeprefix("hooks/") for path in files if path.startswith("hooks/"))
    defaults = files["default.toml"]
    return replace(
        description,
        default_toml=defaults,
        config=rtoml.loads(defaults),
        hooks=hooks,
        keeps_data=True,
        loopback_lines=(),
    )


def with_known_plan(description: Description, workload: WorkloadOptions) -> WorkloadOptions:
    """Return the workload with the readiness command, the settings and the passwords that its plan needs."""
    plan = _plan_of(description)
    if plan is None or not workload.leader:
        return replace(workload, plan=plan)
    own, effective = rtoml.loads(workload.config), workload.effective_config(description)
    settings = [s for s in plan.leader.settings if s.min_replicas <= workload.replicas <= s.max_replicas]
    passwords = {}
    for password in plan.leader.passwords:
        if shared := _shared_with_own_password(password, own):
            settings += shared
        elif not any(_value_at(effective, path) == value for path, value in password.unless.items()):
            passwords[password] = secrets.token_hex(_PASSWORD_BYTES)
    added = tuple(setting for setting in settings if _value_at(own, setting.path) is None)
    for setting in added:
        own = dict(merge_config(own, nested_setting(setting.path, setting.value)))
    return replace(
        workload,
        plan=plan,
        ready_command=workload.ready_command or plan.leader.ready_command,
        config=rtoml.dumps(own) if added else workload.config,
        added_settings=added,
        passwords=passwords,
    )


def with_stored_passwords(workload: WorkloadOptions, stored: Mapping[str, str]) -> WorkloadOptions:
    """Return the workload with the passwords that its Secret already has, so that applying it again changes none."""
    passwords = {password: stored.get(password.key) or value for password, value in workload.passwords.items()}
    return replace(workload, passwords=passwords)


def _shared_with_own_password(password: Password, own: Config) -> list[Setting]:
    """Return all settings of a password with the value that the user has given to one of them, or []."""
    for source in password.settings:
        if (value := _value_at(own, source)) is not None:
            return [Setting(path=path, value=value, reason=f"the same as {source}") for path in password.settings]
    return []


def _value_at(config: Config, path: str) -> Any:
    """Return the value of a setting such as "superuser.password", or None if it is not set."""
    value: Any = config
    for key in path.split("."):
        value = value.get(key) if isinstance(value, Mapping) else None
    return value
