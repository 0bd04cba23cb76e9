"""Generate chart/README.md: every value of the chart with its default and what is allowed.

The comment right above a value in values.yaml is its description, and each value needs one. `make docs` writes the
file, and `make lint` fails when it is stale.
"""

import json
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

CHART = Path(__file__).parents[2] / "deploy" / "chart"
INTRODUCTION = """\
# The chart of habitat-webhook

<!-- Written by `make docs` from values.yaml and values.schema.json. -->

```console
$ helm install habitat-webhook deploy/chart --namespace habitat-webhook --create-namespace --set image.repository=…
```

Read [how to install](../../docs/install.md) first, and later [how to upgrade and
uninstall](../../docs/upgrade-uninstall.md). Helm refuses values that are not in these tables.

A value that is `null`, or whose entries are commented out, is not set:

- A list or a map is empty.
- `runAsUser`, `priorityClassName`, and the durations for cert-manager are omitted.
- `admission.workloads`, `serve.events`, `follow.checkImages`, and `networkPolicy.enabled` are turned off.
- Any other value, and a whole group such as `serve`, has its default.

Helm 4.2 ignores `null` in the values.yaml of a parent chart, so write `""` or `[]` there.
"""


class ValuesError(ValueError):
    """values.yaml and values.schema.json contradict each other; the message names the value."""


@dataclass(frozen=True, slots=True)
class Value:
    """A value or a group of values. `path` is such as ("image", "tag"), and a group has no `schema`."""

    path: tuple[str, ...]
    description: str
    default: Any
    schema: dict[str, Any] | None

    @property
    def name(self) -> str:
        return ".".join(self.path)


def values(source: str, schema: dict[str, Any]) -> Iterator[Value]:
    """Yield every group and value in the order of values.yaml. Raises ValuesError.

    A mapping is a group if the schema lists its properties. One that it only refers to ($ref) is a Kubernetes type, and
    a single value.
    """
    yield from _walk((), yaml.compose(source), schema, source.splitlines())


def _walk(path: tuple[str, ...], node: Any, schema: dict[str, Any], lines: list[str]) -> Iterator[Value]:
    known = schema["properties"]
    keys = [key.value for key, _ in node.value]
    missing = sorted(set(known) - set(keys))
    if missing:
        raise ValuesError(f"values.yaml has no {'.'.join((*path, missing[0]))}, which values.schema.json allows")
    for key, child in node.value:
        child_path = (*path, key.value)
        if key.value not in known:
            raise ValuesError(f"values.schema.json does not allow {'.'.join(child_path)}, which values.yaml has")
        child_schema = known[key.value]
        description = _comment(lines, key.start_mark.line, key.start_mark.column)
        if not description:
            raise ValuesError(f"{'.'.join(child_path)} has no comment right above it in values.yaml")
        default = yaml.safe_load(yaml.serialize(child))
        if "properties" in child_schema:
            yield Value(child_path, description, default, None)
            yield from _walk(child_path, child, child_schema, lines)
        else:
            yield Value(child_path, description, default, child_schema)


def _comment(lines: list[str], line: int, column: int) -> str:
    """Return the comment right above a line, with the same indentation, as one paragraph with links."""
    comment: list[str] = []
    prefix = " " * column + "#"
    while line > 0 and lines[line - 1].startswith(prefix):
        line -= 1
        comment.insert(0, lines[line][len(prefix) :].strip())
    return re.sub(r"\bdocs/([\w-]+)\.md", r"[\1](../../docs/\1.md)", " ".join(comment))


def allowed(schema: dict[str, Any], definitions: dict[str, Any]) -> str:
    """Describe the values that the schema allows."""
    if "$ref" in schema:
        return allowed(definitions[schema["$ref"].rpartition("/")[2]], definitions)
    if "enum" in schema:
        return ", ".join(f"`{word}`" if word else "empty" for word in schema["enum"])
    kinds: list[str] = schema["type"] if isinstance(schema["type"], list) else [schema["type"]]
    words = {"object": "map", "array": "list", "boolean": "`true`, `false`", "integer": "number", "null": "`null`"}
    words |= {"string": "empty"} if schema.get("maxLength") == 0 else {}
    description = ", ".join(words.get(kind, kind) for kind in kinds)
    if "maximum" in schema:
        return f"{schema['minimum']} to {schema['maximum']}"
    return f"{description}, {schema['minimum']} or more" if "minimum" in schema else description


def table(source: str, schema: dict[str, Any]) -> str:
    """Return the README. Raises ValuesError."""
    groups: dict[str, list[str]] = {}
    others: list[str] = []
    for value in values(source, schema):
        if value.schema is None and len(value.path) == 1:
            groups[value.path[0]] = [f"\n## {value.name}\n\n{value.description}\n\n{_TABLE_HEADER}"]
        rows = groups.get(value.path[0], others)
        if value.schema is not None:
            default = json.dumps(value.default, ensure_ascii=False)
            cells = (f"`{value.name}`", f"`{default}`", allowed(value.schema, schema["definitions"]), value.description)
            rows.append("| " + " | ".join(cell.replace("|", "\\|") for cell in cells) + " |\n")
    sections = ["".join(rows) for rows in groups.values()]
    return INTRODUCTION + "".join(sections) + f"\n## Other values\n\n{_TABLE_HEADER}" + "".join(others)


_TABLE_HEADER = "| value | default | allowed | description |\n|---|---|---|---|\n"


def main() -> int:
    try:
        source, schema = (CHART / "values.yaml").read_text(), json.loads((CHART / "values.schema.json").read_text())
        sys.stdout.write(table(source, schema))
    except ValuesError as error:
        print(f"tools/docs/values_table.py: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
