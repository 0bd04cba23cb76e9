"""`habitat-webhook image`: make a container image of a package, without hab, Docker or root."""

from __future__ import annotations

import contextlib
import errno
import re
import sys
from collections.abc import Iterator
from pathlib import Path

import click

from webhook.annotations.problems import listed, shown
from webhook.builder.client import BuilderError
from webhook.builder.release import Package
from webhook.cli.answer import note
from webhook.cli.builderoptions import ENVIRONMENT, builder_options, checked, client, package_argument
from webhook.cli.connection import parsed
from webhook.cli.errors import Failure
from webhook.cli.group import PROGRAM, Command
from webhook.cli.progress import progress
from webhook.images.build import SUPERVISORS, Built, build
from webhook.images.cache import user_cache, workplace
from webhook.images.depot import Depot
from webhook.images.folder import Folder
from webhook.images.keys import Pins
from webhook.images.packages import Ident, PackageError
from webhook.images.source import Source
from webhook.runtime.findings import counted
from webhook.runtime.terminal import say

_REGISTRY = re.compile(r"[A-Za-z0-9.:[\]-]+(/[a-z0-9._-]+)*/?")

_EPILOG = f"""\b
Examples:
  {PROGRAM} image core/redis --output redis.tar && kind load image-archive redis.tar
  {PROGRAM} image core/redis --push registry.example.com
  {PROGRAM} image acme/web/1.4.0 --from /hab/cache --push ghcr.io/acme

{ENVIRONMENT}
  XDG_CACHE_HOME  where downloads are kept, ~/.cache by default
"""


def _registry(text: str) -> str:
    if not _REGISTRY.fullmatch(text):
        hint = "with --plain-http instead of http://" if text.startswith("http://") else "without https://"
        raise ValueError(f"{shown(text)} is not a registry; allowed: HOST[:PORT][/PATH], {hint}")
    return text.rstrip("/")


@click.command(cls=Command, epilog=_EPILOG)
@package_argument
@click.option("--output", metavar="FILE", help="Write the image as an archive. - is standard output.")
@click.option(
    "--push",
    "registry",
    callback=checked(_registry),
    metavar="REGISTRY[/PATH]",
    help="Push the image as ORIGIN/NAME:VERSION-RELEASE, with your Docker or Podman credentials.",
)
@click.option("--plain-http", is_flag=True, help="Push without TLS. Registries on this machine do not need it.")
@click.option("--channel", default="stable", show_default=True, help="The channel that has the package.")
@click.option(
    "--supervisor",
    type=click.Choice(list(SUPERVISORS)),
    default="2",
    show_default=True,
    help="The version of the Supervisor.",
)
@builder_options
@click.option(
    "--from",
    "folder",
    type=click.Path(exists=True, file_okay=False, path_type=Path),
    metavar="FOLDER",
    help="Take .hart files and keys from this folder, and ask no Builder.",
)
@click.option(
    "--key-fingerprint",
    "pins",
    multiple=True,
    callback=parsed(Pins),
    metavar="ORIGIN=SHA256",
    help="Accept packages of this origin only if this key signed them. Repeat it for more keys.",
)
def image(
    package: str,
    output: str | None,
    registry: str | None,
    channel: str,
    supervisor: str,
    target: str,
    builder: str,
    folder: Path | None,
    pins: Pins,
    *,
    plain_http: bool,
) -> None:
    """Make a container image of a Habitat package.

    The image has the package, everything that it needs, and the Supervisor. It is made without hab, Docker or root.
    """
    if not output and not registry:
        raise click.UsageError("say where the image goes: --output FILE, --push REGISTRY, or both.")
    if output == "-" and sys.stdout.isatty():
        raise click.UsageError("an image is not text; write it to a file, or send it to another program.")
    cache = _cache()
    with _reported(), workplace(cache) as place:
        source = Folder(folder, target, pins) if folder else Depot(client(builder, target), cache, pins, progress)
        built = build(_release(package, source, channel), SUPERVISORS[supervisor], source, target, place, progress)
        if pins.unused:
            note(f"--key-fingerprint had no effect for {listed(pins.unused)}, which has no package in the image")
        if output:
            _write(built, output)
        if registry:
            _push(built, registry, plain_http=plain_http, err=output == "-")


def _cache() -> Path:
    try:
        return user_cache()
    except RuntimeError:
        raise Failure("you have no home folder; set XDG_CACHE_HOME to a folder for downloads and layers") from None


@contextlib.contextmanager
def _reported() -> Iterator[None]:
    try:
        yield
    except BrokenPipeError:  # the reader of standard output has ended; click ends quietly, too
        raise
    except OSError as error:
        advice = "; free some, or set XDG_CACHE_HOME to a folder that has more" if error.errno == errno.ENOSPC else ""
        raise Failure(f"{error}{advice}") from None
    except (PackageError, BuilderError) as error:
        raise Failure(str(error)) from None


def _release(text: str, source: Source, channel: str) -> Ident:
    origin, name, *version = text.split("/")
    return Ident.parse(text) if len(version) > 1 else source.latest(Package(origin, name, *version), channel)


def _write(built: Built, output: str) -> None:
    from webhook.images.archive import write

    if output == "-":
        write(built.image, built.name, sys.stdout.buffer)
    else:
        with Path(output).open("wb") as file:
            write(built.image, built.name, file)
    size = sum(layer.size for layer in built.image.layers) / 1e6
    say(f"{built.name}: {counted(len(built.image.layers), 'layer')}, {size:.0f} MB", err=output == "-")


def _push(built: Built, registry: str, *, plain_http: bool, err: bool) -> None:
    from webhook.builder.authorization import RegistryError
    from webhook.images.push import push

    name = f"{registry}/{built.name}"
    try:
        with progress("Pushing", sum(layer.size for layer in built.image.layers)) as advance:
            result = push(built.image, name, plain_http=plain_http, advance=advance)
    except RegistryError as error:
        raise Failure(str(error)) from None
    there = f"{result.present} {'was' if result.present == 1 else 'were'} there"
    say(f"{name}: {counted(result.layers, 'layer')}, {there}", err=err)
    if result.sbom_problem:
        note(f"the image has no list of its packages: {result.sbom_problem}")
