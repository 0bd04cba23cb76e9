"""Write the notes on settings that do not have the effect that the user expects."""

from collections.abc import Iterator

from webhook.common.names.keys import USER_TOML
from webhook.common.text import closest_match, list_names
from webhook.inject.annotations.binds import EXPORTS_TABLE, service_binds
from webhook.packages.generator.model import (
    WorkloadOptions,
)
from webhook.packages.generator.setting_paths import (
    SettingPath,
    flatten,
    parse_settings,
    split_path,
    toml_key,
)
from webhook.packages.images.habitat.description import Description

_MAX_UNUSED_NOTES = 20


def setting_notes(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield notes on settings that are kept, overridden, or unused. Their values may be secret."""
    if kept := list_names([toml_key(path) for path in workload.kept_settings]):
        yield (
            f"the running workload differs from a new one in {kept}, and stays that way. To change it, edit its "
            "annotation habitat.sh/config, or give --config a new value"
        )
    flags = parse_settings(workload.config_flags)
    in_file = parse_settings(workload.user_toml)
    source = workload.config_secret or workload.config_map
    for origin, settings in (("--config", flags), ("habitat.sh/config-from-env", workload.env_settings)):
        if overridden := [toml_key(path) for path, value in settings.items() if in_file.get(path, value) != value]:
            yield f"{origin} has no effect on {list_names(overridden)}, because {USER_TOML} in {source} wins: edit that"
    yield from _unused_setting_notes(description, workload)
    yield from _dotted_name_notes(workload)


def _unused_setting_notes(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    if description.used_settings is not None:
        used, verdict = description.used_settings, "has no effect, because no template reads it"
    elif workload.database and description.config is not None:
        used = frozenset([*flatten(description.config), *map(split_path, workload.database.password_settings)])
        verdict = "may have no effect, because it is not among the package's defaults"
    else:
        return
    used |= {(EXPORTS_TABLE, bind.name) for bind in service_binds(workload.binds)}  # The controller reads them.
    parents = {path[:length] for path in used for length in range(len(path))}
    added = {split_path(setting.path) for setting in workload.added_settings}
    unused = [
        path
        for path in workload.own_settings
        if path not in parents and path not in added and used.isdisjoint(path[:end] for end in range(len(path) + 1))
    ]
    for path in unused[:_MAX_UNUSED_NOTES]:
        spelling = _working_spelling(path, used, workload)
        advice = f"did you mean {spelling}?" if spelling else "--defaults lists the settings"
        yield f"the setting {toml_key(path)} {verdict}: {advice}"


def _dotted_name_notes(workload: WorkloadOptions) -> Iterator[str]:
    """Yield a note for each setting of the service whose name has a dot, which TOML takes for a table."""
    table = workload.setup.free_settings
    nested = [path for path in workload.own_settings if table and path[0] == table and path[2:]]
    for path in nested[:_MAX_UNUSED_NOTES]:
        spelling = toml_key((table, ".".join(path[1:])))
        yield f"the setting {toml_key(path)} has no effect, because a dot makes a table in TOML: write {spelling}"


def _working_spelling(path: SettingPath, used: frozenset[SettingPath], workload: WorkloadOptions) -> str:
    setup, key = workload.setup, toml_key(path)
    if key in setup.renamed_settings:
        return setup.renamed_settings[key]
    similar = closest_match(key, sorted(map(toml_key, used)))
    # The tables of the public plan have settings that the service itself does not know.
    known_tables = {known[0] for known in (*used, *map(split_path, setup.renamed_settings)) if known}
    if setup.free_settings and (len(path) == 1 or not (similar or path[0] in known_tables)):
        return toml_key((setup.free_settings, ".".join(path)))
    return similar
