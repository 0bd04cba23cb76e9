"""`habitat-webhook policy reference`: print the reference of the policy file."""

from collections.abc import Iterable, Iterator
from enum import Enum
from typing import Any

import click

from webhook import REPOSITORY
from webhook.admission.policy.cases import SUITE
from webhook.admission.policy.grammar import DOCUMENT, MAX_RULES
from webhook.admission.policy.reader import MAX_BYTES
from webhook.admission.policy.shapes import ListOf, Object, Shape
from webhook.admission.policy.values import NAMES
from webhook.cli.group import Command
from webhook.cli.output.formats import format_option, markdown_cell, markdown_table
from webhook.common.manifests.json_stream import dump_json
from webhook.common.runtime.terminal import echo_data
from webhook.common.text import PROGRAM

_EPILOG = f"""\b
Examples:
  {PROGRAM} policy reference
  {PROGRAM} policy reference -o schema > policy.schema.json
"""


SCHEMA_URL = f"{REPOSITORY.replace('//github.com', '//raw.githubusercontent.com')}/main/deploy/policy.schema.json"


@click.command(cls=Command, epilog=_EPILOG)
@format_option("markdown", "schema", text="schema: a JSON Schema (draft 2020-12) for editors.")
def reference(output: str) -> None:
    """Print the reference of the policy file, or its JSON Schema."""
    echo_data(dump_json(schema()) if output == "schema" else markdown())


def markdown() -> str:
    """Return the tables of docs/reference/policy.md."""
    lines = [
        *_heading("Order of precedence", anchor="who-wins"),
        *_precedence(),
        *_heading("Keys of a policy file", anchor="every-key"),
        *_key_table(DOCUMENT),
        *_limits(),
        *_heading("Keys of a test file", anchor="every-key-of-a-test"),
        *_key_table(SUITE),
    ]
    return "\n".join(lines)


def _heading(title: str, *, anchor: str) -> list[str]:
    """Return a heading with an explicit anchor, which other pages link to."""
    return [f'<a id="{anchor}"></a>', "", f"## {title}", ""]


def _precedence() -> Iterator[str]:
    yield "The first source in this table that sets a value wins."
    yield ""
    levels, rows = list(Level), []
    for index, level in enumerate(levels):
        text = ", ".join(weaker.title for weaker in levels[index + 1 :] if (level, weaker) != REFUSED)
        refusal = f"; a {REFUSED[1].title} with another value is refused" if level is REFUSED[0] else ""
        rows.append((level.title, level.written_as, text + refusal))
    yield from markdown_table(("source", "written as", "overrides"), rows)


def _limits() -> Iterator[str]:
    yield f"A policy can have at most {MAX_RULES:,} rules and {MAX_BYTES:,} bytes, the size limit of a ConfigMap."
    yield ""
    links = ", ".join(f"[{name}](reference/annotations.md#{name})" for name in NAMES)
    yield f"A policy can control these options: {links}."
    yield "`allow` and `deny` can also name [follow](reference/annotations.md#follow)."
    yield ""


def _key_table(root: Object) -> Iterable[str]:
    return markdown_table(("key", "value", "meaning", "example"), _key_rows(root, "", set()))


def _key_rows(parent: Object, path: str, described: set[str]) -> Iterator[tuple[str, ...]]:
    """Yield a row for each key, followed by the rows of its nested keys.

    `described` collects the names of the objects in the table, so that an object with several uses appears only once.
    """
    described.add(parent.name)
    for name, key in parent.keys.items():
        required = " (required)" if key.required else ""
        example = f"`{key.example}`" if key.example else ""
        doc = markdown_cell(key.doc).replace("*", "\\*")
        yield f"`{path}{name}`{required}", markdown_cell(key.shape.title), doc, example
        if (nested := _nested_object(key.shape)) and nested.name not in described:
            yield from _key_rows(nested, f"{path}{name}{'[]' if isinstance(key.shape, ListOf) else ''}.", described)


def _nested_object(shape: Shape) -> Object | None:
    if isinstance(shape, ListOf):
        return _nested_object(shape.item)
    return shape if isinstance(shape, Object) else None


def schema() -> dict[str, Any]:
    """Return a JSON Schema, draft 2020-12."""
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "$id": SCHEMA_URL,
        "title": "Cluster-wide policy of habitat-webhook",
        **DOCUMENT.schema,
    }


class Level(Enum):
    """The sources of a value, in order of precedence. Each has a title, and a description of how it is written."""

    FORCE = "policy force", "`force` of a rule"
    CONTAINER = "container", "the container's own flag or variable, as `--group=x` or `HAB_LISTEN_HTTP`"
    POD = "pod", "annotation `habitat.sh/<name>` of the pod"
    NAMESPACE = "namespace default", "annotation `default.habitat.sh/<name>` of the namespace"
    DEFAULT = "policy default", "`defaults` of a rule"
    BUILT_IN = "built-in", "the default of [annotations](reference/annotations.md)"

    @property
    def title(self) -> str:
        return self.value[0]

    @property
    def written_as(self) -> str:
        return self.value[1]


REFUSED = Level.FORCE, Level.CONTAINER
"""A container that contradicts a forced value is not changed, so the pod is refused."""
