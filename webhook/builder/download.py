"""Download files from Builder, and try again when that fails for a while."""

from __future__ import annotations

import random
import threading
from collections.abc import Callable
from contextlib import AbstractContextManager, nullcontext
from http import HTTPStatus
from http.client import HTTPException
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import HTTPSHandler, Request, build_opener

from webhook import __version__
from webhook.builder.client import Builder, BuilderError
from webhook.builder.web import SECONDS, Answer, NoAnswerError, NoRedirect

PAUSES = (0.5, 1.0, 2.0, 4.0, 8.0, 16.0)
"""Seconds between attempts. Several downloads at a time can exceed what Builder allows an address."""

_PART = 256 * 1024

Advance = Callable[[float], None]
"""Is called with the amount of work done since the last call. It is negative if something has to be done again."""

Progress = Callable[[str, float], AbstractContextManager[Advance]]
"""Shows how much of some work is done."""


def unseen(_label: str, _total: float) -> AbstractContextManager[Advance]:
    """Show no progress."""
    return nullcontext(lambda _: None)


class Downloads:
    """Downloads files. `stop` ends those that are under way."""

    def __init__(self, builder: Builder) -> None:
        # Unlike other answers, a file may take any time as long as some of it arrives.
        self._opener = build_opener(NoRedirect, HTTPSHandler(context=builder.web.context))
        self._builder = builder
        self.stop = threading.Event()

    def save(self, file: Path, *path: str, advance: Advance = lambda _: None) -> bool:
        """Download a file below /depot. Return False if Builder has none. Raises BuilderError, and OSError.

        advance: the whole file counts as 1.
        """
        part = file.with_name(f"{file.name}.{random.getrandbits(64):x}.part")
        try:
            for pause in PAUSES:
                try:
                    return self._attempt(file, part, path, advance)
                except BuilderError as error:
                    if not error.transient:
                        raise
                    self.stop.wait(error.delay(pause))
            return self._attempt(file, part, path, advance)
        finally:
            part.unlink(missing_ok=True)

    def _attempt(self, file: Path, part: Path, path: tuple[str, ...], advance: Advance) -> bool:
        if self.stop.is_set():
            raise BuilderError("the download was stopped")
        url, headers = self._builder.location(*path)
        arrived = 0.0

        def count(share: float) -> None:
            nonlocal arrived
            arrived += share
            advance(share)

        try:
            answer = self._receive(url, headers, part, count)
        except NoAnswerError as error:
            advance(-arrived)
            raise self._builder.unreachable(error) from None
        if answer.status == HTTPStatus.NOT_FOUND:
            return False
        if answer.status != HTTPStatus.OK:
            raise self._builder.refusal(answer)
        part.replace(file)
        return True

    def _receive(self, url: str, headers: dict[str, str], part: Path, advance: Advance) -> Answer:
        """Write what arrives into the file. Raises NoAnswerError, and OSError if it cannot be written."""
        request = Request(url, headers={**headers, "User-Agent": f"habitat-webhook/{__version__}", "Accept": "*/*"})  # noqa: S310
        with part.open("wb") as file:
            try:
                response = self._opener.open(request, timeout=SECONDS)
            except HTTPError as error:
                with error:
                    return Answer(error.code, error.headers, b"")
            except (OSError, HTTPException) as error:
                raise self._builder.web.no_answer(error) from None
            with response:
                expected = int(response.headers.get("Content-Length") or 0)
                while not self.stop.is_set():
                    try:
                        block = response.read(_PART)
                    except (OSError, HTTPException) as error:
                        raise self._builder.web.no_answer(error) from None
                    if not block:
                        break
                    file.write(block)
                    advance(len(block) / expected if expected else 0.0)
            if expected and file.tell() != expected:
                raise NoAnswerError("ended the connection before the end of a file")
            return Answer(response.status, response.headers, b"")
