"""Remember which repository has each layer, so that a push to another repository can mount it without an upload.

Registries have no API for this lookup. Docker and Podman keep a similar cache.
"""

import json
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from tempfile import NamedTemporaryFile
from urllib.parse import quote

from webhook.packages.images.cache import user_cache

_MAX_ENTRIES = 5000
"""The maximum number of layers that are remembered for each registry. An entry takes about 100 bytes."""


class MountCache:
    """The known layers of one registry. Read and write errors are ignored, because the cache only saves time."""

    def __init__(self, registry: str) -> None:
        self._file = user_cache() / "registries" / f"{quote(registry, safe='')}.json"

    def read(self) -> dict[str, str]:
        """Return the repository that has each layer, by digest."""
        with suppress(OSError, ValueError):
            content = json.loads(self._file.read_bytes())
            if isinstance(content, dict):
                return {digest: name for digest, name in content.items() if isinstance(name, str)}
        return {}

    def add(self, digests: Iterable[str], repository: str) -> None:
        repositories = self.read()
        for layer in digests:
            repositories.pop(layer, None)
            repositories[layer] = repository  # The newest entry goes last.
        kept = dict(list(repositories.items())[-_MAX_ENTRIES:])
        with suppress(OSError):
            self._file.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            with NamedTemporaryFile("w", dir=self._file.parent, delete=False) as file:
                json.dump(kept, file)
            Path(file.name).replace(self._file)
