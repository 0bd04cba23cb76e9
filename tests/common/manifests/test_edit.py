"""An edit changes only the lines that it must, and the result reads back as the new value."""

import re
from collections.abc import Callable
from functools import partial
from typing import Any

import pytest
import yaml
from hypothesis import assume, given
from hypothesis import strategies as st

from testbed.processes.command_line import parse_yaml_stream
from tests.common.manifests.test_scalars import JSON_VALUES, TEXTS
from webhook.common.manifests.compare import json_equal
from webhook.common.manifests.documents import Document
from webhook.common.manifests.nodes import read_stream, value_of
from webhook.common.manifests.output import render_document
from webhook.common.manifests.write import block_lines
from webhook.common.runtime.errors import UnreadableInputError


def rewritten(text: str, change: Callable[[Any], Any]) -> str:
    """Return the text with a changed value, and assert that it reads back as that value."""
    [part] = read_stream(text, "f.yaml")
    old = value_of(part.root, "f.yaml", [])
    new = change(old)
    edited = render_document(Document("f.yaml", 1, old, text, part), new, "yaml").text
    assert [value_of(again.root, "f.yaml", []) for again in read_stream(edited, "f.yaml")] == [new]
    return edited


def edit(text: str, /, **changes: Any) -> str:
    """Return the text after setting top-level keys. The value `...` removes a key."""
    return rewritten(text, lambda old: {k: v for k, v in (old | changes).items() if v is not ...})


TEXT = """\
# licence
---
# about
kind: Pod # what it is
list: # of things
- name: a   # first
  image: 'x' # quoted
# between
- name: b
  args: [1, 2] # flow
# after
text: |
  l1

  l2

number: 0x1F
# the end
"""


A, B, NEW = {"name": "a", "image": "x"}, {"name": "b", "args": [1, 2]}, {"name": "new"}


@pytest.mark.parametrize(
    ("changes", "before", "after"),
    [
        ({}, "", ""),
        ({"new": {"a": ["yes"]}}, "# the end", 'new:\n  a:\n  - "yes"\n# the end'),
        ({"text": ...}, "text: |\n  l1\n\n  l2\n\n", ""),
        ({"kind": ...}, "kind: Pod # what it is\n", ""),
        ({"kind": "Job"}, "Pod", "Job"),
        ({"number": 7}, "0x1F", "7"),
        ({"text": "other\nlines\n"}, "|\n  l1\n\n  l2\n", "|\n  other\n  lines\n"),
        ({"list": [NEW, A, B]}, "- name: a", "- name: new\n- name: a"),
        ({"list": [A, NEW, B]}, "# between", "- name: new\n# between"),
        ({"list": [A, B, NEW]}, "# after", "- name: new\n# after"),
    ],
)
def test_edit_changes_one_place(changes: dict[str, Any], before: str, after: str) -> None:
    assert edit(TEXT, **changes) == TEXT.replace(before, after)


