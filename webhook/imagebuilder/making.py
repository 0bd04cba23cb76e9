"""Decide whether an image may be made, and make it.

Anyone who reaches the image builder can ask for images. So it makes only what promotions ask for anyway: images of
releases in a channel, of some origins, for some registries. It never replaces an image.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextlib import nullcontext
from pathlib import Path
from typing import TypeVar

from webhook.annotations.kinds import CHANNEL
from webhook.annotations.problems import listed, shown
from webhook.builder.authorization import RegistryError
from webhook.builder.client import Builder, BuilderError
from webhook.builder.download import Progress
from webhook.builder.image import Image as Reference
from webhook.builder.registry import Allowed, registries
from webhook.builder.release import Package, Release
from webhook.builder.web import Web
from webhook.imagebuilder.settings import ImageBuilderSettings
from webhook.images.build import SUPERVISORS, build
from webhook.images.cache import shrink, workplace
from webhook.images.depot import Depot
from webhook.images.keys import Pins
from webhook.images.packages import Ident, PackageError
from webhook.images.push import push_to, read_name
from webhook.images.repository import Repository
from webhook.images.request import ImageRequest

T = TypeVar("T")

FAILURES = (PackageError, BuilderError, RegistryError, OSError)
"""What `Maker.make` raises. The text says why there is no image."""

_DOWNLOADS_SHARE, _LAYERS_SHARE = 4, 2
"""The parts of the cache that old downloads and the layers of one image may take, as divisors. The rest is for new
downloads, which are smaller than layers. A pod that exceeds its limit is evicted."""

_CHECKED = 16 << 20
"""After so many bytes of packages, the size of the layers is checked."""


class RefusedError(Exception):
    """An image is not made, however often it is asked for. The text says why."""


class Maker:
    """Makes one image at a time.

    cache: for downloads, and for layers while an image is made.
    """

    def __init__(self, settings: ImageBuilderSettings, cache: Path) -> None:
        self._settings = settings
        self._cache = cache
        self._origins = settings.allowed_origins()
        self._names = settings.registry_names()
        self._registries = registries(self._names).urls

    def check(self, request: ImageRequest) -> None:
        """Raise RefusedError if the settings do not allow an image, or its name is wrong."""
        try:
            CHANNEL.parse(request.channel)
            ident, name = Ident.parse(request.package), read_name(request.image)
        except (ValueError, PackageError, RegistryError) as error:
            raise RefusedError(str(error)) from None
        if ident.origin not in self._origins:
            allowed = listed(sorted(self._origins))
            raise RefusedError(f"images of the origin {ident.origin} are not made; images.origins has {allowed}")
        if name.registry not in self._registries:
            allowed = listed(sorted(self._registries))
            raise RefusedError(f"nothing is pushed to {shown(name.registry)}; follow.registries has {allowed}")
        package, tag = f"{ident.origin}/{ident.name}".lower(), Release(ident.version, ident.release).tag
        if name.package != Package(*package.split("/")) or name.tag != tag:
            raise RefusedError(f"{shown(request.image)} is not a name for {ident}; it has to end in {package}:{tag}")

    def make(self, request: ImageRequest) -> bool:
        """Make an image and push it. Return False if the registry has it already. Raises FAILURES.

        The files of the settings are read each time, because Secrets change.
        """
        ident, name = Ident.parse(request.package), read_name(request.image)
        setting = "follow.caConfigMap"
        web = _usable(setting, lambda: Web(self._settings.ca, setting))
        repository = self._repository(name, web)
        if repository.has_image(name.tag):
            return False
        builder = self._builder(web)
        _check_channel(builder, ident, request.channel)
        size = self._settings.cache_size << 30
        shrink(self._cache, size // _DOWNLOADS_SHARE)
        with workplace(self._cache) as folder:
            depot, supervisor = Depot(builder, self._cache, Pins()), SUPERVISORS[self._settings.supervisor]
            progress = _limited(folder, size // _LAYERS_SHARE)
            push_to(
                repository, build(ident, supervisor, depot, self._settings.target, folder, progress).image, name.tag
            )
        return True

    def _builder(self, web: Web) -> Builder:
        file, setting = self._settings.token_file, "follow.builderTokenSecret"
        token = _usable(setting, lambda: Path(file).read_text().strip()) if file else ""
        return _usable(
            setting, lambda: Builder(self._settings.builder, token, self._settings.target, web=web, setting=setting)
        )

    def _repository(self, name: Reference, web: Web) -> Repository:
        file, setting = self._settings.registry_config, "images.pushSecret"
        allowed: Allowed = _usable(setting, lambda: registries(self._names, file))
        registry = allowed.find(name.registry, name.repository)
        if registry is None:
            raise RegistryError(f"nothing is pushed to {name.registry}")
        authorized = allowed.authorized(registry, web, setting)
        stop = threading.Event()
        return Repository(authorized, name.registry, registry.url, name.repository, stop, login=f"check {setting}")


def _limited(folder: Path, most: int) -> Progress:
    """Return what stops an image whose layers take more than so many bytes. It raises PackageError."""
    unchecked = 0.0

    def advance(count: float) -> None:
        nonlocal unchecked
        unchecked += count
        if unchecked >= _CHECKED:
            unchecked = 0.0
            if sum(file.stat().st_size for file in folder.iterdir()) > most:
                raise PackageError("the image is too large for the cache; set images.cacheSize to more")

    return lambda _label, _total: nullcontext(advance)


def _check_channel(builder: Builder, ident: Ident, channel: str) -> None:
    """Raise BuilderError unless a channel has the release, as the latest of the package or of one version."""
    wanted, answers = Release(ident.version, ident.release), []
    for package in (ident.package, Package(ident.origin, ident.name, ident.version)):
        answers.append(builder.ask([(package, channel)])[package, channel])
        if answers[-1] == wanted:
            return
    if isinstance(answers[0], BuilderError):
        raise answers[0]
    raise BuilderError(f"the channel {channel} does not have {ident}; its latest release is {answers[0].tag}")


def _usable(setting: str, read: Callable[[], T]) -> T:
    """Return what is read from the file of a setting. Raises RegistryError."""
    try:
        return read()
    except (OSError, ValueError) as error:  # the text of a ValueError may contain a part of a Secret
        why = error.strerror if isinstance(error, OSError) else "its content is not valid"
        raise RegistryError(f"{setting} cannot be used: {why}") from None
