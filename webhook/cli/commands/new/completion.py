"""Complete the user's flags with what a public plan needs (webhook/plans), and with what already runs.

People run `new` again for each release, in a pipe, so a note would come too late. One rule prevents harm: a second run
changes only what the user has changed in the command, and our own fixes.

| the group | gets |
|---|---|
| runs | its own passwords, configuration, choice of hooks, format of data, and resources |
| is known to be new | every default |
| may exist | only the defaults that every release since 2baf9306 prints |
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import rtoml

from webhook.annotations.keys import PREFIX
from webhook.cli.cluster.existing_workload import Existing, StoredWorkload
from webhook.cli.commands.new.model import WorkloadOptions
from webhook.cli.commands.new.mounts import HOOKS_FOLDER, SHARED_MEMORY_FOLDER, SHARED_MEMORY_VOLUME
from webhook.cli.commands.new.passwords import with_passwords
from webhook.cli.commands.new.settings import check_data_format, with_settings
from webhook.cli.errors import CommandError
from webhook.images.habitat.description import Description, referenced_settings
from webhook.objects.raw import mapping, string
from webhook.plans.catalog import LeaderSetup


def with_hooks_of(setup: LeaderSetup, description: Description) -> Description:
    """Return the description of a package in which the files of a setup, if it has any, replace those of the plan."""
    if not (files := setup.hook_files()):
        return description
    defaults = files["default.toml"]
    return replace(
        description,
        default_toml=defaults,
        config=rtoml.loads(defaults),
        hooks=frozenset(path.removeprefix("hooks/") for path in files if path.startswith("hooks/")),
        keeps_data=True,
        loopback_lines=(),
        used_settings=referenced_settings(files.values()),
    )


def complete(
    description: Description, flags: WorkloadOptions, existing: Existing
) -> tuple[Description, WorkloadOptions]:
    """Return the package as the pods will see it, and the workload to print. Raises CommandError if it is harmful."""
    running = existing.workload
    workload = _with_hooks(flags, running)
    description = with_hooks_of(workload.setup, description)
    workload = with_passwords(description, with_settings(workload, existing), existing)
    check_data_format(workload, existing)
    # `kubectl apply` leaves a probe alone that no manifest has set.
    has_own_probe = bool(running.last_applied) and "readinessProbe" in (
        running.container.keys() - running.last_applied.container.keys()
    )
    return description, replace(
        workload,
        ready_command=workload.ready_command or ("" if has_own_probe else workload.setup.ready_command),
        has_own_probe=has_own_probe,
        plan_annotations={
            name: running.option(name.removeprefix(PREFIX)) or value
            for name, value in workload.setup.annotations.items()
        },
        resources=_resources(workload, existing),
        gateway_auth=_gateway_auth(workload, existing),
    )


def _with_hooks(workload: WorkloadOptions, running: StoredWorkload) -> WorkloadOptions:
    """Keep the choice of hooks, because other hooks store their data and their accounts differently."""
    hooks = running.volume_at(HOOKS_FOLDER)
    if hooks and workload.plan and workload.plan.leader.hooks and not workload.setup.hooks:
        raise CommandError(
            f"{workload.name} runs the hooks in {HOOKS_FOLDER}, whose data the package's hooks may not start with. "
            "Use --topology leader without --package-hooks, or create another group with --name and --group"
        )
    if running and not hooks:
        return replace(workload, package_hooks=True)
    is_ours = re.fullmatch(rf"{workload.name}-hooks(-[0-9a-f]{{10}})?", string(mapping(hooks, "configMap"), "name"))
    shared_memory = running.volume_at(SHARED_MEMORY_FOLDER) or SHARED_MEMORY_VOLUME
    return replace(
        workload,
        own_hooks_volume={} if is_ours else hooks,
        shared_memory_volume=shared_memory if workload.setup.needs_shared_memory else {},
    )


def _resources(workload: WorkloadOptions, existing: Existing) -> Mapping[str, Any]:
    """Request resources only for a new group: a pod that is bound to the node of its volume might no longer fit."""
    if workload.plan is None:
        return {}
    if (limited := existing.limited_resources) is None:
        return mapping(existing.workload.container, "resources")
    requests = {name: amount for name, amount in workload.plan.requests.items() if name not in limited}
    return {"requests": requests} if requests else {}


def _gateway_auth(workload: WorkloadOptions, existing: Existing) -> str:
    """Close the gateway only where no client is expected to query it."""
    running = existing.workload
    is_outside_of_our_rings = running.option("peer") or running.option("discovery") in ("external", "none")
    if running.option("gateway-auth") or running.option("gateway-auth-secret") or is_outside_of_our_rings:
        return running.option("gateway-auth")
    return "managed" if workload.needs_closed_gateway and (existing.is_new or workload.own_secret) else ""
