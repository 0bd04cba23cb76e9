"""Decide where the pods read their passwords and user.toml, and whether the manifest has a Secret for them."""

import secrets
from collections.abc import Mapping, Sequence
from dataclasses import replace

import rtoml

from webhook.common.names.keys import USER_TOML
from webhook.common.objects.raw import mapping, string
from webhook.common.plans.model import Password
from webhook.common.runtime.errors import CommandError
from webhook.common.text import list_names
from webhook.packages.generator.existing import Existing, StoredWorkload
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.setting_paths import Settings, flatten, is_valid, nest, parse_settings, split_path
from webhook.packages.generator.settings import last_flags
from webhook.packages.images.habitat.description import Description

_SECRET_TYPE = "habitat.sh/passwords"  # noqa: S105 - this is no password


def with_passwords(description: Description, workload: WorkloadOptions, existing: Existing) -> WorkloadOptions:
    """Return the workload with its references to Secrets and to a ConfigMap, and with the Secret to print."""
    running, defaults = existing.workload, flatten(description.config or {})
    _check_password_volumes(workload, running)
    _check_password_variables(workload, running)
    references = {
        password: reference
        for password in workload.setup.passwords
        if (reference := _reference(password, workload, existing, defaults))
    }
    volumes = {
        password: running.volume_at(password.folder)
        for password, reference in references.items()
        if password.folder and reference == running_reference(password, running)
    }
    workload = replace(
        workload, passwords=references, password_volumes=volumes, config_map=running.option("config-map")
    )
    workload = replace(workload, config_secret=_config_secret(workload, existing))
    if workload.config_secret and workload.config_map:
        raise CommandError(
            f"{workload.name} reads {USER_TOML} from the ConfigMap {workload.config_map}, and a pod can have only one "
            f"such file. Move its settings into the Secret {workload.config_secret}, and replace the annotation "
            "habitat.sh/config-map with habitat.sh/config-secret"
        )
    values = _secret_values(workload, existing)
    if workload.config_secret == workload.secret_name:
        source = values or existing.secret.values or existing.config.values
    else:
        source = existing.config.values if workload.config_secret or workload.config_map else {}
    # The API server never changes the type of a Secret. So no apply can put new passwords over those that are in use.
    secret_type = existing.secret.type or f"{_SECRET_TYPE}-{secrets.token_hex(4)}"
    return replace(workload, secret_values=values, secret_type=secret_type, user_toml=source.get(USER_TOML, ""))


def exports_password(workload: WorkloadOptions) -> bool:
    """Return whether user.toml overrides the file from which the members of a leader group read their password."""
    paths = {split_path(path) for each in workload.setup.passwords if each.folder for path in each.settings}
    return workload.leader and not paths.isdisjoint(parse_settings(workload.user_toml))


def _check_password_volumes(workload: WorkloadOptions, running: StoredWorkload) -> None:
    """Raise CommandError if --secret would replace a password whose source this command cannot read."""
    for password in workload.setup.passwords if workload.own_secret else ():
        volume = running.volume_at(password.folder)
        if volume and "secret" not in volume:
            raise CommandError(
                f"{workload.name} reads its password from the volume {volume['name']}, which --secret would replace "
                f"with the Secret {workload.own_secret}. Remove --secret, or first edit that volume in the cluster"
            )


def _check_password_variables(workload: WorkloadOptions, running: StoredWorkload) -> None:
    """Raise CommandError if a group that becomes a leader group has only some settings of a password in variables."""
    has_file = workload.own_secret or running.option("config-secret") or running.option("config-map")
    for password in workload.setup.passwords if workload.leader and not (running.is_leader_group or has_file) else ():
        present = [path for path in password.settings if split_path(path) in workload.env_settings]
        missing = [path for path in password.settings if split_path(path) not in workload.own_settings]
        if present and missing:
            raise CommandError(
                f"{workload.name} takes {list_names(present)} from a variable, and its followers need the same "
                f"password in {list_names(missing)}. Add a --config-from-secret for that"
            )


