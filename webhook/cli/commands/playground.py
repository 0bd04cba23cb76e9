"""`habitat-webhook playground`: try the webhook on a web page, without a cluster."""

import contextlib
import shutil
import threading
from collections.abc import Iterator
from dataclasses import dataclass

import click

from webhook.cli.group import Command
from webhook.cli.options.web_page import announce, page_options, serve_page
from webhook.common.manifests.documents import parse
from webhook.common.names.keys import PREFIX
from webhook.common.runtime.platform import wait_interruptibly
from webhook.common.text import PROGRAM, truncate
from webhook.diagnosis.explain.parts import Lines, injected_parts
from webhook.diagnosis.formatting import wrap_text
from webhook.diagnosis.web.playground.page import EXAMPLES, MISTAKE, create_playground_app
from webhook.diagnosis.web.playground.preview import Preview, PreviewRequest, preview
from webhook.diagnosis.web.playground.review import SendReview
from webhook.diagnosis.web.playground.server import cpu_watchdog, serve_webhook
from webhook.inject.workloads import iter_objects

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
        for scene in _build_scenes(webhook.send):
            _print_scene(scene)
        if not once:
            with (
                serve_page(create_playground_app(webhook.send, budget), port, _PORT) as address,
                contextlib.suppress(KeyboardInterrupt),
            ):
                announce("Try it yourself", address, no_open=no_open)
                wait_interruptibly(threading.Event().wait)
            click.echo()


def _print_scene(scene: Scene) -> None:
    """Print a scene as a short diff."""
    width = shutil.get_terminal_size().columns
    click.secho(scene.title, bold=True)
    for line in scene.before:
        click.echo(f"    {line}")
    for part, items in scene.after.items():
        line = f"  + {part:14} {'  '.join(items)}"
        if items:
            click.secho(truncate(line, width), fg="green")
    for line in wrap_text(scene.refusal, width - 4, ""):
        click.secho(f"  ! {line}", fg="red")
    click.echo()


class SceneError(click.ClickException):
    """The webhook did not do what a scene should show."""


@dataclass(frozen=True, slots=True)
class Scene:
    """One example. `before` holds the annotations, `after` what is added by part, and `refusal` what kubectl prints."""

    title: str
    before: list[str]
    after: Lines
    refusal: str = ""


def _build_scenes(send: SendReview) -> Iterator[Scene]:
    """Yield the scenes. Raises SceneError."""
    plain = _injection_scene("A plain Deployment", "standalone", send)
    yield plain
    leader = _injection_scene("A group with a leader", "leader", send)
    differences = {
        part: [line for line in lines if line not in plain.after[part]] for part, lines in leader.after.items()
    }
    yield Scene(f"{leader.title}: what differs", leader.before, differences)
    text = MISTAKE.read_text("utf-8")
    refused = preview(PreviewRequest(text), send)
    if not any(mark.level == "error" for mark in refused.marks):
        raise SceneError(f"the webhook accepted {MISTAKE.name}, which has a mistake")
    yield Scene("A mistake", _annotation_lines(text), {}, refused.said[-1])


def _injection_scene(title: str, name: str, send: SendReview) -> Scene:
    text = (EXAMPLES / f"{name}.yaml").read_text("utf-8")
    result: Preview = preview(PreviewRequest(text), send)
    if not result.pieces or result.text is None:
        raise SceneError(f"the webhook did not inject {name}.yaml: {' '.join(result.said)}")
    objects = (item for document in parse(result.text, name, []) for item in iter_objects(document.value))
    [pod] = [item.template for item in objects if item.template]
    return Scene(title, _annotation_lines(text), injected_parts(pod, pod["spec"]["containers"][0]["name"]))


def _annotation_lines(text: str) -> list[str]:
    return [line.strip() for line in text.splitlines() if line.strip().startswith(PREFIX)]