EXPLICIT = "? a # first\n: 1\n? list\n: - ? b\n    : 2 # second\n"
ANCHOR = "# kept\na: &x\n  b: 1\nc: *x\n"
LATER = "d:\n  <<: &m {e: *x}\nf: [*x, *m]\n"
MERGED = "base: &b {x: 1, w: 2} # base\na: # a\n  <<: *b # merged\n  z: 3\n"
BRACES = "# kept\n---\n# too\n{a: 1, b: [x, z]} # end\n"
LINES = "a: {\n  # one\n  b: 1, # 1\n  c: # two\n    2 # 2\n  }\n"
LONG = "x" * 100
LAYOUTS = {
    "empty list grows": ("a: [] # none\nb: 1\n", {"a": ["x"]}, "a: # none\n- x\nb: 1\n"),
    "list becomes empty": ("a:\n- x\nb: 1\n", {"a": []}, "a: []\nb: 1\n"),
    "null grows": ("a:\nb: 1\n", {"a": {"c": 1}}, "a:\n  c: 1\nb: 1\n"),
    "indented lists": ("a:\n    - b\n", {"c": [{"d": ["e"]}]}, "a:\n    - b\nc:\n    - d:\n          - e\n"),
    "windows": ("a: 1\r\nb:\r\n- c\r\n", {"b": ["c", "d"], "e": 1}, "a: 1\r\nb:\r\n- c\r\n- d\r\ne: 1\r\n"),
    "no last line break": ("a: 1\nb: [2]", {"c": 3}, "a: 1\nb: [2]\nc: 3\n"),
    "document end": ("a: 1\n...\n", {"b": 2}, "a: 1\nb: 2\n...\n"),
    "document end after braces": ("--- {a: 1}\n...\n", {"b": 2}, "--- {a: 1, b: 2}\n...\n"),
    "duplicate key changes": ("a: 1 # first\na: 2 # last\n", {"a": 3}, "a: 1 # first\na: 3 # last\n"),
    "duplicate key goes": ("a: 1\nb: 0\na: 2\n", {"a": ...}, "b: 0\n"),
    "explicit keys": (EXPLICIT, {"list": [{"b": 2, "c": 3}], "new": [4]}, f"{EXPLICIT}    c: 3\nnew:\n- 4\n"),
    "several lines": ("a: 1\n", {"b": "c\n\nd\n", "e": ["f\ng"]}, "a: 1\nb: |\n  c\n\n  d\ne:\n- |-\n  f\n  g\n"),
    "objects match by name": (
        "a:\n- metadata: {name: x} # x\n- metadata: {name: z} # z\n",
        {"a": [{"metadata": {"name": "z"}, "b": 1}]},
        "a:\n- metadata: {name: z} # z\n  b: 1\n",
    ),
    "anchor changes": (ANCHOR, {"a": {"b": 2}}, "# kept\na: &x\n  b: 2\nc: &x {b: 1}\n"),
    "anchor is replaced": (ANCHOR, {"a": 3}, "# kept\na: 3\nc: &x {b: 1}\n"),
    "anchor goes": (ANCHOR, {"a": ...}, "# kept\nc: &x {b: 1}\n"),
    "anchor and alias change": (ANCHOR, {"a": {"b": 2}, "c": {"b": 2}}, "# kept\na: &x\n  b: 2\nc: *x\n"),
    "alias changes": (ANCHOR, {"c": {"b": 1, "d": 2}}, "# kept\na: &x\n  b: 1\nc:\n  b: 1\n  d: 2\n"),
    "later aliases": (f"a: &x [1]\nb: {{c: *x}}\n{LATER}", {"a": [0, 1]}, f"a: &x [0, 1]\nb: {{c: &x [1]}}\n{LATER}"),
    "merged key is overridden": (MERGED, {"a": {"x": 9, "w": 2, "z": 3}}, f"{MERGED}  x: 9\n"),
    "braces grow": (
        BRACES,
        {"b": ["x", "y,", "z"], "c": {"d": ["yes"]}},
        BRACES.replace("z]", '"y,", z], c: {d: ["yes"]}'),
    ),
    "first in braces goes": (BRACES, {"a": ..., "b": ["z", "w"]}, BRACES.replace("a: 1, b: [x, z]", "b: [z, w]")),
    "last in braces goes": (BRACES, {"b": ...}, BRACES.replace(", b: [x, z]", "")),
    "lines in braces": (LINES, {"a": {"b": 1, "c": 3, "d": 4}}, LINES.replace("    2", "    3, d: 4")),
    "long braces": ("a: {b: 1} # a\nc: 2\n", {"a": {"b": 1, "d": LONG}}, f"a: # a\n  b: 1\n  d: {LONG}\nc: 2\n"),
    "long lines in braces": (LINES, {"a": {"b": 1, "c": 2, "d": LONG}}, LINES.replace("    2", f"    2, d: {LONG}")),
}


@pytest.mark.parametrize(("text", "changes", "expected"), LAYOUTS.values(), ids=LAYOUTS)
def test_edit_follows_the_layout(text: str, changes: dict[str, Any], expected: str) -> None:
    assert edit(text, **changes) == expected


def test_items_are_removed_and_changed_together() -> None:
    assert edit(TEXT, list=[{"name": "b", "args": [1], "z": None}]) == TEXT.replace(
        "- name: a   # first\n  image: 'x' # quoted\n", ""
    ).replace("args: [1, 2] # flow", "args: [1] # flow\n  z: null")


@pytest.mark.parametrize("block", ["\n  b: 1", "\n- 1", "&x\n  b: 1", "!!map &x\n  b: 1", "|\n  b", "&x >-\n  b"])
def test_comment_beside_the_key_of_a_block_stays_when_the_block_goes(block: str) -> None:
    head, rest = block.split("\n")
    text = f"a:{' ' * bool(head)}{head} # about a\n{rest} # b\n# about c\nc: 1\n"
    assert edit(text, a=3) == "a: 3 # about a\n# about c\nc: 1\n"
    assert edit(text, a={"d": [1]}) == "a: # about a\n  d:\n  - 1\n# about c\nc: 1\n"


