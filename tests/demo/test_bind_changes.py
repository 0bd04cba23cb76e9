"""The demo reports what has really happened to the proxy's bind."""

import pytest

from testbed.demo.bind_changes import BindChanges
from testbed.demo.snapshot import BindView
from tests.demo.sample import HEALTHY, with_pod


@pytest.mark.parametrize(
    ("history", "outcome"),
    [
        (["a", "a", "a"], "has kept the address a,"),
        (["a", "b", "b"], "has changed once."),
        (["a", "", "a"], "has changed 2 times."),
    ],
)
def test_bind_changes_counts_each_change_of_the_addresses(history: list[str], outcome: str) -> None:
    before, *later = (
        with_pod(HEALTHY, "proxy A", binds={"backend": BindView(group="web.default", addresses=tuple(addresses))})
        for addresses in history
    )
    changes = BindChanges(before)
    for snapshot in later:
        changes.observe(snapshot)
    [sentence] = changes.describe()
    assert sentence.startswith(f"In proxy A, the bind backend to web.default {outcome}")
