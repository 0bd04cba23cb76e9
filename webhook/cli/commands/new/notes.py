"""List the settings that a generated manifest still needs in order to serve clients and keep its data."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Iterator

from webhook.cli.commands.new.model import WorkloadOptions, bind_placeholders, has_unknown_port_setting
from webhook.cli.commands.new.supervisor import RESTART_DELAY_VERSION
from webhook.images.habitat.description import Description
from webhook.images.habitat.ports import loopback_settings
from webhook.text import list_names

_DATA_LOSS_WARNING = (
    "A rollout or a drain can lose all data of this group: a new pod is Ready before it has copied the data.",
    "Add --ready-command with a command that succeeds only when the pod has caught up with the leader.",
    'If its health-check hook already does that, set the annotation habitat.sh/checks-replication: "true".',
    'If the group keeps no data, set the annotation habitat.sh/stateless: "true".',
)
"""The warning for a leader group that has no readiness command."""


def data_warning(description: Description, workload: WorkloadOptions) -> tuple[str, ...]:
    """Return the sentences that say how a leader group can lose its data, or ()."""
    if workload.defect and workload.plan:
        return (f"{description.package} does not work as a leader group: {workload.defect}.", workload.plan.remedy)
    return _DATA_LOSS_WARNING if workload.risks_data else ()


def remaining_steps(description: Description, workload: WorkloadOptions, *, is_offline: bool) -> Iterator[str]:
    """Yield a note for each thing that the user still has to set.

    With `is_offline`, no cluster was checked, so it is unknown whether a default accepts the license for all pods.
    """
    if is_offline and not workload.license:
        yield "the pods start only if you accept Chef's license: add --accept-license"
    if description.binds and not workload.binds:
        yield f"the pods start only with the services that they use: add --bind {bind_placeholders(description.binds)}"
    yield from _reachability_notes(description, workload)
    if not description.ports:
        yield f"{description.package} declares no port, so the manifest has no Service: if it has clients, add one"
    if guessed := [port.setting for port in description.ports if port.is_guess]:
        yield (
            f"{description.package} declares no port, so the Service uses that of the setting "
            f"{list_names(guessed)}: check it"
        )
    if has_unknown_port_setting(description, workload):
        numbers = list_names([str(port.number) for port in description.ports if not port.setting])
        yield f"Builder does not show which setting sets the port {numbers}: if --config changes it, edit the manifest"
    if workload.restart_delay_obstacle:
        yield (
            "a leader that crashes can restart without its data, and still lead: if the image has Supervisor "
            f"{RESTART_DELAY_VERSION} or newer, uncomment habitat.sh/restart-delay. It is not set, because "
            f"{workload.restart_delay_obstacle}"
        )
    if workload.passwords:
        yield _password_note(workload, is_offline=is_offline)
    if warning := data_warning(description, workload):
        yield " ".join(warning)
    elif description.keeps_data and not workload.storage and not workload.leader:
        yield f"{description.package} keeps data, which is lost when a pod is replaced: add --storage SIZE"
    if workload.restricted and description.user == "root":
        yield f"{description.package} runs its service as root, and may not work with --restricted"


def _password_note(workload: WorkloadOptions, *, is_offline: bool) -> str:
    keys = list_names([password.key for password in workload.passwords])
    text = f"the manifest has the Secret {workload.secret_name}, so keep it out of Git. Clients need its key {keys}"
    if workload.ready_command != workload.setup.ready_command:
        text += ", and so may your readiness command"
    return f"{text}. Each run without a cluster generates new values" if is_offline else text


def _reachability_notes(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    config = workload.effective_config(description)
    for path, value in loopback_settings(config, description.ports):
        yield f"the service listens only on loopback, so other pods cannot reach it: add {_config_flag(path, value)}"
    for location in description.loopback_lines[:1]:
        yield f"{location} of the package makes the service listen on loopback, out of reach of other pods: change it"
    # Redis and its forks listen on all addresses in this mode, but refuse the commands of other hosts.
    if config.get("protected-mode") in ("yes", True) and not config.get("requirepass"):
        yield (
            "in protected mode, the service refuses other pods: set requirepass, or allow access without a password "
            f"with {_config_flag('protected-mode', 'no')}"
        )


def _config_flag(path: str, value: object) -> str:
    """Return the --config flag that sets a value, quoted for a shell."""
    key = ".".join(part if re.fullmatch(r"[A-Za-z0-9_-]+", part) else json.dumps(part) for part in path.split("."))
    return f"--config {shlex.quote(f'{key} = {json.dumps(value)}')}"
