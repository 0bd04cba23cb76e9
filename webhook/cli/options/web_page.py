"""Options of the commands that serve a web page, and the code that starts the server and the browser."""

import contextlib
import os
import sys
import webbrowser
from collections.abc import Iterator
from wsgiref.types import WSGIApplication

import click

from webhook.cli.options.common import Decorator, combine_options
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.platform import has_desktop
from webhook.diagnosis.web.playground.server import LOOPBACK, listening, port_if_free


def page_options(preferred_port: int) -> Decorator:
    """Add --port and --no-open. Without --port, `preferred_port` is used if it is free."""
    help_text = f"Port to listen on, or 0 for any free port.  [default: {preferred_port} if it is free]"
    port = click.option("--port", type=click.IntRange(0, 65535), help=help_text)
    return combine_options(
        port, click.option("--no-open", is_flag=True, help="Print the address without opening a browser.")
    )


@contextlib.contextmanager
def serve_page(app: WSGIApplication, port: int | None, preferred_port: int) -> Iterator[str]:
    """Serve a page on the loopback interface, and yield its URL. Raises CommandError if the port is in use."""
    with contextlib.ExitStack() as stack:
        try:
            bound_port = stack.enter_context(listening(app, port_if_free(preferred_port) if port is None else port))
        except OSError as error:
            raise CommandError(f"port {port} cannot be used: {error.strerror}; --port 0 finds a free one") from error
        yield f"http://{LOOPBACK}:{bound_port}"


def announce(title: str, address: str, *, no_open: bool) -> None:
    """Print the page's URL, and open it in a browser if the command runs interactively on a local desktop."""
    click.echo(f"{title}: {click.style(address, bold=True)}  (press Ctrl-C to stop)")
    if not no_open and has_desktop() and sys.stdout.isatty() and "SSH_CONNECTION" not in os.environ:
        webbrowser.open(address)
