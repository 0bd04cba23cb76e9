"""Splitting and parsing YAML. Input that Kubernetes would refuse is reported with its line and column."""

import re

import pytest

from testbed.processes.command_line import parse_yaml_stream as read
from webhook.common.manifests.documents import parse
from webhook.common.manifests.nodes import MAX_DEPTH, read_stream, value_of
from webhook.common.runtime.errors import UnreadableInputError


def error_message(text: str) -> str:
    with pytest.raises(UnreadableInputError) as caught:
        read(text)
    return str(caught.value)


STREAMS = {
    "one document": "a: 1\n",
    "nothing": "",
    "only a comment": "# nothing here\n",
    "no last line break": "a: 1\n---\nb: 2",
    "comments everywhere": "# 1\n\n---\n# 2\na: 1 # 3\n# 4\n---   # 5\n# 6\nb: 2\n# 7\n",
    "empty documents": "---\n---\n# nothing\n---\na: 1\n---\n",
    "document ends and directives": "%YAML 1.1\n---\na: 1\n...\n# between\n---\nb: 2\n...\n%YAML 1.1\n---\nc: 3\n...\n",
    "marks inside texts": "a: |\n  ---\n  b: 2\n\nc: '\n\n  --- '\nd: \"---\"\n---\n- e\n",
    "windows line ends": "# 1\r\na: 1\r\n---\r\nb: |\r\n  2\r\n",
    "content on the marker's line": "--- {a: 1}\n--- [b]\n--- |\n c\n",
    "emoji before marks": "# 😀😀😀\na: 😀\n--- # 🏳️‍🌈\nb: é\n",
}


@pytest.mark.parametrize("text", STREAMS.values(), ids=STREAMS.keys())
def test_documents_are_those_of_the_whole_stream(text: str) -> None:
    """They are parsed one by one, but libyaml finds the same in one go."""
    documents = parse(text, "f.yaml", [])
    parts = read_stream(text, "f.yaml")
    assert "".join(part.text for part in parts) == text
    assert [document.text for document in documents] == [part.text for part in parts]
    assert [document.value for document in documents] == [part.root and value_of(part.root, "") for part in parts]
    assert [document.part and document.part.line for document in documents] == [part.line for part in parts]


def test_aliases_are_expanded_to_copies_of_their_own() -> None:
    (value,) = read("a: &x {b: [1]}\nc: *x\nd: [*x, *x]\n")
    assert value == {"a": {"b": [1]}, "c": {"b": [1]}, "d": [{"b": [1]}, {"b": [1]}]}
    value["c"]["b"].append(2)
    assert value["a"] == value["d"][0] == {"b": [1]}


VALUES = {
    "{<<: [{x: 1, w: 2}, {w: 3, z: 4}], x: 9}": {"x": 9, "w": 2, "z": 4},
    '[!!str 12, !!int "0x1F", !!float 3, !!bool "yes", !!null ""]': ["12", 31, 3, True, None],
    "!!map {a: !!seq [!!timestamp 2001-01-01, ! 5]}": {"a": ["2001-01-01", "5"]},
    # Go's encoder writes 1e3 as 1000, and a field that is an integer takes no 1000.0.
    "[1e3, 3.0, 1e20, -2e0, 1.5, 1e21]": [1000, 3, 10**20, -2, 1.5, 1e21],
}


@pytest.mark.parametrize("text", VALUES)
def test_merge_keys_tags_and_numbers_are_read_as_by_kubernetes(text: str) -> None:
    assert repr(read(text)) == repr([VALUES[text]])


