"""Warn about settings with which a service refuses all writes, misreads a value, or takes orders from any pod."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from webhook.admission.warnings import Detector, ReviewedWorkload, has_own_key
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.findings.warning import kinds_of
from webhook.common.objects.raw import objects, string
from webhook.common.plans import self_fencing
from webhook.common.text import truncate
from webhook.inject.annotations.config_from_env import parse_config, setting_keys, untyped_names
from webhook.inject.annotations.container import OWN_KEY_VARIABLES
from webhook.inject.annotations.supervisor_env import config_variable

_SYNCHRONOUS = "synchronous"
"""The setting of our hooks for PostgreSQL, which is true by default (packages/hooks/postgresql/default.toml)."""

_MAX_NAME_LENGTH = 24


def _variables(container: Mapping[str, Any]) -> dict[str, str]:
    return {string(variable, "name"): string(variable, "value") for variable in objects(container, "env")}


def _check_follower(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find a single pod whose writes wait for a follower. A user.toml or a variable may turn a default off."""
    spec, protection = reviewed.outcome.spec, reviewed.protection if reviewed.has_leader_topology else None
    if spec is None or protection is None or reviewed.replicas != 1:
        return
    options, plan, settings = spec.options, protection.plan, {}
    with suppress(ValueError):
        settings = parse_config(options.config or "")
    if plan.self_fencing and self_fencing.needs_follower(settings):
        yield {"advice": f"remove {plan.self_fencing.setting} from habitat.sh/config"}
    elif plan.leader.hooks and protection.has_own_hooks and settings.get(_SYNCHRONOUS, True):
        has_variable = not options.config and config_variable(spec.service) in _variables(reviewed.container)
        may_differ = options.config_secret or options.config_map or has_variable
        is_sure = not may_differ and _SYNCHRONOUS not in setting_keys(",".join(options.config_from_env))
        yield {"advice": f"add `{_SYNCHRONOUS} = false` to habitat.sh/config", "is_sure": is_sure}


def _check_false(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    if (spec := reviewed.outcome.spec) and spec.options.config_from_env:
        values = _variables(reviewed.container)
        names = untyped_names(spec.options.config_from_env)
        yield from ({"name": truncate(name, _MAX_NAME_LENGTH)} for name in names if values.get(name) == "false")


def _check_key(reviewed: ReviewedWorkload) -> Iterator[dict[str, Any]]:
    """Find a pod that listens for gossip without a key, although no one has asked for that."""
    spec = reviewed.outcome.spec
    if spec is None or "ring_key" in spec.sources or has_own_key(reviewed, spec):
        return
    if spec.options.discovery == "external" or PodWarning.KEY_FOLDER_READ_ONLY in kinds_of(reviewed.outcome.warnings):
        prefixes = (string(source, "prefix") for source in objects(reviewed.container, "envFrom"))
        may_have_key = any(name.startswith(prefix) for prefix in prefixes for name in OWN_KEY_VARIABLES)
        yield {"is_sure": not (may_have_key or spec.command.has_wrapper)}


SETTING_CHECKS: Mapping[ApplyWarning, Detector] = {
    ApplyWarning.WRITES_NEED_FOLLOWER: _check_follower,
    ApplyWarning.GOSSIP_WITHOUT_KEY: _check_key,
    ApplyWarning.FALSE_IS_TEXT: _check_false,
}