WORDS = st.text("abcxyz", min_size=1, max_size=3)
PLAIN = st.recursive(
    WORDS | st.integers(0, 99), lambda inner: st.lists(inner) | st.dictionaries(WORDS, inner), max_leaves=20
)


def _grown(value: Any, data: st.DataObject) -> Any:
    """Return a copy of a value with additional keys and items."""
    if isinstance(value, dict):
        more = data.draw(st.dictionaries(st.text("DEF", min_size=1, max_size=3), PLAIN, max_size=2))
        return {key: _grown(child, data) for key, child in value.items()} | more
    if isinstance(value, list) and value and not any(isinstance(item, list | dict) for item in value):
        position = data.draw(st.integers(0, len(value)))
        return [*value[:position], *data.draw(st.lists(st.text("DEF", min_size=1), max_size=2)), *value[position:]]
    return list(map(partial(_grown, data=data), value)) if isinstance(value, list) else value


@given(st.dictionaries(WORDS, PLAIN, min_size=1), st.sampled_from([0, 2]), st.data())
def test_every_line_with_its_comment_stays_when_something_is_added(
    old: dict[str, Any], step: int, data: st.DataObject
) -> None:
    written = [f"{line} # {number}" for number, line in enumerate(block_lines(old, 0, step))]
    edited = rewritten("\n".join(written) + "\n", partial(_grown, data=data))
    # an item that is added before `- - a` takes its first dash along
    lines = (line.lstrip(" -") for line in edited.splitlines())
    for line in (line.lstrip(" -") for line in written):
        expected = re.sub(r"(\{\}|\[\])(?= # )", "", line)  # what was empty may grow: its key and its comment stay
        key, comment = (line, "") if expected == line else expected.split(" # ")
        assert any(candidate.startswith(key.rstrip()) and candidate.endswith(comment) for candidate in lines), (
            f"gone: {line}"
        )


@pytest.mark.parametrize(
    ("left", "right"), [(1, True), (0, False), (0, None), ("1", 1), ([1], [True]), ({}, []), ("", None)]
)
def test_json_equal_distinguishes_json_types(left: Any, right: Any) -> None:
    assert not json_equal(left, right)
    assert json_equal({"a": [1]}, {"a": [1.0]})


def _changed(value: Any, data: st.DataObject) -> Any:
    """Return a copy of a value with a few random changes."""
    if isinstance(value, dict):
        kept = {k: _changed(v, data) for k, v in value.items() if data.draw(st.integers(0, 5))}
        return kept | data.draw(st.dictionaries(TEXTS, JSON_VALUES, max_size=1))
    if isinstance(value, list):
        kept_items = [_changed(v, data) for v in value if data.draw(st.integers(0, 5))]
        position = data.draw(st.integers(0, len(kept_items)))
        return kept_items[:position] + data.draw(st.lists(JSON_VALUES, max_size=1)) + kept_items[position:]
    return value if data.draw(st.integers(0, 3)) else data.draw(JSON_VALUES)


@given(JSON_VALUES, st.sampled_from([0, 2]), st.data())
def test_every_change_of_what_we_wrote_reads_back(value: Any, step: int, data: st.DataObject) -> None:
    text = "\n".join(block_lines(value, 0, step)) + "\n"
    assert_changes_read_back(text, data)


@given(st.dictionaries(TEXTS, JSON_VALUES), st.sampled_from([True, False, None]), st.data())
def test_every_change_of_what_another_writer_wrote_reads_back(
    value: dict[str, Any], flow: bool | None, data: st.DataObject
) -> None:
    """Flow style, folded lines, plain scalars over several lines: as PyYAML writes."""
    text = yaml.safe_dump(value, default_flow_style=flow, allow_unicode=True, width=20, sort_keys=False)
    try:
        parse_yaml_stream(text)
    except UnreadableInputError:  # a plain `y:` is a text to PyYAML and the key "true" to Kubernetes: maybe a duplicate
        assume(False)
    assert_changes_read_back(text, data)


@given(PLAIN, PLAIN, st.data())
def test_every_change_beside_anchors_and_aliases_reads_back(left: Any, right: Any, data: st.DataObject) -> None:
    """PyYAML writes an anchor and aliases for what is there several times."""
    shared = {"a": left, "b": {"c": left, "d": [left, right]}, "e": right, "f": left}
    assert_changes_read_back(yaml.safe_dump(shared, sort_keys=False), data)


def assert_changes_read_back(text: str, data: st.DataObject) -> None:
    assert (
        len(parse_yaml_stream(rewritten(text, partial(_changed, data=data)))) == 1
    )  # `parse_yaml_stream` refuses duplicate keys
