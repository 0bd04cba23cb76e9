"""Demonstrate the webhook with the three examples that `habitat-webhook playground` prints first."""

import shutil
from collections.abc import Iterator
from dataclasses import dataclass

import click

from webhook.common.manifests.documents import parse
from webhook.common.names.keys import PREFIX
from webhook.common.text import truncate
from webhook.diagnosis.explain.parts import Lines, injected_parts
from webhook.diagnosis.formatting import wrap_text
from webhook.diagnosis.web.playground.page import EXAMPLES, MISTAKE
from webhook.diagnosis.web.playground.preview import Preview, PreviewRequest, preview
from webhook.diagnosis.web.playground.review import SendReview
from webhook.inject.workloads import iter_objects


def print_scene(scene: Scene) -> None:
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


def build_scenes(send: SendReview) -> Iterator[Scene]:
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
