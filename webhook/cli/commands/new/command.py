"""`habitat-webhook new`: print a manifest that runs a Habitat package."""

from contextlib import suppress
from dataclasses import fields, replace
from functools import partial
from pathlib import Path
from typing import Any

import click

from webhook.cli.commands.new.existing_workload import read_existing, read_objects
from webhook.cli.commands.new.preflight import check_namespace
from webhook.cli.group import Command
from webhook.cli.options.builder import ENVIRONMENT_HELP, checked_as, checked_by
from webhook.cli.options.common import connection_options, namespace_option, parsed_by
from webhook.cli.options.packages import DEFAULT_MAX_GIB, PACKAGE_HELP, PackageOptions, package_errors, package_options
from webhook.common.plans.catalog import find_plan
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.terminal import echo_data, note, warn
from webhook.common.text import PROGRAM, escape_controls, list_names, quote_value
from webhook.inject.annotations.kinds import BIND, GROUP, OBJECT
from webhook.inject.decide import INJECTION_LABEL
from webhook.packages.generator.clustered import DEFAULT_STORAGE
from webhook.packages.generator.data_notes import leftover_warnings
from webhook.packages.generator.defaults import with_hooks_of
from webhook.packages.generator.downgrades import downgrade_warnings
from webhook.packages.generator.existing import Existing
from webhook.packages.generator.flags import (
    FlagError,
    check_image,
    check_name,
    check_size,
    parse_config,
    parse_secret_settings,
    workload_options,
)
from webhook.packages.generator.generate import generate
from webhook.packages.generator.headless_service import needs_headless_service
from webhook.packages.generator.losses import check_known
from webhook.packages.generator.model import setup_of
from webhook.packages.generator.notes import Preflight, all_notes
from webhook.packages.images.building.build import release_tag
from webhook.packages.images.habitat.builder_client import BuilderError
from webhook.packages.images.habitat.builder_lookup import describe_from_builder
from webhook.packages.images.habitat.defaults import TARGETS
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.habitat.errors import PackageError
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.inspection import describe_package
from webhook.packages.images.habitat.keys import PinnedKeys
from webhook.packages.images.habitat.release import Package
from webhook.packages.images.habitat.sources import Sources
from webhook.packages.images.habitat.unpack import SizeLimit

_EPILOG = f"""{PACKAGE_HELP}

\b
Examples:
  {PROGRAM} new core/redis --image registry.example.com --accept-license | kubectl apply -f -
  {PROGRAM} new core/redis --topology leader --image registry.example.com --accept-license > redis.yaml
  {PROGRAM} new core/etcd --clustered --storage 20Gi --accept-license
  {PROGRAM} new acme/web --bind database:service/postgresql15-leader --config 'workers = 4' --accept-license
  {PROGRAM} new results/ --image registry.example.com --storage 10Gi --accept-license
  {PROGRAM} new core/redis --defaults

{ENVIRONMENT_HELP}

\b
Exit status:
  0  success; notes on standard error list what is left to set
  2  invalid usage, a package that cannot run as a service, no response from Builder,
     an error of the API server, a manifest that would lose data or have a public password,
     or a workload with data for which no cluster was read
"""


