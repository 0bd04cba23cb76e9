"""Find the package cache and the public keys of a local `hab` installation.

`hab` uses /hab when it runs as root, and ~/.hab otherwise (habitat-sh/habitat, components/core/src/fs.rs). Both are
searched, because users often build with sudo. The Studio mounts the same cache, or ARTIFACT_PATH
(components/hab/src/command/studio).
"""

import os
from contextlib import suppress
from pathlib import Path

from webhook.packages.images.habitat.hab_settings import hab_roots
from webhook.packages.images.habitat.local_folder import LocalFolder


def hab_cache() -> LocalFolder:
    """Return the packages and public keys in the caches of `hab`."""
    overrides = [Path(path) for name in ("HAB_CACHE_KEY_PATH", "ARTIFACT_PATH") if (path := os.environ.get(name))]
    caches = [root / "cache" for root in hab_roots()]
    files: list[Path] = []
    for folder in (*overrides, *(cache / part for cache in caches for part in ("keys", "artifacts"))):
        with suppress(OSError):
            files += sorted(folder.iterdir())
    return LocalFolder(", ".join(map(str, (*overrides, *caches))), files, is_cache=True)
