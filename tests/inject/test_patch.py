"""`dry_run_patch` is compared with two other implementations of RFC 6902."""

import copy
import json
from typing import Any

import jsonpatch
import pytest
from hypothesis import example, given
from hypothesis import strategies as st
from jsonpath import JSONPatch

from testbed.samples.pods import a_pod
from webhook.inject import InjectionContext, Outcome, Reason, engine
from webhook.inject.patch import PatchError, apply, dry_run_patch, escape

DOCUMENTS = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(max_size=3),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text("ab/~-0", max_size=2), inner, max_size=3),
    max_leaves=12,
).map(lambda inner: {"spec": inner, "metadata": {"a/b": [1], "~": {}}})

TOKENS = st.sampled_from(["spec", "metadata", "a~1b", "~0", "a", "b", "0", "1", "-", "2"])
OPERATIONS = st.lists(
    st.fixed_dictionaries(
        {
            "op": st.sampled_from(["add", "replace"]),
            "path": st.lists(TOKENS, min_size=1, max_size=4).map(lambda t: "/" + "/".join(t)),
            "value": st.sampled_from([1, {"n": [1]}, [1, 2], "x"]),
        }
    ),
    max_size=5,
).map(lambda operations: json.loads(json.dumps(operations)))  # as from JSON: no value is part of two operations


def result_or_refused(call: Any) -> Any:
    """Return the result of an implementation, or "refused" if it raises an exception."""
    try:
        return call()
    except Exception:  # noqa: BLE001 -- each library raises its own exceptions
        return "refused"


@example(document={}, operations=[{"op": "add", "path": path, "value": {}} for path in ("/a", "/a/b")])
@given(document=DOCUMENTS, operations=OPERATIONS)
def test_dry_run_agrees_with_two_other_implementations(document: Any, operations: list[dict[str, Any]]) -> None:
    before = copy.deepcopy((document, operations))
    ours = result_or_refused(lambda: dry_run_patch(document, operations))
    assert (document, operations) == before
    assert ours == result_or_refused(lambda: apply(document, operations))
    assert ours == result_or_refused(lambda: JSONPatch(copy.deepcopy(operations)).apply(copy.deepcopy(document)))


@pytest.mark.parametrize(
    "operation",
    [
        {"op": "add", "path": "/a/b/c", "value": 1},
        {"op": "add", "path": "/list/5", "value": 1},
        {"op": "add", "path": "/list/01x", "value": 1},
        {"op": "replace", "path": "/nothing", "value": 1},
        {"op": "replace", "path": "/list/-", "value": 1},
        {"op": "add", "path": "/text/x", "value": 1},
        {"op": "remove", "path": "/list/0", "value": 1},
    ],
)
def test_patch_that_does_not_apply_is_an_internal_error(operation: dict[str, Any]) -> None:
    with pytest.raises(PatchError):
        dry_run_patch({"list": [1], "text": "t"}, [operation])


@given(st.text())
def test_escaped_tokens_name_the_same_member(name: str) -> None:
    assert dry_run_patch({}, [{"op": "add", "path": "/" + escape(name), "value": 1}]) == {name: 1}
    assert jsonpatch.apply_patch({}, [{"op": "add", "path": "/" + escape(name), "value": 1}]) == {name: 1}


def test_engine_never_returns_a_patch_that_does_not_apply(monkeypatch: pytest.MonkeyPatch) -> None:
    """The API server would refuse the pod, even with `failurePolicy: Ignore`. An exception lets that policy decide."""
    broken = Outcome(Reason.INJECTED, [{"op": "add", "path": "/spec/missing/field", "value": 1}])
    monkeypatch.setattr(engine, "_inject_bare_pod", lambda *_: broken)
    with pytest.raises(PatchError, match="there is no missing"):
        engine.inject(a_pod(), InjectionContext(namespace="shop"))
