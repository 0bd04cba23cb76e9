"""Render the annotations of the pod template that `habitat-webhook new` prints, with their comments."""

import re
from collections.abc import Iterator, Mapping

import rtoml

from webhook.common.commands import command
from webhook.common.manifests.scalars import render_scalar
from webhook.common.manifests.write import entry_lines
from webhook.common.names.keys import PRIVATE_FILES, RECOMMENDED
from webhook.common.names.rings import own_ring_of
from webhook.common.objects.image_reference import ImageReference, release_number
from webhook.common.text import PROGRAM, escape_controls, truncate
from webhook.inject.annotations.binds import ServiceBind
from webhook.packages.generator.maintenance import (
    FENCED_AFTER,
    RESTART_DELAY,
    RESTART_DELAY_SECONDS,
    RESTART_DELAY_VERSION,
)
from webhook.packages.generator.model import WorkloadOptions, bind_names, bind_placeholders, required_port
from webhook.packages.generator.passwords import exports_password
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.naming import default_repository

MAX_COMMENT_WIDTH = 110
_MAX_DEFAULT_CONFIG_LINES = 20
_LEADER_SHUTDOWN_SECONDS = 60
_GROUP_BIND_COMMENT = "# NAME:SERVICE.GROUP binds to each member of a service group instead, in the same ring."


