"""Carry out `habitat-webhook image --push`."""

import threading
from dataclasses import dataclass
from pathlib import Path

from webhook.cli.output.progress import progress
from webhook.common.objects.image_reference import ImageReference
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.terminal import echo, note
from webhook.common.text import pluralize
from webhook.packages.images.building.build import (
    ARCHITECTURES,
    SUPERVISOR_LABEL,
)
from webhook.packages.images.building.supervisor_detection import detect_supervisor
from webhook.packages.images.habitat.supervisors import SupervisorChoice
from webhook.packages.images.oci.connection import connect
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.oci.image import Image
from webhook.packages.images.oci.push import (
    ImmutableTagError,
    PushOptions,
    PushResult,
    parse_push_destination,
    push_to,
    read_existing_tag,
)
from webhook.packages.images.oci.repository import Repository
from webhook.packages.images.oci.tags import read_image


@dataclass(frozen=True, slots=True)
class PushFlags:
    """The command-line flags that control a push."""

    plain_http: bool
    keep_existing: bool
    recompress: bool
    token_service: str


def supervisor_of_tag(
    name: str, target: str, flags: PushFlags, temporary_directory: Path, max_bytes: int
) -> SupervisorChoice | None:
    """Return the Supervisor of the image that a tag has, or None if it is unknown. Raises CommandError.

    If the tag has no image for this platform, that for another one counts, because the pods share a ring.
    """
    try:
        reference = parse_push_destination(name)
        repository = _connect(reference, flags)
        tag = read_existing_tag(repository, reference.tag, is_required=False)
        if not tag or not tag.entries:
            return None
        image = read_image(repository, tag.entry(ARCHITECTURES[target]) or tag.entries[0])
        supervisor = detect_supervisor(repository, image, temporary_directory, max_bytes)
    except RegistryError as error:
        raise CommandError(str(error)) from None
    return SupervisorChoice(supervisor, f"the image {name} has it already") if supervisor else None


def _connect(reference: ImageReference, flags: PushFlags) -> Repository:
    return connect(reference, threading.Event(), plain_http=flags.plain_http, token_service=flags.token_service)


def push_image(image: Image, name: str, flags: PushFlags, temporary_directory: Path, *, err: bool) -> None:
    """Push an image, and print the result, on standard error if `err` is set. Raises CommandError."""
    try:
        reference = parse_push_destination(name)
        repository = _connect(reference, flags)
        try:
            with progress("Pushing", sum(layer.size for layer in image.layers)) as advance:
                options = PushOptions(flags.keep_existing, flags.recompress, advance)
                result = push_to(repository, image, reference.tag, options)
        except ImmutableTagError as error:
            _check_existing_image(repository, image, error, temporary_directory)
            note(f"{error}; its image has the same release and the same major version of the Supervisor")
            result = PushResult(len(image.layers), 0, "", kept=True)
    except RegistryError as error:
        raise CommandError(str(error)) from None
    _print_result(name, result, err=err)


def _check_existing_image(
    repository: Repository, image: Image, error: ImmutableTagError, temporary_directory: Path
) -> None:
    """Raise RegistryError unless the image under an immutable tag runs the same package in the same way."""
    advice = "delete the tag, or name another one with --push HOST/PATH:TAG"
    if error.entry is None:
        raise RegistryError(f"{error}, and it has no image for {image.config['architecture']}; {advice}")
    remote = read_image(repository, error.entry)
    if image.layers[-1].diff_id not in remote.diff_ids:
        raise RegistryError(f"{error}, and its image has other content; {advice}")
    supervisor = detect_supervisor(
        repository, remote, temporary_directory, sum(layer.uncompressed_size for layer in image.layers)
    )
    if supervisor is None or supervisor.version != image.config["config"]["Labels"][SUPERVISOR_LABEL]:
        raise RegistryError(f"{error}, and its image has another Supervisor; {advice}")


def _print_result(name: str, result: PushResult, *, err: bool) -> None:
    present = f"{result.present} {'was' if result.present == 1 else 'were'} there"
    outcome = "the existing image was kept" if result.kept else f"{pluralize(result.layers, 'layer')}, {present}"
    echo(f"{name}: {outcome}", err=err)
    if result.replaced:
        note(
            f"the tag had another image, {result.replaced}, which was replaced. Nodes that have pulled it keep using "
            "it. To leave existing tags as they are, add --keep-existing"
        )
    if result.platforms:
        note(f"the tag now has images for {' and '.join(result.platforms)}")
    if result.uncompressed:
        note(
            f"the image uses {pluralize(result.uncompressed, 'uncompressed layer')} that the repository already had. "
            "For smaller pulls, add --recompress once"
        )
    if result.sbom_problem:
        note(f"the image has no list of its packages: {result.sbom_problem}")
