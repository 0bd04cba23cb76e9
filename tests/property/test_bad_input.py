"""For any input, the engine returns a reason and never raises an exception."""

import copy
from typing import Any

from hypothesis import example, given
from hypothesis import strategies as st

from testbed.samples.pods import a_pod
from tests.support.annotation_sets import PREFIX
from tests.support.pods import Pod, wild_pods
from webhook.inject.annotations.options import REGISTRY
from webhook.inject.engine import inject
from webhook.inject.patch import apply
from webhook.inject.reasons import Reason
from webhook.inject.uninject import uninject

_CONTROL = ("", " ", "\n", "a\nb", "a\r\nhabitat.sh/inject: true", "\0", "web\0", "🐳", "web\u202egnp", "é" * 70)
_SYNTAX = ("$(POD_IP)", "$$(HAB_LICENSE)", "--group=x", "-", "../../etc", "'\"`;&|", "{}", "[]", "null", "true", "1e9")
_LONG = ("x" * 200, "🐳" * 50, "\n" * 200, "a," * 100, "[" * 50, "{" * 50)
_NESTED = "a=" + "[" * 5000 + "]" * 5000
MALFORMED = st.text(max_size=40) | st.sampled_from([*_CONTROL, *_SYNTAX, *(text * 1024 for text in _LONG), _NESTED])
"""Text that no annotation should hold. The API server accepts a value of 200 KiB."""

OPTION_KEYS = sorted({option.key for option in REGISTRY} | {"habitat.sh/injected", "habitat.sh/peers"})


def assert_consistent_outcome(pod: Any) -> None:
    """Inject a pod, and assert that the outcome is consistent and that the pod is not modified."""
    before = copy.deepcopy(pod)
    outcome = inject(pod)
    assert isinstance(outcome.reason, Reason)
    assert bool(outcome.problems) == (outcome.reason is Reason.INVALID)
    assert all(0 < len(warning) <= 120 and warning.isprintable() for warning in outcome.warnings)
    assert len(outcome.message()) < 64 * 1024
    if outcome.operations:
        apply(pod, outcome.operations)
    uninject(pod)
    assert pod == before


@given(wild_pods())
@example({})
@example({"metadata": None, "spec": None})
def test_anything_shaped_like_an_object_gets_an_outcome(pod: Pod) -> None:
    assert_consistent_outcome(pod)


@given(st.dictionaries(st.sampled_from(OPTION_KEYS) | st.text(max_size=10).map(PREFIX.__add__), MALFORMED, max_size=6))
@example(dict.fromkeys(OPTION_KEYS, "x" * 200 * 1024))
@example(dict.fromkeys(OPTION_KEYS, "\x00\n🐳"))
@example({f"habitat.sh/unknown-{n}": "x" for n in range(200)})
def test_garbage_in_annotations_never_raises(annotations: dict[str, str]) -> None:
    assert_consistent_outcome(a_pod({"service": "web"} | annotations))


@given(st.dictionaries(st.sampled_from(OPTION_KEYS), st.integers() | st.none() | st.lists(st.text(max_size=3))))
def test_annotations_that_are_not_strings_never_raise(annotations: dict[str, Any]) -> None:
    assert_consistent_outcome(a_pod({"service": "web"} | annotations))
