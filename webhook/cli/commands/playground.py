"""`habitat-webhook playground`: try the webhook on a web page, without a cluster."""

import contextlib
import threading

import click

from webhook.cli.group import Command
from webhook.cli.options.web_page import announce, page_options, serve_page
from webhook.cli.output.scenes import build_scenes, print_scene
from webhook.common.runtime.platform import wait_interruptibly
from webhook.common.text import PROGRAM
from webhook.diagnosis.web.playground.page import create_playground_app
from webhook.diagnosis.web.playground.server import cpu_watchdog, serve_webhook

_PORT = 8632
_EPILOG = f"""\b
Examples:
  {PROGRAM} playground
  {PROGRAM} playground --once
"""


@click.command(cls=Command, epilog=_EPILOG)
@page_options(_PORT)
@click.option("--once", is_flag=True, help="Print three examples and exit, without the page.")
def playground(port: int | None, *, no_open: bool, once: bool) -> None:
    """Try the webhook on a web page, without a cluster.

    Edit a workload, and see its pods after the injection, the cause of each new line, and the messages of kubectl. The
    page is served on the loopback interface until you press Ctrl-C.
    """
    with serve_webhook() as webhook, cpu_watchdog() as budget:
        for scene in build_scenes(webhook.send):
            print_scene(scene)
        if not once:
            with (
                serve_page(create_playground_app(webhook.send, budget), port, _PORT) as address,
                contextlib.suppress(KeyboardInterrupt),
            ):
                announce("Try it yourself", address, no_open=no_open)
                wait_interruptibly(threading.Event().wait)
            click.echo()
