"""Authorize an image request, build the image, and push it.

Any client that can reach the image builder can request images. The worker therefore builds only what a promotion would
trigger anyway: releases that are in a channel, from allowed origins, for allowed registries. It never replaces an
image. A repository that is not named ORIGIN/NAME receives an image only if the workload's current image in that
repository contains the same package.
"""

import threading
from collections.abc import Callable
from functools import partial
from pathlib import Path

from webhook.common.commands import command
from webhook.common.objects.image_reference import TAG, ImageReference
from webhook.common.objects.raw import mapping, sequence
from webhook.common.runtime.log import Log
from webhook.common.text import list_names, quote_value
from webhook.inject.annotations.kinds import CHANNEL
from webhook.packages.images.building.build import ARCHITECTURES, BuildOptions, build_image
from webhook.packages.images.building.supervisor_detection import detect_supervisor
from webhook.packages.images.cache import evict_oldest_packages, temporary_layer_directory
from webhook.packages.images.habitat.builder_client import BuilderClient, BuilderError
from webhook.packages.images.habitat.builder_depot import Depot
from webhook.packages.images.habitat.errors import PackageError
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.keys import PinnedKeys
from webhook.packages.images.habitat.release import Package, Release
from webhook.packages.images.habitat.sources import Sources
from webhook.packages.images.habitat.supervisors import SUPERVISORS, SupervisorChoice, SupervisorSelection
from webhook.packages.images.habitat.templates import Effect
from webhook.packages.images.habitat.unpack import SizeLimit
from webhook.packages.images.http import HttpClient
from webhook.packages.images.naming import default_repository
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.oci.push import PushOptions, parse_push_destination, push_to
from webhook.packages.images.oci.registry import AllowedRegistries, load_allowed_registries
from webhook.packages.images.oci.repository import Repository
from webhook.packages.images.oci.tags import RemoteImage, read_image, read_tag
from webhook.packages.images.service.request import ImageRequest
from webhook.packages.images.service.settings import ImageBuilderSettings

BUILD_ERRORS = (PackageError, BuilderError, RegistryError, OSError)
"""The expected errors of `ImageBuildWorker.build_and_push`. Their messages are shown to users."""

_DOWNLOADS_DIVISOR, _LAYERS_DIVISOR = 4, 2
"""The cache size is divided by these numbers to get the budgets for downloads and for unpacked packages.

Cached downloads and new downloads each get the full download budget. The budgets matter because Kubernetes evicts a pod
that exceeds its storage limit.
"""

_SIZE_ADVICE = "increase images.cacheSize"
_OVERRIDE_ADVICE = "push the image yourself, with habitat-webhook image --supervisor"


class RequestDeniedError(Exception):
    """The image must not be built, and a retry will not change that. The message gives the reason."""


