"""Keep the HTTP clients for Builder and registries current with the files that configure them."""

import time
from collections.abc import Callable
from pathlib import Path

from webhook.common.runtime.log import Log
from webhook.common.runtime.settings import flag
from webhook.controller.settings import ControllerSettings
from webhook.packages.images.habitat.builder_client import BuilderClient
from webhook.packages.images.http import HttpClient
from webhook.packages.images.oci.registry import ImageChecker, load_allowed_registries

_REQUEST_SPACING_SECONDS = 0.5
"""The minimum time between two requests. Builder allows 2 requests a second."""


class ClientCache:
    """Holds the clients for Builder and registries, and recreates them every interval because Secrets change."""

    def __init__(self, settings: ControllerSettings, log: Log) -> None:
        self._settings = settings
        self._log = log
        self._expires_at = 0.0
        self._authorities: bytes | None = None
        self._http: HttpClient | None = None
        self._builder: BuilderClient
        self._registries: ImageChecker

    @property
    def builder(self) -> BuilderClient:
        self._refresh()
        return self._builder

    @property
    def registries(self) -> ImageChecker:
        self._refresh()
        return self._registries

    def _refresh(self) -> None:
        settings, now = self._settings, time.monotonic()
        if now < self._expires_at:
            return
        http, path = self._http_client(), settings.follow_token_file
        builder = self._try_read(
            "follow_token_file", lambda: self._builder_client(http, Path(path).read_text().strip() if path else "")
        )
        self._builder = builder or self._builder_client(http, "")
        names = settings.registries()
        allowed = self._try_read(
            "follow_registry_config", lambda: load_allowed_registries(names, settings.follow_registry_config)
        )
        self._registries = ImageChecker(allowed or load_allowed_registries(names), http)
        self._expires_at = now + settings.follow_interval

    def _http_client(self) -> HttpClient:
        """Return the HTTP client. It is reused until the CA file changes, because loading all CAs is slow."""
        file, chart_value = self._settings.follow_ca, "follow.caConfigMap"
        authorities = self._try_read("follow_ca", lambda: Path(file).read_bytes() if file else b"")
        if self._http is None or authorities != self._authorities:
            usable = self._try_read("follow_ca", lambda: HttpClient(file, chart_value)) if authorities else None
            self._http, self._authorities = usable or HttpClient("", chart_value), authorities
        return self._http

    def _builder_client(self, http: HttpClient, token: str) -> BuilderClient:
        url, target = self._settings.follow_builder, self._settings.follow_target
        return BuilderClient(
            url,
            token,
            target,
            http=http,
            retry=False,
            spacing=_REQUEST_SPACING_SECONDS,
            setting="follow.builderTokenSecret",
        )

    def _try_read[T](self, setting: str, read: Callable[[], T]) -> T | None:
        """Return the result of `read`, or log a warning and return None if the file of the setting is unusable.

        This is not fatal, because the file may appear or be corrected later.
        """
        try:
            return read()
        except (OSError, ValueError) as error:
            # Omit the text of a ValueError, which may contain a part of the file.
            reason = error.strerror if isinstance(error, OSError) else "its content is invalid"
            file = getattr(self._settings, setting)
            self._log("warning", f"the file of {flag(setting)} cannot be used", file=file, error=reason)
            return None