@click.command(cls=Command, epilog=_EPILOG)
@click.option(
    "--name", default="", callback=checked_by(check_name), help="Name of the workload.  [default: the package name]"
)
@click.option(
    "--replicas",
    type=click.IntRange(min=0),
    help="Number of pods.  [default: 1, or 3 with a leader or --clustered; "
    "a running workload that has more keeps them]",
)
@click.option(
    "--topology",
    type=click.Choice(["standalone", "leader"]),
    default="standalone",
    show_default=True,
    help="leader: one pod is the leader. Adds Services for the leader and the followers, and a disruption budget.",
)
@click.option(
    "--clustered",
    is_flag=True,
    help="The service forms its own cluster, as etcd does. Gives the pods names that last, volumes "
    f"({DEFAULT_STORAGE} without --storage), and a disruption budget.",
)
@click.option(
    "--group",
    default="",
    callback=checked_as(GROUP),
    metavar="NAME",
    help="Service group. Workloads of one package in the same group share one leader.  [default: as in the "
    "running workload; for a new one with data or a leader, its --name; otherwise default]",
)
@click.option(
    "--storage",
    default="",
    callback=checked_by(check_size),
    metavar="SIZE|none",
    help="Print a StatefulSet that gives each pod a volume of this size for the service's data. With none, the data "
    f"ends with the pods.  [default: as in the running workload; {DEFAULT_STORAGE} for a new one that keeps data]",
)
@click.option(
    "--keep-var/--no-keep-var",
    "var_flag",
    default=None,
    help="Whether that volume also keeps the service's directory var.  [default: as in the running workload; for a new "
    "one, if its package never names its data directory]",
)
@click.option(
    "--ready-command",
    default="",
    metavar="COMMAND",
    help="A shell command that succeeds when the pod can serve, for example when it has caught up with the leader.",
)
@click.option(
    "--image",
    default="",
    callback=checked_by(check_image),
    metavar="REGISTRY|IMAGE",
    help="A registry that has the image as ORIGIN/NAME:VERSION-RELEASE, or a full image name with a tag. Without "
    "it, the nodes pull nothing, so the image has to be loaded into them.",
)
@click.option("--repository", default="", metavar="PATH", help="Use PATH instead of ORIGIN/NAME in the image name.")
@click.option("--accept-license", "license", is_flag=True, help="Accept Chef's license for the pods.")
@click.option(
    "--bind",
    "binds",
    multiple=True,
    callback=checked_as(BIND),
    metavar="NAME:TARGET",
    help="Bind to a service that this service uses. TARGET is service/SERVICE for a Kubernetes Service, or "
    "SERVICE.GROUP for each member of a service group. Can be repeated.",
)
@click.option(
    "--config",
    "config_flags",
    multiple=True,
    callback=parsed_by(parse_config),
    metavar="TOML",
    help="Override a default setting of the package. Can be repeated. A later run without it removes the setting.",
)
@click.option(
    "--config-from-secret",
    "secret_settings",
    multiple=True,
    callback=parsed_by(parse_secret_settings),
    metavar="SETTING=SECRET/KEY",
    help="Take a setting from one key of a Secret. Can be repeated. A later run without it keeps the setting.",
)
@click.option(
    "--secret",
    "own_secret",
    default="",
    callback=checked_as(OBJECT),
    metavar="NAME",
    help="Use your own Secret, and print none. It needs the key user.toml, or the key that a note names.",
)
@click.option(
    "--recommended/--no-recommended",
    default=None,
    help="Whether to add the settings that could disturb a running workload, such as compaction or a login. This also "
    "covers the headless Service of a StatefulSet without a port. --no-recommended removes nothing from a running "
    "workload.  [default: add the settings to a new workload, and add the Service if no Service has its name]",
)
@click.option("--package-hooks", is_flag=True, help="Keep the package's own hooks in a PostgreSQL leader group.")
@click.option("--restricted", is_flag=True, help="Run without root, as the Pod Security Standard restricted requires.")
@package_options
@click.option("--force", is_flag=True, help="Accept a package that does not look like a service.")
@click.option("--defaults", is_flag=True, help="Print only the default configuration, with its comments.")
@namespace_option(
    "Namespace to read, and to write into the manifest.  [default: the context's, which is written only if the "
    "manifest depends on it]"
)
@click.option(
    "--offline",
    is_flag=True,
    help="Do not read the cluster, so keep nothing of a running workload. One with data then needs --assume-new. "
    "Builder is still contacted: to work without a network, name a .hart file, or a directory with --from.",
)
@click.option(
    "--assume-new",
    is_flag=True,
    help="If no cluster is read, or it has only the workload's claims, print the manifest for a new workload. Applying "
    "that to a workload with data can lose the data.",
)
@connection_options
def new(*, defaults: bool, force: bool, offline: bool, assume_new: bool, **values: Any) -> None:
    """Print a Deployment or a StatefulSet, and Services, for a Habitat package.

    Ports, binds, and the default configuration come from the package. Comments in the manifest say what is left to fill
    in. A new workload with data gets a volume. A known public package gets its settings, and a Secret with passwords.
    If the workload runs already, it keeps its passwords, its choice of hooks, and your edits in the cluster. It loses a
    setting whose --config you omit, so repeat each --config in every run.
    Notes name each live value that the manifest changes, and a warning says if its release is older.
    The command creates nothing in the cluster, and builds no image: use `habitat-webhook image` for that.
    """
    package_flags = PackageOptions(**{field.name: values.pop(field.name) for field in fields(PackageOptions)})
    with package_errors():
        description = _describe(package_flags, needs_files=not defaults)
    plan = find_plan(description.plan_name, description.release.version)
    if defaults:
        setup = setup_of(plan, leader=values["topology"] == "leader", package_hooks=values["package_hooks"])
        default_toml = with_hooks_of(setup, description).default_toml
        if default_toml is None:
            raise CommandError(_metadata_is_empty(description))
        echo_data("\n".join(map(escape_controls, default_toml.expandtabs(4).splitlines())))
        return
    package_notes = [_metadata_is_empty(description)] if description.default_toml is None else []
    if not description.is_service and not force:
        note(*package_notes)
        reason = "Builder shows no ports, binds or configuration" if description.hooks is None else "it has no run hook"
        raise CommandError(
            f"{description.package} does not look like a service: {reason}. "
            "Choose the package of a service, or add --force"
        )
    kubeconfig, context = values.pop("kubeconfig"), values.pop("context")
    source = str(package_flags.package) if isinstance(package_flags.package, Path) else ""
    try:
        workload = workload_options(description, source=source, plan=plan, **values)
        reads_service = needs_headless_service(description, workload)
        existing = Existing() if offline else read_existing(kubeconfig, context, workload, reads_service=reads_service)
        existing.is_assumed_new = assume_new
        check_known(workload, existing)
        read = partial(read_objects, kubeconfig, context, existing.namespace)
        manifest = generate(description, workload, existing, read)
    except FlagError as error:
        raise click.UsageError(str(error)) from None
    echo_data(manifest.text, nl=False)
    warn(*leftover_warnings(manifest.workload, existing), *downgrade_warnings(manifest.workload, existing.workload))
    note(*package_notes)
    try:
        preflight = Preflight(is_offline=True) if offline else check_namespace(manifest, kubeconfig, context)
    except CommandError as error:
        warnings = (error.message, f"the namespace needs the label {INJECTION_LABEL}=enabled")
        preflight = Preflight(warnings, is_offline=True)
    note(*all_notes(manifest, existing, preflight))


