"""Test how paths are escaped, and that applying a patch changes only its result."""

import copy

from hypothesis import given
from hypothesis import strategies as st

from webhook.inject.patch import apply, escape, injected_view


@given(st.text())
def test_escaped_tokens_name_the_same_member(name: str) -> None:
    operations = [{"op": "add", "path": "/" + escape(name), "value": 1}]
    assert apply({}, operations) == injected_view({}, operations) == {name: 1}


def test_view_changes_neither_its_arguments_nor_a_value_that_has_two_paths() -> None:
    shared = [1]
    pod = {"a": shared, "b": shared}
    operations = [{"op": "add", "path": path, "value": {}} for path in ("/a/-", "/c", "/c/d")]
    before = copy.deepcopy((pod, operations))
    assert injected_view(pod, operations) == {"a": [1, {}], "b": [1], "c": {"d": {}}}
    assert (pod, operations) == before