def _reference(password: Password, workload: WorkloadOptions, existing: Existing, defaults: Settings) -> str:
    """Return the Secret from which the pods read a password, or "" if the manifest names none."""

    def is_needed(own: Settings) -> bool:
        effective = defaults | own
        is_waived = any(effective.get(split_path(path)) == value for path, value in password.unless.items())
        return not is_waived and not any(split_path(path) in own for path in password.settings)

    running = existing.workload
    if workload.own_secret:
        return workload.own_secret
    if current := running_reference(password, running):
        is_replaced = is_needed(last_flags(running)) and not is_needed(parse_settings(workload.config_flags))
        stored = parse_settings(existing.config.values.get(USER_TOML, ""))
        is_unknown = existing.config.error or not is_valid(existing.config.values.get(USER_TOML, ""))
        has_own_settings = is_unknown or stored.keys() - map(split_path, password.settings)
        return "" if is_replaced and not has_own_settings else current
    # A group that has needed a password before gets it from another place, which `own_edits` keeps.
    in_variables = workload.env_settings
    was_needed = running.has_setup and is_needed(parse_settings(running.option("config")) | in_variables)
    has_own_file = password.is_in_user_toml and (running.option("config-secret") or running.option("config-map"))
    needs_one = is_needed(parse_settings(workload.config) | in_variables)
    return workload.secret_name if needs_one and not (was_needed or has_own_file) else ""


def running_reference(password: Password, running: StoredWorkload) -> str:
    """Return the Secret from which the running pods read a password, or "" if they have none or another source."""
    if password.folder:
        return string(mapping(running.volume_at(password.folder), "secret"), "secretName")
    reference = mapping(mapping(running.variable(password.variable), "valueFrom"), "secretKeyRef")
    return string(reference, "name") if reference.get("key") == password.key else ""


def _config_secret(workload: WorkloadOptions, existing: Existing) -> str:
    running = existing.workload
    current = running.option("config-secret")
    if any(not password.is_in_user_toml for password in workload.setup.passwords):
        if current and any(current == running_reference(password, running) for password in workload.passwords):
            return workload.own_secret or current
        # The password comes from a file or a variable, so user.toml is optional.
        has_file = USER_TOML in existing.secret.values and workload.secret_name in workload.passwords.values()
        return current or (workload.secret_name if has_file and not workload.config_map else "")
    if workload.own_secret:
        return workload.own_secret
    for password in workload.setup.passwords:
        before, after = running_reference(password, running), workload.passwords.get(password, "")
        if before != after and before == current:
            return after
    return current


def _secret_values(workload: WorkloadOptions, existing: Existing) -> Mapping[str, str]:
    """Return the values of the Secret in the manifest, or {} if that has none.

    An existing Secret is printed again, because `kubectl apply --prune` would otherwise delete it.
    """
    stored = existing.secret
    passwords = [password for password, name in workload.passwords.items() if name == workload.secret_name]
    if workload.own_secret or stored.has_owner or stored.is_binary or not passwords:
        return {}
    if any(running_reference(password, existing.workload) for password in passwords):
        keys = [*(password.key for password in passwords), USER_TOML]
        return {key: stored.values[key] for key in keys if key in stored.values} | dict(stored.values)
    if stored.error and (existing.workload or existing.orphaned_claim):  # Its data may need the stored password.
        return {}
    if not is_valid(stored.values.get(USER_TOML, "")):
        raise CommandError(
            f"the key {USER_TOML} of the Secret {workload.secret_name} is not valid TOML, so a new password would "
            "replace all of it. Correct it, or delete the Secret if it is not in use"
        )
    return _generate_missing(passwords, stored.values)


def _generate_missing(passwords: Sequence[Password], stored: Mapping[str, str]) -> dict[str, str]:
    values = {}
    stored_settings = parse_settings(stored.get(USER_TOML, ""))
    settings = dict(stored_settings)
    for password in passwords:
        paths = [split_path(path) for path in password.settings]
        configured = next((str(settings[path]) for path in paths if path in settings), "")
        values[password.key] = stored.get(password.key) or configured or secrets.token_hex(password.length // 2)
        for path in () if password.folder else paths:
            settings.setdefault(path, configured or values[password.key])
    if settings:
        values[USER_TOML] = stored[USER_TOML] if settings == stored_settings else rtoml.dumps(nest(settings))
    return values | {key: text for key, text in stored.items() if key not in values}