def _describe(package_flags: PackageOptions, *, needs_files: bool) -> Description:
    """Describe the package from its files. If Builder does not serve them, use its metadata instead."""
    download_limit, unpack_limit = (SizeLimit(DEFAULT_MAX_GIB << 30, "use a smaller package") for _ in range(2))

    def read(ident: Ident, sources: Sources) -> Description:
        release_tag(ident)  # This raises an error if the version cannot be part of an image tag.
        description = describe_package(sources.get([ident])[ident], ident, unpack_limit)
        if description.target not in TARGETS:
            raise PackageError(f"{ident} is for {quote_value(description.target)}; allowed: {list_names(TARGETS)}")
        return description

    if isinstance(package_flags.package, Path) or _is_in_local_folder(package_flags):
        return read(*package_flags.find(PinnedKeys(), download_limit))
    from_builder = describe_from_builder(package_flags.client(), package_flags.package, package_flags.channel)
    if needs_files or from_builder.default_toml is None:
        package, release = from_builder.package, from_builder.release
        ident = Ident(package.origin, package.name, release.version, release.number)
        # Builder describes some packages to everyone, but sends them only to users with a license key.
        # Passwords, hooks and the format of data come from `plans` and the cluster, so the metadata is enough for them.
        with suppress(PackageError, BuilderError, OSError, CommandError):
            from_files = read(ident, package_flags.sources(PinnedKeys(), download_limit))
            return replace(from_files, package=package, is_service=from_files.is_service or from_builder.is_service)
    return from_builder


def _metadata_is_empty(description: Description) -> str:
    return (
        f"Builder has sent neither the files nor the plan of {description.package}, so its binds and its default "
        "configuration are unknown. Promote the release to a channel other than unstable, or name its .hart file"
    )


def _is_in_local_folder(package_flags: PackageOptions) -> bool:
    """Return whether --from was given, and a local folder has a release of the package."""
    if not package_flags.folders:
        return False
    package = Package(*str(package_flags.package).split("/")[:3])
    return bool(package_flags.sources(PinnedKeys(), None).local_releases(package))