class ImageBuildWorker:
    """Builds one image at a time. Downloads and temporary layers are stored in the `cache` folder."""

    def __init__(self, settings: ImageBuilderSettings, cache: Path, log: Log) -> None:
        self._settings = settings
        self._log = log
        self._cache = cache
        self._origins = settings.allowed_origins()
        self._registry_names = settings.registry_names()
        self._registries = load_allowed_registries(self._registry_names).urls

    def authorize(self, request: ImageRequest) -> None:
        """Raise RequestDeniedError if the settings do not allow the image, or if its name does not fit its package."""
        try:
            CHANNEL.parse(request.channel)
            ident, name = Ident.parse(request.package), parse_push_destination(request.image)
        except (ValueError, PackageError, RegistryError) as error:
            raise RequestDeniedError(str(error)) from None
        if ident.origin not in self._origins:
            allowed = list_names(sorted(self._origins))
            raise RequestDeniedError(f"the origin {ident.origin} is not allowed; images.origins has {allowed}")
        if name.registry not in self._registries:
            allowed = list_names(sorted(self._registries))
            raise RequestDeniedError(
                f"pushes to {quote_value(name.registry)} are not allowed; follow.registries has {allowed}"
            )
        tag = Release(ident.version, ident.release).tag
        running = ImageReference.parse(request.running)
        if request.running and (running.name != name.name or not TAG.fullmatch(running.tag)):
            raise RequestDeniedError(f"{quote_value(request.running)} is not another tag of {name.name}")
        if name.tag != tag or not (request.running or _has_default_name(name, ident)):
            ending = f"{default_repository(ident.package)}:{tag}"
            raise RequestDeniedError(
                f"{quote_value(request.image)} is not a valid image name for {ident}; it must end in {ending}"
            )

    def build_and_push(self, request: ImageRequest) -> bool:
        """Build and push an image. Return False if the registry already has it. Raises one of BUILD_ERRORS.

        Credentials and CA certificates are read again for every build, because mounted Secrets can change.
        """
        ident, name = Ident.parse(request.package), parse_push_destination(request.image)
        setting = "follow.caConfigMap"
        http = _load_setting(setting, lambda: HttpClient(self._settings.ca, setting))
        repository = self._connect_repository(name, http)
        if repository.has_image(name.tag):
            return False
        builder = self._connect_builder(http)
        _check_channel(builder, ident, request.channel)
        running = self._running_image(repository, request)
        if not _has_default_name(name, ident) and not (running and _runs_package(running, ident)):
            raise RegistryError(
                f"the name {name.name} does not end in {default_repository(ident.package)}, and the registry does not "
                f"show that {request.running} is an image of this package; push that image with `habitat-webhook image`"
            )
        size = self._settings.cache_size << 30
        evict_oldest_packages(self._cache, size // _DOWNLOADS_DIVISOR)
        with temporary_layer_directory(self._cache) as folder:
            pins, limit = PinnedKeys(), SizeLimit(size // _LAYERS_DIVISOR, _SIZE_ADVICE)
            depot = Depot(builder, self._cache, pins, SizeLimit(size // _DOWNLOADS_DIVISOR, _SIZE_ADVICE))
            sources = Sources(self._settings.target, pins, depot=depot, override_advice=_OVERRIDE_ADVICE)
            choice = self._required_supervisor(repository, running, request, folder, limit)
            check, channel = partial(self._check_supervisor, request), self._settings.base_pkgs_channel
            options = BuildOptions(folder, limit, choice, on_selected=check, base_channel=channel)
            push_to(repository, build_image(ident, sources, options), name.tag, PushOptions(keep_existing=True))
        return True

    def _running_image(self, repository: Repository, request: ImageRequest) -> RemoteImage | None:
        """Return the workload's current image, or None if the registry does not have it."""
        tag = read_tag(repository, ImageReference.parse(request.running).tag) if request.running else None
        entry = tag.entry(ARCHITECTURES[self._settings.target]) if tag else None
        return read_image(repository, entry) if entry else None

    def _required_supervisor(
        self, repository: Repository, running: RemoteImage | None, request: ImageRequest, folder: Path, limit: SizeLimit
    ) -> SupervisorChoice | None:
        """Return the workload's current Supervisor, or else the configured one. None lets the package decide."""
        if running and (supervisor := detect_supervisor(repository, running, folder, limit.max_bytes)):
            return SupervisorChoice(supervisor, f"the workload runs it in {request.running}")
        if self._settings.supervisor in SUPERVISORS:
            return SupervisorChoice(SUPERVISORS[self._settings.supervisor], "it is set in images.supervisor")
        if running:
            raise PackageError(
                f"{request.running} does not show which Supervisor it has, and the new image must have the same; set "
                "images.supervisor to 2 or 1.6"
            )
        return None

    def _check_supervisor(self, request: ImageRequest, selection: SupervisorSelection) -> None:
        """Log the selected Supervisor. Raises PackageError if it cannot start the package."""
        if fatal := next((concern for concern in selection.concerns if concern.effect is Effect.FAILS), None):
            push = command("habitat-webhook image --supervisor {}", str(fatal.written_for))
            raise PackageError(
                f"{request.package} does not work with {selection.summary}. {fatal}. Change the package, or push the "
                f"image with `{push}`"
            )
        self._log("info", "Supervisor chosen", image=request.image, supervisor=selection.summary)
        for warning in selection.warnings:
            self._log("warning", "package may not run as intended", image=request.image, place=warning)

    def _connect_builder(self, http: HttpClient) -> BuilderClient:
        file, setting = self._settings.token_file, "follow.builderTokenSecret"
        token = _load_setting(setting, lambda: Path(file).read_text().strip()) if file else ""
        return _load_setting(
            setting,
            lambda: BuilderClient(self._settings.builder, token, self._settings.target, http=http, setting=setting),
        )

    def _connect_repository(self, name: ImageReference, http: HttpClient) -> Repository:
        file, setting = self._settings.registry_config, "images.pushSecret"
        allowed: AllowedRegistries = _load_setting(setting, lambda: load_allowed_registries(self._registry_names, file))
        endpoint = allowed.find(name.registry, name.repository)
        if endpoint is None:
            raise RegistryError(f"pushes to {name.registry} are not allowed")
        session = allowed.session(endpoint, http, setting)
        stop = threading.Event()
        return Repository(session, name.registry, endpoint.url, name.repository, stop, login_advice=f"check {setting}")


def _has_default_name(name: ImageReference, ident: Ident) -> bool:
    return name.package == default_repository(ident.package)


def _runs_package(image: RemoteImage, ident: Ident) -> bool:
    """Return whether the command of an image starts any release of a package."""
    match sequence(mapping(image.config, "config"), "Cmd"):
        case ["run" | "start", str(started), *_]:
            return started.split("/")[:2] == [ident.origin, ident.name]
    return False


def _check_channel(builder: BuilderClient, ident: Ident, channel: str) -> None:
    """Raise BuilderError unless the release is the channel's latest, either overall or of its version."""
    requested, results = Release(ident.version, ident.release), []
    for package in (ident.package, Package(ident.origin, ident.name, ident.version)):
        results.append(builder.query([(package, channel)])[package, channel])
        if results[-1] == requested:
            return
    if isinstance(results[0], BuilderError):
        raise results[0]
    raise BuilderError(f"the channel {channel} does not have {ident}; its latest release is {results[0].tag}")


def _load_setting[T](setting: str, read: Callable[[], T]) -> T:
    """Call a function that reads the file of a setting. Raises RegistryError if the file is unusable."""
    try:
        return read()
    except (OSError, ValueError) as error:  # The message of a ValueError can contain part of a Secret.
        cause = error.strerror if isinstance(error, OSError) else "its content is not valid"
        raise RegistryError(f"{setting} cannot be used: {cause}") from None
