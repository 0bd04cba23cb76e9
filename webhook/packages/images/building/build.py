"""Build an image that contains a service package, its dependencies, and the Supervisor."""

import os
import threading
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from typing import Any

from webhook.packages.images.building.layers import MAX_PACKAGE_LAYERS, group_into_layers, write_package_layer
from webhook.packages.images.building.system import write_system_layer
from webhook.packages.images.habitat.contents import PackageContents
from webhook.packages.images.habitat.errors import PackageError
from webhook.packages.images.habitat.hart import Hart
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.release import Release, TagError
from webhook.packages.images.habitat.sources import Sources
from webhook.packages.images.habitat.supervisors import SupervisorChoice, SupervisorSelection, resolve_supervisor
from webhook.packages.images.habitat.unpack import SizeLimit
from webhook.packages.images.oci.image import Image, Layer
from webhook.packages.images.parallel import map_in_parallel
from webhook.packages.images.progress import Advance, Progress, no_progress

SUPERVISOR_LABEL = "sh.habitat.supervisor"
"""The image label that holds the version of the Supervisor: 2 or 1.6."""

_MAX_PARALLEL_LAYERS = 3
"""Each layer takes about 15 MB of memory while it is written. Compression uses the remaining CPUs."""

_GATEWAY_PORT = "9631"
ARCHITECTURES = {"x86_64-linux": "amd64", "aarch64-linux": "arm64"}


@dataclass(frozen=True, slots=True)
class BuildOptions:
    """The settings and callbacks of one build."""

    folder: Path
    """An empty folder for the layer files. It must exist for as long as the image is used."""

    limit: SizeLimit
    supervisor: SupervisorChoice | None = None
    """The requested Supervisor, or None to choose the one that suits the package."""

    progress: Progress = no_progress
    on_selected: Callable[[SupervisorSelection], None] = lambda _: None
    """Called as soon as the Supervisor is known. It can raise an exception to abort the build."""

    previous_supervisor: SupervisorChoice | None = None
    """The Supervisor of the image that this one replaces. It is kept unless the package needs the other one."""

    base_channel: str = ""
    """The channel of the Supervisor's packages, or "" for the default channels."""


def build_image(ident: Ident, sources: Sources, options: BuildOptions) -> Image:
    """Build an image that runs a service. Raises PackageError, BuilderError, and OSError."""
    writer = _LayerWriter(ident, sources.target, options)
    # The service is unpacked first, because its templates determine the Supervisor.
    [service_layer] = writer.write_layers([(ident,)], sources.get([ident]))
    service = writer.contents[ident]
    if not service.is_service:
        raise PackageError(f"{ident} has no service to run; use a package with a run hook")
    # Dependencies may be native. Supervisor 2 has the static core/hab-cc-wrapper among its own, through core/gcc-base
    # (habitat-sh/habitat, support/sbom/habitat-core-deps.cyclonedx.json).
    if service.is_native:
        raise PackageError(
            f"{ident} is a native package. It needs libraries of the system on which it was built, which an "
            "image of packages does not have; use a package that is not native"
        )

    selection = resolve_supervisor(
        service, options.supervisor, options.previous_supervisor, sources, options.base_channel
    )
    options.on_selected(selection)
    base_packages = sorted(selection.packages - {ident})
    base_layers = writer.write_layers([(package,) for package in base_packages], sources.get(base_packages))

    dependencies = {dependency for contents in writer.contents.values() for dependency in contents.dependencies}
    harts = sources.get(dependencies - writer.contents.keys())
    sizes = {package: hart.file.stat().st_size for package, hart in harts.items()}
    groups = group_into_layers(sizes, MAX_PACKAGE_LAYERS - len(base_packages) - 1)
    dependency_layers = writer.write_layers(groups, harts, keep_contents=False)

    system_layer = write_system_layer(
        service,
        busybox=writer.contents[selection.busybox],
        hab=writer.contents[selection.hab],
        certificates=writer.contents[selection.certificates],
        file=options.folder / "system.tar.gz",
    )
    layers = [*base_layers, *dependency_layers, system_layer, service_layer]
    return Image(layers, _image_config(service, sources.target, selection, layers))


