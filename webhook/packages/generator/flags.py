"""Validate the flags of `habitat-webhook new`, alone and against the package."""

import re
from typing import Any

import rtoml

from webhook.common.plans.model import UNKNOWN_PLAN, Cluster, Plan
from webhook.common.text import list_names, quote_value
from webhook.inject.annotations.kinds import CONFIG, OBJECT, SETTING_FROM_ENV
from webhook.packages.generator.model import (
    SecretSetting,
    WorkloadOptions,
    bind_names,
    bind_placeholders,
    default_name,
    leader_service_name,
)
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.naming import image_name, is_complete_image, validate_image_name

MAJORITY_REPLICAS = 3
"""The default size of a leader group or a cluster. A group of three keeps its majority when one member fails."""

NO_STORAGE = "none"

_MAX_CLUSTER_SIZE = 1000
_SECRET_SETTING = re.compile(r"([^=]+)=([^/]+)/([\w.-]{1,253})", re.ASCII)

_SERVICE_NAME = re.compile(r"[a-z](?:[-a-z0-9]{0,61}[a-z0-9])?")
_SIZE = re.compile(r"(?=[0-9.]*[1-9])[0-9]+(?:\.[0-9]+)?(?:[KMGTPE]i|[kMGTPE])")
_MAX_STATEFUL_SET_NAME_LENGTH = 52
"""Kubernetes appends 11 characters to the name for the label controller-revision-hash, which is limited to 63."""

_IMAGE = re.compile(r"[A-Za-z0-9\[][A-Za-z0-9._:/@\]-]*")


class FlagError(Exception):
    """The flags do not fit each other, or the package."""


_BARE_WORD = re.compile(r"=[ \t\[]*+(?!(?:true|false|inf|nan)\b)[A-Za-z/]")
_QUOTING_ADVICE = (
    ". A string needs quotes. If your shell removes double quotes, as Windows PowerShell 5 does, "
    """write --config "key = 'value'\""""
)


def check_name(text: str) -> str:
    if not _SERVICE_NAME.fullmatch(text):
        allowed = "at most 63 lowercase letters, digits and -, beginning with a letter and not ending with -"
        raise ValueError(f"{quote_value(text)} cannot be the name of a Service; allowed: {allowed}")
    return text


def check_image(text: str) -> str:
    if "//" in text or not _IMAGE.fullmatch(text):
        raise ValueError(f"{quote_value(text)} is neither a registry nor an image; remove https:// and spaces")
    return text


def check_size(text: str) -> str:
    if text != NO_STORAGE and not _SIZE.fullmatch(text):
        allowed = f"a number with a unit, such as 10Gi, or {NO_STORAGE}"
        raise ValueError(f"{quote_value(text)} is not the size of a volume; allowed: {allowed}")
    return text


def parse_config(lines: tuple[str, ...]) -> str:
    """Join all --config values into one TOML text. The annotation also allows JSON, but JSON cannot be joined."""
    text = "\n".join(re.sub(r"\r\n?", "\n", line.removeprefix("\ufeff")) for line in lines)
    try:
        rtoml.loads(CONFIG.parse(text) if lines else "")
    except ValueError as error:
        raise ValueError(f"{error}{_QUOTING_ADVICE if _BARE_WORD.search(text) else ''}") from None
    return text


def parse_secret_settings(texts: tuple[str, ...]) -> tuple[SecretSetting, ...]:
    """Parse all --config-from-secret values. No error quotes one, which could be a password by mistake."""
    settings: dict[str, SecretSetting] = {}
    for text in texts:
        setting = SecretSetting(*match.groups()) if (match := _SECRET_SETTING.fullmatch(text)) else None
        entry = f"{setting.path}={setting.variable}" if setting else ""
        if not setting or OBJECT.describe_problem(setting.secret) or SETTING_FROM_ENV.describe_problem(entry):
            raise ValueError("expected SETTING=SECRET/KEY, such as database.password=orders/password")
        if other := settings.get(setting.variable):
            raise ValueError(f"{other.path} and {setting.path} would share the variable {setting.variable}; remove one")
        settings[setting.variable] = setting
    return tuple(settings.values())


def check_stateful_set_name(name: str) -> None:
    if len(name) > _MAX_STATEFUL_SET_NAME_LENGTH:
        raise FlagError(
            f"{quote_value(name)} is too long for a StatefulSet; allowed: at most {_MAX_STATEFUL_SET_NAME_LENGTH} "
            "characters. Choose another --name."
        )


def workload_options(
    description: Description,
    *,
    name: str,
    image: str,
    repository: str,
    topology: str,
    clustered: bool,
    replicas: int | None,
    recommended: bool | None,
    storage: str,
    plan: Plan,
    **other_flags: Any,
) -> WorkloadOptions:
    """Validate the flags against the package, and fill in their defaults. Raises FlagError."""
    leader = topology == "leader"
    if clustered and storage == NO_STORAGE:
        raise FlagError("the members of a cluster need their volumes. Remove --storage none or --clustered.")
    if clustered and leader:
        raise FlagError(
            "a service that clusters itself elects its own leader. Remove --topology leader or --clustered."
        )
    if clustered and (replicas or 0) > _MAX_CLUSTER_SIZE:
        raise FlagError(
            f"--clustered lists each member in a variable; allowed: at most {_MAX_CLUSTER_SIZE} --replicas."
        )
    name = name or default_name(description.package.name)
    try:
        check_name(leader_service_name(name) if leader else name)
    except ValueError as error:
        raise FlagError(f"{error}. Choose another --name.") from None
    _check_binds(description, other_flags["binds"])
    flags = WorkloadOptions(
        name,
        _resolve_image(description, image, repository),
        (MAJORITY_REPLICAS if leader or clustered else 1) if replicas is None else replicas,
        has_default_image=not (image or repository),
        has_default_replicas=replicas is None,
        leader=leader,
        cluster=(plan.cluster or Cluster()) if clustered else None,
        storage="" if storage == NO_STORAGE else storage,
        declines_storage=storage == NO_STORAGE,
        keeps_data=description.keeps_data if plan is UNKNOWN_PLAN else plan.has_data,
        plan=plan,
        is_recommended=bool(recommended),
        declines_recommended=recommended is False,
        **other_flags,
    )
    if flags.var_flag and not flags.may_have_claims:
        raise FlagError("--keep-var needs a volume. Add --storage SIZE.")
    return flags


def _check_binds(description: Description, binds: tuple[str, ...]) -> None:
    """Reject unknown and missing binds, with which the Supervisor would exit."""
    if not binds or description.binds is None or description.optional_binds is None:
        return
    declared = {**description.binds, **description.optional_binds}
    if unknown := sorted(bind_names(binds) - declared.keys()):
        available = f"it has {list_names(list(declared))}" if declared else "it has none"
        raise FlagError(f"{description.package} has no bind {list_names(unknown)}; {available}.")
    if missing := [name for name in description.binds if name not in bind_names(binds)]:
        raise FlagError(f"{description.package} also needs --bind {bind_placeholders(missing)}.")


def _resolve_image(description: Description, image_or_registry: str, repository: str) -> str:
    """Return the full name of the image."""
    try:
        if not is_complete_image(image_or_registry, description.package):
            return image_name(image_or_registry, repository, description.package, description.release.tag)
        if repository:
            raise ValueError(f"{quote_value(image_or_registry)} is a complete name already; leave out --repository")
        return validate_image_name(image_or_registry)
    except ValueError as error:
        raise FlagError(f"{error}.") from None
