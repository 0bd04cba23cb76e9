"""Determine which package and channel a workload follows. The controller and `outdated` share this logic."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.common.names.keys import PREFIX
from webhook.common.objects.image_reference import ImageReference, major_version, release_number
from webhook.common.objects.raw import annotations_of, controller_of, mapping, sequence
from webhook.common.objects.volumes import data_folder, is_persistent, mount_containing
from webhook.common.text import quote_value
from webhook.inject.annotations.context import ONLY_DEFAULT_RING, EngineSettings, InjectionContext
from webhook.inject.annotations.kinds import IDENT
from webhook.inject.annotations.options import FOLLOW, FOLLOW_WINDOW
from webhook.inject.annotations.shape import type_problems
from webhook.inject.annotations.window import Window
from webhook.inject.engine import inject
from webhook.inject.outcome import Outcome
from webhook.inject.patch import apply
from webhook.inject.reasons import Reason
from webhook.inject.workloads import KubeObject, Path, workload_settings
from webhook.packages.images.habitat.release import Package, Release, release_sort_key


class CannotFollowError(Exception):
    """A workload names a channel, but cannot follow it. The message gives the cause and the next step."""


@dataclass(frozen=True, slots=True)
class Follower:
    """A workload that follows a channel."""

    channel: str
    package: Package
    image: str
    """The image of the container that runs the Supervisor."""

    image_paths: tuple[Path, ...]
    """The paths of all fields with this image. Other containers can use it too, such as the one that copies files."""

    window: Window | None = None
    """The times at which the controller may start a rollout. None allows any time."""

    has_data_volume: bool = False
    """Whether the service's data folder is on a volume that outlives its pods."""

    def image_of(self, release: Release) -> str:
        """Return the image of a release, tagged as `hab pkg export container` would tag it."""
        return ImageReference.parse(self.image).with_tag(release.tag)

    @property
    def pinned_reason(self) -> str:
        """The reason why the image does not change with the channel, or "" if it does change."""
        image = ImageReference.parse(self.image)
        if image.digest:
            return "the image has a digest"
        if not image.tag:
            return "the image has no tag"
        return "" if release_number(image.tag) else f"the tag {quote_value(image.tag)} is not <version>-<release>"

    def data_format_note(self, release: Release) -> str:
        """Return a clause that warns if a release may not read the stored data, or else ""."""
        old, new = major_version(ImageReference.parse(self.image).tag), major_version(release.version)
        if old == new or old is None or new is None or not self.has_data_volume:
            return ""
        return (
            f"the major version changes from {old} to {new}, and the format of the data on the volume may change with "
            "it: keep a backup, and read the upgrade notes"
        )

    def is_newer_than(self, release: Release) -> bool:
        """Return whether the image is newer than a release, which means that the channel was rolled back."""
        return release_sort_key(ImageReference.parse(self.image).tag.lower()) > release_sort_key(release.tag)


def controlling_owner(metadata: Mapping[str, Any]) -> str:
    """Return the controlling owner of an object, such as "Canary/web", or "" if it has none."""
    reference = controller_of({"metadata": metadata})
    return f"{reference.get('kind')}/{reference.get('name')}" if reference else ""


def read_follower(workload: KubeObject) -> Follower | None:
    """Return the package and channel that a workload follows, or None. Raises CannotFollowError.

    A workload with an owner never follows a channel. Its annotation may be a copy, and the owner controls its image.
    """
    annotations = annotations_of(workload.value)
    if not annotations.get(FOLLOW.key) or controller_of(workload.value):
        return None
    if not workload.template_path:
        raise CannotFollowError(
            f"a {workload.kind} has no rollouts; set {FOLLOW.key} on a workload such as a Deployment"
        )
    settings, problems = workload_settings(annotations)
    if problems:
        raise CannotFollowError(str(problems[0]))
    template = workload.template
    outcome = _dry_run_injection(workload, template)
    spec = mapping(template, "spec")
    target = next((container for _, container in _containers(spec) if container.get("name") == outcome.container), {})
    image = target.get("image")
    if not isinstance(image, str) or not image:
        raise CannotFollowError(f"the container {quote_value(outcome.container)} has no image; add one")
    package = _followed_package(outcome, template, ImageReference.parse(image))
    container_paths = (path for path, container in _containers(spec) if container.get("image") == image)
    paths = tuple((*workload.template_path, "spec", *path, "image") for path in container_paths)
    window = settings.get(FOLLOW_WINDOW.key)
    return Follower(settings[FOLLOW.key], package, image, paths, window, _has_data_volume(template, outcome, package))


def _has_data_volume(template: Any, outcome: Outcome, package: Package) -> bool:
    pod = apply(template, outcome.operations)
    container = next(found for _, found in _containers(mapping(pod, "spec")) if found.get("name") == outcome.container)
    mount = mount_containing(container, data_folder(package.name))
    return bool(mount) and is_persistent(pod, mount)


def _dry_run_injection(workload: KubeObject, template: Any) -> Outcome:
    """Return the outcome of injecting the pod template. Raises CannotFollowError if its pods are not injected."""
    advice = "`habitat-webhook inject` explains it"
    if problems := type_problems(template, ".".join(map(str, workload.template_path or ()))):
        raise CannotFollowError(f"{problems[0]} ({advice})")
    settings = EngineSettings(shared_rings=None)
    context = InjectionContext(
        workload.namespace or InjectionContext().namespace,
        claim_templates=workload.claim_templates,
        settings=settings,
        implicit_rings=ONLY_DEFAULT_RING,
    )
    outcome = inject(template, context)
    if outcome.problems:
        raise CannotFollowError(f"{outcome.problems[0]} ({advice})")
    if outcome.reason not in (Reason.INJECTED, Reason.ALREADY_CURRENT, Reason.HAND_WRITTEN_SUPERVISOR):
        raise CannotFollowError(
            f"its pods are not injected ({outcome.reason.code}); set {PREFIX}package on the pod "
            f"template, or remove {FOLLOW.key}"
        )
    return outcome


def _followed_package(outcome: Outcome, template: Mapping[str, Any], image: ImageReference) -> Package:
    """Return the package that the pod names, or else the one that the image name implies."""
    ident = outcome.spec.options.package if outcome.spec else annotations_of(template).get(PREFIX + "package")
    if ident:
        try:
            parts = IDENT.parse(ident).split("/")
        except ValueError as error:
            raise CannotFollowError(f"{error}; set {PREFIX}package: origin/name") from None
        if len(parts) > 3:
            raise CannotFollowError(
                f"{ident} pins a release, so it cannot follow a channel; set {PREFIX}package: origin/name"
            )
        return Package(*parts)
    service = outcome.spec.service if outcome.spec else ""
    origin, _, name = (image.package or "").partition("/")
    if image.package is None or service.lower() not in ("", name):
        raise CannotFollowError(
            f"cannot infer the package from the image name {quote_value(image.name)}; "
            f"set {PREFIX}package: origin/name on the pod template"
        )
    return Package(origin, service or name)  # Image names are lowercase, but the service keeps its case.


def _containers(spec: Mapping[str, Any]) -> Iterator[tuple[Path, Mapping[str, Any]]]:
    for kind in ("containers", "initContainers"):
        for index, container in enumerate(sequence(spec, kind)):
            if isinstance(container, dict):
                yield (kind, index), container