def release_tag(ident: Ident) -> str:
    """Return the tag that `hab pkg export container` gives to the image of a release. Raises PackageError."""
    try:
        return Release(ident.version, ident.release).validated().tag
    except TagError as error:
        raise PackageError(f"{ident} {error}") from None


class _LayerWriter:
    """Writes package layers in parallel, and collects the metadata of the packages in `contents`."""

    def __init__(self, service: Ident, target: str, options: BuildOptions) -> None:
        self.contents: dict[Ident, PackageContents] = {}
        self._service = service
        self._target = target
        self._options = options

    def write_layers(
        self, groups: Sequence[tuple[Ident, ...]], harts: Mapping[Ident, Hart], *, keep_contents: bool = True
    ) -> Sequence[Layer]:
        """Write one layer for each group of packages, and return the layers in the order of the groups."""
        sizes = {ident: hart.file.stat().st_size for ident, hart in harts.items()}
        # A large layer that starts last would leave the other processors idle.
        largest_first = sorted(groups, key=lambda group: -sum(sizes[ident] for ident in group))
        layer_harts = [{ident: harts[ident] for ident in group} for group in largest_first]
        stopped = threading.Event()
        with self._options.progress("Unpacking", sum(sizes.values())) as report_progress:

            def advance(count: float) -> None:
                if stopped.is_set():
                    raise PackageError("another package has failed")
                report_progress(count)

            write_layer = partial(self._write_layer, advance=advance, keep_contents=keep_contents)
            threads = min(os.process_cpu_count() or 1, _MAX_PARALLEL_LAYERS)
            layers = map_in_parallel(write_layer, layer_harts, threads, stopped.set)
        by_group = dict(zip(largest_first, layers, strict=True))
        return [by_group[group] for group in groups]

    def _write_layer(self, harts: Mapping[Ident, Hart], advance: Advance, *, keep_contents: bool) -> Layer:
        file = self._options.folder / f"{next(iter(harts))}.tar.gz".replace("/", ":")
        layer, packages = write_package_layer(
            harts, file, self._options.limit, is_service=self._service in harts, advance=advance
        )
        for contents in packages:
            contents.check_supported(self._target)
            if keep_contents:
                self.contents[contents.ident] = contents
        return layer


def _image_config(
    service: PackageContents, target: str, selection: SupervisorSelection, layers: Sequence[Layer]
) -> dict[str, Any]:
    """Return the image configuration. It depends only on the packages, so that builds are reproducible."""
    ports = sorted({_GATEWAY_PORT, *filter(str.isdecimal, service.ports)}, key=int)
    created = _created_field(service.ident)
    steps = (" ".join(layer.packages) or "accounts, /bin, and /init.sh" for layer in layers)
    return {
        "architecture": ARCHITECTURES[target],
        "os": "linux",
        **created,
        "config": {
            "Entrypoint": ["/init.sh"],
            "Cmd": ["run", str(service.ident.package)],
            "Env": ["PATH=/bin"],
            "ExposedPorts": {f"{port}/tcp": {} for port in ports},
            "Labels": {SUPERVISOR_LABEL: selection.choice.supervisor.version},
        },
        # The specification makes the history optional, but some registries require one entry for each layer.
        "history": [{**created, "created_by": f"habitat-webhook image: {step}"} for step in steps],
    }


def _created_field(ident: Ident) -> dict[str, str]:
    """Return the `created` field. It holds the release time, because the build time would change the digest."""
    try:
        time = datetime.strptime(ident.release, "%Y%m%d%H%M%S").replace(tzinfo=UTC)
    except ValueError:
        return {}
    return {"created": time.isoformat().replace("+00:00", "Z")}
