"""Collect the metadata files, file names, and templates of a package while it is unpacked."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from webhook.packages.images.habitat.errors import PackageError
from webhook.packages.images.habitat.ident import Ident

METADATA_FILES = frozenset(
    {
        "TDEPS",
        "EXPOSES",
        "EXPORTS",
        "BINDS",
        "BINDS_OPTIONAL",
        "PATH",
        "SHUTDOWN_SIGNAL",
        "SHUTDOWN_TIMEOUT",
        "SVC_USER",
        "SVC_GROUP",
        "TARGET",
        "PACKAGE_TYPE",
    }
)
"""The metadata files that are read. Only TARGET is required."""

_DEFAULT_USER = "hab"
_SERVICE_FILES = ("default.toml", "run")
_TEMPLATE_FOLDERS = ("config/", "config_install/", "hooks/")
_MAX_TEXT_BYTES = 1 << 20
_MAX_TEMPLATE_BYTES = 8 << 20
"""The maximum total size of the templates that are kept in memory."""


@dataclass(slots=True)
class PackageContents:
    """What is known about a package after its archive has been read."""

    ident: Ident
    metadata: dict[str, str] = field(default_factory=dict)
    """The text of each file in METADATA_FILES that the package has."""

    files: dict[str, list[str]] = field(default_factory=dict)
    """The file names in each folder of the package."""

    keeps_templates: bool = False
    """Whether to collect `texts`. Only the package of the service needs them."""

    texts: dict[str, str] = field(default_factory=dict)
    """The text of default.toml, the templates, and the hooks, by path."""

    oversized_templates: list[str] = field(default_factory=list)
    """The paths that are missing from `texts` because the files are too large."""

    _template_bytes: int = 0

    def wants_text(self, path: str, size: int) -> bool:
        """Return whether the content of a file must be passed to `add_text`."""
        if path in METADATA_FILES:
            return size <= _MAX_TEXT_BYTES
        if not self.keeps_templates or not (path in _SERVICE_FILES or path.startswith(_TEMPLATE_FOLDERS)):
            return False
        if size > _MAX_TEXT_BYTES or self._template_bytes + size > _MAX_TEMPLATE_BYTES:
            self.oversized_templates.append(path)
            return False
        self._template_bytes += size
        return True

    def add_text(self, path: str, content: bytes) -> None:
        (self.metadata if path in METADATA_FILES else self.texts)[path] = content.decode("utf-8", "replace")

    def entries(self, name: str) -> dict[str, str]:
        """Parse the KEY=VALUE lines of a metadata file such as EXPORTS."""
        pairs = (line.partition("=") for line in self.metadata.get(name, "").splitlines())
        return {key.strip(): value.strip() for key, equals, value in pairs if equals}

    @property
    def templates(self) -> Mapping[str, str]:
        """The text of each file that the Supervisor renders, by its path."""
        return {path: text for path, text in sorted(self.texts.items()) if path.startswith(_TEMPLATE_FOLDERS)}

    def add_file(self, path: str) -> None:
        """Record a file, given its path relative to the package folder."""
        folder, _, name = path.rpartition("/")
        self.files.setdefault(folder, []).append(name)

    @property
    def dependencies(self) -> Sequence[Ident]:
        """The direct and transitive dependencies. Raises PackageError."""
        return [Ident.parse(line.strip()) for line in self.metadata.get("TDEPS", "").splitlines() if line.strip()]

    @property
    def ports(self) -> Sequence[str]:
        return self.metadata.get("EXPOSES", "").split()

    @property
    def user(self) -> str:
        return self.metadata.get("SVC_USER", "").strip() or _DEFAULT_USER

    @property
    def group(self) -> str:
        return self.metadata.get("SVC_GROUP", "").strip() or _DEFAULT_USER

    @property
    def programs(self) -> Mapping[str, str]:
        """The absolute path of each program, by name. The first folder in PATH takes precedence."""
        programs: dict[str, str] = {}
        prefix = f"/{self.ident.folder}/"
        for folder in self.metadata.get("PATH", "").strip().split(":"):
            relative = f"{folder}/".removeprefix(prefix).rstrip("/")
            if folder.startswith(prefix):  # Old packages also list the folders of their dependencies.
                for name in self.files.get(relative, ()):
                    programs.setdefault(name, f"{prefix}{relative}/{name}")
        return dict(sorted(programs.items()))

    def program(self, name: str) -> str:
        """Return the absolute path of a program. Raises PackageError."""
        try:
            return self.programs[name]
        except KeyError:
            raise PackageError(f"{self.ident} has no program {name}; use another release of it") from None

    @property
    def is_service(self) -> bool:
        return self._has_hook("run")

    @property
    def is_native(self) -> bool:
        """Whether the package was built with the tools and libraries of a host, instead of other packages."""
        return self.metadata.get("PACKAGE_TYPE", "").strip() == "native"

    def check_supported(self, target: str) -> None:
        """Raise PackageError if the package cannot be installed in an image for this platform."""
        platform = self.metadata.get("TARGET", "").strip() or "an unknown platform"
        if platform != target:
            raise PackageError(f"{self.ident} is for {platform}, but the image is for {target}; see --target")
        if self._has_hook("install") and self.user == "root":
            raise PackageError(
                f"{self.ident} has an install hook that must run as root, which needs a container while the image is "
                "built; use `hab pkg export container` for it"
            )

    def _has_hook(self, hook: str) -> bool:
        return hook in self.files.get("hooks", ()) or (hook == "run" and hook in self.files.get("", ()))
