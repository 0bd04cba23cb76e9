"""Test which node runs the majority of a leader group."""

import pytest

from testbed.rings.model.client import pod
from webhook.rings.leaders.placement import majority_node


@pytest.mark.parametrize(
    ("nodes", "expected"),
    [
        ((), None),
        (("a",), None),
        (("a", "b"), None),
        (("a", "a"), "a"),
        (("a", "b", "c"), None),
        (("b", "a", "a"), "a"),
        (("a", "a", "b", "c"), None),
        (("", "", "a"), None),
    ],
)
def test_majority_node_has_more_than_half_of_the_pods(nodes, expected):
    assert majority_node(pod(number, node=node) for number, node in enumerate(nodes, 1)) == expected


def test_majority_node_ignores_terminating_pods():
    assert majority_node([pod(1, node="a", terminating_or_finished=True), pod(2, node="a"), pod(3, node="b")]) is None