def annotation_lines(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield the annotations and their comments, without indentation."""
    yield f"habitat.sh/service: {render_scalar(description.package.name)}"
    package, image = description.package, ImageReference.parse(workload.image)
    # `follow` needs the origin to find releases, and `status` needs it to warn about a defect.
    needs_origin = release_number(image.tag) or workload.defect or workload.is_known_cluster
    if needs_origin and str(image.package) != default_repository(package):
        ident = render_scalar(f"{package.origin}/{package.name}")
        yield f"habitat.sh/package: {ident}  # the name of the image does not say it"
    if workload.group:
        yield f"habitat.sh/group: {render_scalar(workload.group)}"
    if workload.leader:
        yield "habitat.sh/topology: leader  # the pods elect a leader"
        seconds = max(_LEADER_SHUTDOWN_SECONDS, workload.shutdown_timeout or 0)
        reason = "seconds to save its data when a new leader restarts the service"
        yield f'habitat.sh/shutdown-timeout: "{seconds}"  # {reason}'
        yield from _restart_delay(workload)
        if workload.fenced_after:
            reason = "seconds after which a leader that has lost its followers refuses writes"
            yield f'habitat.sh/{FENCED_AFTER}: "{workload.fenced_after}"  # {reason}'
    elif workload.shutdown_timeout:
        yield f'habitat.sh/shutdown-timeout: "{workload.shutdown_timeout}"  # seconds that the service gets to stop'
    if workload.cluster:
        yield 'habitat.sh/resolve-members: "true"  # the pods can resolve the host names of each other'
    if workload.config_update:
        yield f"habitat.sh/config-update: {render_scalar(workload.config_update)}"
    yield from _marker(workload)
    for name, text in workload.plan_annotations.items():
        yield from entry_lines(name, text, 0)
    if port := required_port(description, workload):
        where = "; remove this if only the leader listens" if workload.leader else ""
        value = f'"{port.number}"' if port.name in ("auto", "none") else render_scalar(port.name)
        yield f"habitat.sh/ready-port: {value}  # a pod is not Ready before this port is open{where}"
    if workload.storage:
        yield "habitat.sh/data-volume: data"
    may_have_health_hook = description.hooks is None or "health-check" in description.hooks
    if may_have_health_hook and "habitat.sh/health-check-interval" not in workload.setup.annotations:
        yield 'habitat.sh/health-check-interval: "5"  # seconds between runs of a health-check hook'
    if workload.license:
        yield "habitat.sh/license: accept-no-persist  # accepts Chef's license for these pods"
    else:
        yield "# The Supervisor starts only if you accept Chef's license (https://docs.chef.io/licensing/accept/):"
        yield "# habitat.sh/license: accept-no-persist"
    yield from _binds(description, workload)
    if workload.gateway_auth:
        reason = "the Supervisor's gateway shows the configuration, with any passwords"
        yield f"habitat.sh/gateway-auth: {render_scalar(workload.gateway_auth)}  # {reason}"
    yield from _config(description, workload)


def _marker(workload: WorkloadOptions) -> Iterator[str]:
    if workload.keeps_files_private:
        yield f"{RECOMMENDED}: {PRIVATE_FILES}  # the service owns its volume, and its private files stay private"
    elif workload.is_recommended:
        yield f'{RECOMMENDED}: "true"  # the next run of `new` keeps the settings for a new workload'
    elif workload.prepares_volume:
        yield f'{RECOMMENDED}: "true"  # gives an empty volume to the service\'s user'


def _restart_delay(workload: WorkloadOptions) -> Iterator[str]:
    prefix = "" if workload.has_restart_delay else "# "
    yield f"# Another pod takes over before a crashed leader restarts (Supervisor {RESTART_DELAY_VERSION} or newer)."
    yield f'{prefix}habitat.sh/{RESTART_DELAY}: "{RESTART_DELAY_SECONDS}"'


def _binds(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield the bind annotation, or comments that describe it.

    A Service is never guessed, because a bind to one that does not exist keeps the pods from starting.
    """
    if workload.binds:
        yield f"habitat.sh/bind: {render_scalar(', '.join(workload.binds))}"
        if groups := [bind.partition(":")[2] for bind in workload.binds if not ServiceBind.parse(bind)]:
            yield "# A bind to a group needs its ring, whose members can read and change each other's configuration:"
            yield _fit_comment(f"# habitat.sh/ring: {own_ring_of(groups[0])}")
    elif description.binds is None:
        yield "# Builder does not show which binds this package has. If its plan has pkg_binds, fill them in:"
        yield "# habitat.sh/bind: NAME:service/SERVICE"
        yield _GROUP_BIND_COMMENT
    elif description.binds:
        yield "# This package needs other services. Fill in the names of their Kubernetes Services:"
        yield from _bind_comments(description.binds)
        yield _fit_comment(f"# habitat.sh/bind: {bind_placeholders(description.binds)}")
        yield _GROUP_BIND_COMMENT
    optional = {
        name: exports
        for name, exports in (description.optional_binds or {}).items()
        if name not in bind_names(workload.binds)
    }
    if optional:
        yield "# It can also use these services, which you add to habitat.sh/bind:"
        yield from _bind_comments(optional)


def _bind_comments(binds: Mapping[str, str]) -> Iterator[str]:
    for name, exports in binds.items():
        yield _fit_comment(f"#   {name}: a service that exports {', '.join(exports.split())}")


def _config(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    """Yield the config annotation, or the package's defaults as comments.

    The defaults are indented below the commented-out annotation. They are YAML comments at first, and become TOML
    comments when the user uncomments the annotation.
    """
    defaults_command: str = command("{} new {} --defaults", PROGRAM, workload.source or str(description.package))
    if workload.setup.hooks:
        defaults_command += " --topology leader"
    for name, source in (("config-secret", workload.config_secret), ("config-map", workload.config_map)):
        if source:
            yield f"habitat.sh/{name}: {render_scalar(source)}"
    if workload.config_from_env:
        yield from entry_lines("habitat.sh/config-from-env", workload.config_from_env, 0)
    is_in_file = workload.config_secret and any(password.is_in_user_toml for password in workload.setup.passwords)
    if (workload.leader and is_in_file) or exports_password(workload):
        yield "# Change the password only with habitat.sh/config-update: live, because all members need the same one."
    yield from (f"# {setting.path}: {setting.reason}." for setting in workload.added_settings)
    if workload.config:
        yield from entry_lines("habitat.sh/config", workload.config, 0)
    if workload.config or description.config is None:
        yield f"# To see the default configuration: {defaults_command}"
        return
    # Remove the blank lines between tables, but keep those inside strings.
    lines = list(map(escape_controls, re.sub(r"\n\n(?=\[)", "\n", rtoml.dumps(description.config)).strip().split("\n")))
    if lines == [""]:
        return
    included = [line for line in lines[:_MAX_DEFAULT_CONFIG_LINES] if len(line) <= MAX_COMMENT_WIDTH]
    yield '# To change a default, remove "# " from the next line, and from the setting with its [table]:'
    yield "# habitat.sh/config: |"
    yield from (f"  # {line}".rstrip() for line in included)
    if omitted := len(lines) - len(included):
        yield f"  # {omitted} more {'line' if omitted == 1 else 'lines'}: {defaults_command}"


def _fit_comment(line: str) -> str:
    return truncate(escape_controls(line), MAX_COMMENT_WIDTH)
