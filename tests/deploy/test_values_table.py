"""tools/docs/values_table.py: the table of the chart's values, and what keeps values, schema and comments together."""

from typing import Any

import pytest

from tools.docs.values_table import ValuesError, allowed, table, values

SCHEMA: dict[str, Any] = {
    "properties": {
        "size": {"type": "integer", "minimum": 1, "maximum": 9},
        "pod": {"properties": {"labels": {"$ref": "#/definitions/strings"}, "mode": {"enum": ["", "fast"]}}},
    },
    "definitions": {"strings": {"type": "object"}},
}
SOURCE = """\
# About the file, and about no value.

# How large,
# in meters.
size: 3

# The pod.
pod:
  # Its labels. See docs/rings.md.
  labels: {a: "1|2"}
  # How it runs.
  mode: ""
"""


def test_comment_right_above_a_value_is_its_text() -> None:
    parsed = {v.name: (v.description, v.default) for v in values(SOURCE, SCHEMA)}
    assert parsed == {
        "size": ("How large, in meters.", 3),
        "pod": ("The pod.", {"labels": {"a": "1|2"}, "mode": ""}),
        "pod.labels": ("Its labels. See [rings](../../docs/rings.md).", {"a": "1|2"}),
        "pod.mode": ("How it runs.", ""),
    }


def test_table_has_a_section_for_each_group_and_one_for_the_rest() -> None:
    written = table(SOURCE, SCHEMA)
    assert "\n## pod\n\nThe pod.\n" in written
    assert '| `pod.labels` | `{"a": "1\\|2"}` | map | Its labels. See [rings](../../docs/rings.md). |\n' in written
    assert '| `pod.mode` | `""` | empty, `fast` | How it runs. |\n' in written
    assert written.endswith("| `size` | `3` | 1 to 9 | How large, in meters. |\n")


@pytest.mark.parametrize(
    ("source", "message"),
    [
        (SOURCE.replace("  # Its labels. See docs/rings.md.\n", ""), "pod.labels has no comment right above it"),
        (SOURCE.replace("  labels:", "  label:"), "values.yaml has no pod.labels, which values.schema.json allows"),
        (SOURCE + "more: 1\n", "values.schema.json does not allow more, which values.yaml has"),
        (SOURCE.replace("size: 3\n", "\nsize: 3\n"), "size has no comment right above it"),
    ],
)
def test_values_without_text_or_schema_are_refused(source: str, message: str) -> None:
    with pytest.raises(ValuesError, match=message):
        table(source, SCHEMA)


def test_allowed_values_are_described() -> None:
    assert allowed({"type": ["integer", "null"], "minimum": 1}, {}) == "number, `null`, 1 or more"
    assert allowed({"type": "boolean"}, {}) == "`true`, `false`"