REFUSED = {
    "a: 1\n b: 2\n": r"test:2:2: the line is indented too much",
    "a: [1\nb: 2\n": r"test:1:4: the \[ is not closed",
    "a:\n\tb: 1\n": r"test:2:1: .*; use spaces for the indentation, not tabs",
    "a: {{ .Values.a }}: b\n": r"test:1:\d+: .*; this looks like a Helm .*; render it first with `helm template`$",
    "{{ .Values.a }}: b\n": r"test:1:1: a mapping cannot be a key; .*render it first",
    "a: 1\nb: 2\na: 3\n": r"test:3:1: duplicate key 'a', first on line 1; remove one of them",
    "a: 1\n---\nb: {c: 1, c: 2}\n": r"test:3:11: duplicate key 'c', first on line 3",
    "yes: 1\n'true': 2\n": r"test:2:1: duplicate key 'true'",
    "a: !!binary aGk=\n": r"test:1:4: Kubernetes does not support the tag !!binary; write the base64 text without",
    "a: !Ref b\n": r"test:1:4: Kubernetes does not support the tag !Ref; quote it if it is a string, or remove",
    "a: !!set {b}\n": r"test:1:4: Kubernetes does not support the tag !!set",
    "a: !!int x\n": r"test:1:4: the value does not match its tag !!int",
    "a: !!python/object:os.system {}\n": r"test:1:4: Kubernetes does not support the tag !!python/object:os.system",
    "a: *b\n": r"test:1:4: the alias \*b has no anchor before it; quote it if it is a string, or add &b",
    "a: 1\n---\nb: &x [*x]\n": r"test:3:8: the anchor &x contains itself",
    "~: 1\n": r"test:1:1: the key is null, but must be a string; quote it",
    "[1]: 2\n": r"test:1:1: a sequence cannot be a key; use a string",
    "a: .inf\n": r"test:1:4: JSON has no number \.inf; quote it",
    "a: 1\nb: \x01\n": r"test:2:4: the character U\+0001 is not allowed in YAML; escape it",
    "😀: \0": r"test:1:4: the character U\+0000",
    "a: &x {b: 1}\nc: {b: 2, <<: *x}\n": r"test:2:11: << overrides the key 'b' above it; write << first",
    "a: &x {b: 1}\nc: {<<: *x, <<: *x}\n": r"test:2:13: duplicate <<; write one << with a list",
    "a: &x [1]\nc: {<<: *x}\n": r"test:2:9: << has a scalar",
}


@pytest.mark.parametrize("text", REFUSED)
def test_invalid_yaml_is_refused_with_line_and_column(text: str) -> None:
    assert re.match(REFUSED[text], error_message(text)), error_message(text)


def test_duplicate_keys_are_read_as_kubectl_reads_them() -> None:
    """As `kubectl label --local -f FILE a=b -o json` of 1.32 prints these."""
    for text, expected in (
        ("{x: '1', x: '2'}", {"x": "2"}),
        ("{x: a, <<: {x: m, w: m}, <<: {w: s, z: s}}", {"x": "m", "w": "s", "z": "s"}),
        ("{x: a, <<: [{x: m, v: m}, {v: no, w: w}], z: 1, 'z': null}", {"x": "m", "v": "m", "w": "w", "z": None}),
    ):
        warnings: list[UnreadableInputError] = []
        (part,) = read_stream(text, "f.yaml")
        assert part.root is not None
        assert value_of(part.root, "f.yaml", warnings) == expected
        assert warnings


def bomb(levels: int, width: int = 10) -> str:
    lines = [f"a0: &a0 [{', '.join(['x'] * width)}]"]
    lines += [f"a{n}: &a{n} [{', '.join([f'*a{n - 1}'] * width)}]" for n in range(1, levels)]
    return "\n".join(lines) + "\n"


@pytest.mark.parametrize(
    "text",
    [bomb(40), "---\n".join([bomb(4)] * 100), f"a: &a {'x' * 50_000}\nb: [{', '.join(['*a'] * 50)}]\n"],
    ids=["many levels", "many documents", "a long text"],
)
def test_bomb_of_aliases_is_refused_before_it_is_expanded(text: str) -> None:
    assert re.match(r"test:\d+:\d+: the aliases expand to too much text; use fewer aliases", error_message(text))


def test_nesting_beyond_any_object_is_refused() -> None:
    assert f"nested more than {MAX_DEPTH} levels deep" in error_message("[" * 5000)
    assert f"nested more than {MAX_DEPTH} levels deep" in error_message("- " * 5000)
    assert len(read("[" * MAX_DEPTH + "]" * MAX_DEPTH)) == 1
