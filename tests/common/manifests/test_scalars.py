"""Unquoted scalars resolve as they do in Kubernetes, and written values read back unchanged."""

import json
import math
from pathlib import Path
from typing import Any

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st

from testbed.processes.command_line import parse_yaml_stream
from webhook.common.manifests.scalars import key_text, literal_lines, render_scalar, resolve_plain
from webhook.common.manifests.write import block_lines

GO_RESULTS = json.loads((Path(__file__).parent / "data" / "scalars.json").read_text())
"""The results of sigs.k8s.io/yaml. data/scalars.go generates the file."""

TEXTS = st.text(st.characters(exclude_categories=["Cs"])) | st.sampled_from(
    ["yes", "on", "y", "1e3", "0x1F", "012", "null", "~", "", "2001-01-01", "12:30", ".5", "-", "- a", "a: b", "a #b",
     "---", "...", "%YAML", "@a", "`a`", "*a", "&a", "!a", "|", ">", "[", "{", "'", '"', "\\", " a", "a ", "\ta", "a\t",
     "l1\nl2", "l1\nl2\n", "\n", "l1\n\nl2\n\n", " l1\nl2", "l1\r\nl2", "l1 \nl2", "\u2028", "\ufeff", "\x85",
     "\0", "\x7f", "😀", "🏳️‍🌈", "x" * 3000, "x " * 2000, "=", "<<"]
)  # fmt: skip
JSON_VALUES = st.recursive(
    st.none()
    | st.booleans()
    | st.integers(-(2**63), 2**64 - 1)
    | st.floats(allow_nan=False, allow_infinity=False)
    | TEXTS,
    lambda children: st.lists(children, max_size=4) | st.dictionaries(TEXTS, children, max_size=4),
    max_leaves=12,
)


def read(text: str) -> Any:
    (value,) = parse_yaml_stream(text)
    return value


def test_plain_scalar_has_the_value_that_kubernetes_gives_it() -> None:
    for result in GO_RESULTS:
        value = resolve_plain(result["text"])
        if "error" in result:
            assert isinstance(value, float), result
            assert not math.isfinite(value), result
        elif isinstance(value, float):
            assert not isinstance(result["value"], str), result
            assert value == float(result["value"]), result
        else:
            assert (type(value), value) == (type(result["value"]), result["value"]), result


def test_key_has_the_text_that_kubernetes_gives_it_or_is_refused() -> None:
    for result in GO_RESULTS:
        if "key" in result:
            assert key_text(resolve_plain(result["text"])) == result["key"]
        else:
            with pytest.raises(ValueError, match=r"null|too large"):
                key_text(resolve_plain(result["text"]))


@given(JSON_VALUES)
def test_every_json_value_survives_being_written_and_read(value: Any) -> None:
    assert read("\n".join(block_lines(value, 0)) + "\n") == value


@given(TEXTS)
def test_every_text_stays_a_text_for_other_yaml_parsers_too(text: str) -> None:
    """PyYAML reads YAML 1.1 in full: base 60, dates and all."""
    document = "\n".join(block_lines({"key": text, text: ["after", text]}, 2)) + "\n"
    assert yaml.safe_load(document) == (
        {"key": text, text: ["after", text]} if text != "key" else {"key": ["after", text]}
    )


def test_text_that_looks_like_another_type_is_quoted() -> None:
    for text in (result["text"] for result in GO_RESULTS):
        rendered = render_scalar(text)
        assert read(f"a: {rendered}") == {"a": text}
        assert isinstance(resolve_plain(text), str) or rendered[0] in "\"'", text


@pytest.mark.parametrize(
    "text", ["one line", "", "\n", " a\nb", "\ta\nb", "a \nb", "a\n\n", "a\n\tb", "a\x85b\nc", "a\rb\nc"]
)
def test_text_that_a_block_could_change_is_quoted(text: str) -> None:
    assert literal_lines(text) is None
    assert read(f"a: {render_scalar(text)}") == {"a": text}


def test_key_too_long_for_a_simple_one_is_written_as_an_explicit_one() -> None:
    for value in ({"a": 1}, ["a"], "text", "l1\nl2"):
        assert read("\n".join(block_lines({"k" * 2000: value, "after": 1}, 0))) == {"k" * 2000: value, "after": 1}
