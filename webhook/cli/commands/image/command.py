"""`habitat-webhook image`: build a container image from a package, without hab, Docker, or root."""

import re
import sys
from dataclasses import fields
from pathlib import Path
from typing import Any

import click

from webhook.cli.commands.image.push import PushFlags, push_image, supervisor_of_tag
from webhook.cli.group import Command
from webhook.cli.interruption import interruptible
from webhook.cli.options.builder import ENVIRONMENT_HELP, checked_as, checked_by
from webhook.cli.options.common import parsed_by
from webhook.cli.options.packages import (
    DEFAULT_MAX_GIB,
    PACKAGE_HELP,
    PackageOptions,
    cache_directory,
    package_errors,
    package_options,
)
from webhook.cli.output.progress import progress
from webhook.common.objects.image_reference import ImageReference, is_registry
from webhook.common.runtime.files import replacing
from webhook.common.runtime.terminal import echo, note, warn
from webhook.common.text import PROGRAM, escape_controls, list_names, pluralize, quote_value
from webhook.inject.annotations.kinds import CHANNEL
from webhook.packages.images.building.build import (
    BuildOptions,
    build_image,
    release_tag,
)
from webhook.packages.images.cache import temporary_layer_directory
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.keys import PinnedKeys
from webhook.packages.images.habitat.supervisors import SUPERVISORS, SupervisorChoice, SupervisorSelection
from webhook.packages.images.habitat.unpack import SizeLimit
from webhook.packages.images.naming import image_name, validate_image_name
from webhook.packages.images.oci.archive import write_archive
from webhook.packages.images.oci.image import Image

_DESTINATION = re.compile(r"[A-Za-z0-9.:[\]_-]+(?:(?:/[A-Za-z0-9._-]+)+(?::[A-Za-z0-9_.-]+)?)?/?")

_EPILOG = f"""{PACKAGE_HELP}

\b
Examples:
  {PROGRAM} image core/redis --output redis.tar && kind load image-archive redis.tar
  {PROGRAM} image core/redis --push registry.example.com
  {PROGRAM} image results/ --push registry.example.com/acme --repository web

{ENVIRONMENT_HELP}
  XDG_CACHE_HOME  directory for downloads, ~/.cache by default
"""


def _check_destination(text: str) -> str:
    if not _DESTINATION.fullmatch(text):
        hint = "with --plain-http instead of http://" if text.startswith("http://") else "without https://"
        raise ValueError(f"{quote_value(text)} is not a registry; allowed: HOST[:PORT][/PATH], {hint}")
    return text


def _check_host(text: str) -> str:
    if not is_registry(text):
        raise ValueError(
            f"{quote_value(text)} is not a host; allowed: HOST[:PORT], without https:// and without a path"
        )
    return text


@click.command(cls=Command, epilog=_EPILOG)
@click.option(
    "--output",
    type=click.Path(readable=False, allow_dash=True),
    metavar="FILE",
    help="Write the image to an archive, or to standard output with -.",
)
@click.option(
    "--push",
    "destination",
    callback=checked_by(_check_destination),
    metavar="REGISTRY[/PATH]",
    help="Push the image as ORIGIN/NAME:VERSION-RELEASE, with your Docker or Podman credentials. A full image name "
    "with a tag is used unchanged.",
)
@click.option("--repository", default="", metavar="PATH", help="Name the image PATH instead of ORIGIN/NAME.")
@click.option("--keep-existing", is_flag=True, help="If the tag already exists, do not replace its image.")
@click.option("--recompress", is_flag=True, help="Upload compressed layers even if the registry has uncompressed ones.")
@click.option("--plain-http", is_flag=True, help="Push without TLS. Registries on this machine do not need it.")
@click.option(
    "--token-service",
    default="",
    callback=checked_by(_check_host),
    metavar="HOST",
    help="Trust this token service with your credentials, even though it is outside the registry's domain.",
)
@click.option(
    "--supervisor",
    type=click.Choice(["auto", *SUPERVISORS]),
    default="auto",
    show_default=True,
    help="Version of the Supervisor. auto selects the version that the package needs, or else keeps that of "
    "an existing tag.",
)
@click.option(
    "--base-pkgs-channel",
    "base_channel",
    default="",
    callback=checked_as(CHANNEL),
    metavar="CHANNEL",
    help="Builder channel to take the Supervisor from.  [default: base or stable]",
)
@package_options
@click.option("--offline", is_flag=True, help="Use only local files and earlier downloads, and do not contact Builder.")
@click.option(
    "--key-fingerprint",
    "pins",
    multiple=True,
    callback=parsed_by(PinnedKeys),
    metavar="ORIGIN=SHA256",
    help="Accept packages of this origin only if this key signed them. Can be repeated.",
)
@click.option(
    "--max-size",
    type=click.FloatRange(min=0, max=1e6, min_open=True),
    default=DEFAULT_MAX_GIB,
    show_default=True,
    metavar="GIB",
    help="Maximum total size of the unpacked packages.",
)
def image(
    output: str | None,
    destination: str | None,
    repository: str,
    supervisor: str,
    pins: PinnedKeys,
    max_size: float,
    *,
    base_channel: str,
    offline: bool,
    **values: Any,
) -> None:
    """Build a container image from a Habitat package.

    The image contains the package, its dependencies, and the Supervisor. Building it needs neither hab, Docker, nor
    root.
    """
    if not output and not destination:
        raise click.UsageError("say where the image goes: --output FILE, --push REGISTRY, or both.")
    if output == "-" and sys.stdout.isatty():
        raise click.UsageError("an image is not text; write it to a file, or send it to another program.")
    flags = PushFlags(**{field.name: values.pop(field.name) for field in fields(PushFlags)})
    download_limit, unpack_limit = (
        SizeLimit(int(max_size * 2**30), "raise --max-size if you trust it") for _ in range(2)
    )
    choice = SupervisorChoice(SUPERVISORS[supervisor], "--supervisor names it") if supervisor in SUPERVISORS else None
    state = "nothing was written"
    with (
        interruptible(lambda: state),
        package_errors(),
        temporary_layer_directory(cache_directory()) as layer_directory,
    ):
        ident, sources = PackageOptions(**values).find(pins, None if offline else download_limit)
        archive_name = _image_name_for("", repository, ident) if output else ""
        pushed_name = _image_name_for(destination, repository, ident) if destination else ""
        previous = None
        if destination and not choice:
            previous = supervisor_of_tag(pushed_name, sources.target, flags, layer_directory, unpack_limit.max_bytes)
        options = BuildOptions(
            layer_directory, unpack_limit, choice, progress, _report_supervisor, previous, base_channel
        )
        built = build_image(ident, sources, options)
        if pins.unused:
            note(f"--key-fingerprint had no effect for {list_names(pins.unused)}, which has no package in the image")
        if output:
            is_stream = output == "-" or (Path(output).exists() and not Path(output).is_file())
            state = "the archive is incomplete" if is_stream else f"{output} is unchanged"
            _write_archive(built, archive_name, output)
            state = "the archive is complete"
        if destination:
            state = f"{pushed_name} has either its earlier image or the new one; run the command again"
            push_image(built, pushed_name, flags, layer_directory, err=output == "-")


def _image_name_for(destination: str, repository: str, ident: Ident) -> str:
    """Return the full name of the image. `destination` is a registry, a full name, or "" for an archive."""
    try:
        if "/" not in destination or not ImageReference.parse(destination).tag:
            return image_name(destination, repository, ident.package, release_tag(ident))
        if repository:
            raise ValueError(f"{quote_value(destination)} is a complete name already; leave out --repository")
        return validate_image_name(destination)
    except ValueError as error:
        raise click.UsageError(f"{error}.") from None


def _report_supervisor(selection: SupervisorSelection) -> None:
    echo(escape_controls(selection.summary), err=True)
    warn(*selection.warnings)
    if selection.warnings:
        other_version = selection.choice.supervisor.other.version
        note(f"if the package was written for Supervisor {other_version}, add --supervisor {other_version}")


def _write_archive(built: Image, name: str, output: str) -> None:
    if output == "-":
        write_archive(built, name, sys.stdout.buffer)
    else:
        with replacing(Path(output)) as file:
            write_archive(built, name, file)
    megabytes = sum(layer.size for layer in built.layers) / 1e6
    echo(f"{name}: {pluralize(len(built.layers), 'layer')}, {megabytes:.0f} MB", err=output == "-")
