"""The second call keeps the pod valid and injected, whatever other webhooks have done to it, in any order."""

from hypothesis import assume, given
from hypothesis import strategies as st

from testbed.samples import other_webhooks as others
from tests.support.pod_parts import copied
from tests.support.pods import cases, fill_in_defaults
from tests.support.script_facts import startup_facts
from webhook.inject import lifecycle
from webhook.inject.engine import inject
from webhook.inject.patch import apply
from webhook.inject.reasons import Reason
from webhook.inject.uninject import uninject

CHANGES = [
    others.drop_sleep_action,
    others.drop_newer_fields,
    others.add_istio,
    others.wrap_probes,
    others.mirror_images,
    others.add_proxy,
    others.add_agent,
    *others.WRAPPERS.values(),
]


def named(pod, name):
    return next(
        (c for c in (*pod["spec"]["containers"], *(pod["spec"].get("initContainers") or ())) if c["name"] == name), {}
    )


def without(entries, others):
    return [entry for entry in entries or () if entry not in (others or ())]


def assert_same_change(field, actual, expected):
    """Assert that a list gains and loses the same entries in two pairs of versions, and otherwise keeps its order."""
    (before, after), (old, new) = ([version.get(field) for version in pair] for pair in (actual, expected))
    gained, lost = without(new, old), without(old, new)
    assert without(gained, after) == [], field
    assert without(after, gained) == without(before, lost), field


def sleep_of(container):
    return lifecycle.sleep_seconds((container.get("lifecycle") or {}).get("preStop") or {})


@given(cases(), st.permutations(CHANGES), st.sampled_from([[], ["/init.sh"], ["/opt/own"]]))
def test_second_call_keeps_the_injection_and_the_changes_of_other_webhooks(case, order, command) -> None:
    """Try each change alone and after all that precede it, because Hypothesis alone would repeat the same few."""
    pod = copied(case.pod)
    if command:
        named(pod, case.target)["command"] = command
        pod["metadata"]["annotations"]["habitat.sh/entrypoint"] = "custom"
    first = inject(pod)
    assume(first.reason is Reason.INJECTED)
    once = apply(pod, first.operations)
    for index, change in enumerate(order):
        for changes in ([change], order[: index + 1]):
            assert_second_call_works(first, once, changes)


def assert_second_call_works(first, once, changes) -> None:
    changed = copied(once)
    for change in changes:
        fill_in_defaults(changed)
        change(changed)

    second = inject(changed)
    assert not second.problems, second.message()
    result = apply(changed, second.operations)
    assert inject(result).operations == []
    assert second.record.digest == first.record.digest
    assert result["metadata"]["labels"] == once["metadata"]["labels"]

    ours, theirs, final = (named(version, first.container) for version in (once, changed, result))
    # A pod whose own startup probe was dropped must get exactly what it would have got without that probe.
    expected = once
    if "startupProbe" in ours and "startupProbe" not in theirs and not first.record.has_created("startupProbe"):
        original = copied(uninject(once))
        del named(original, first.container)["startupProbe"]
        expected = apply(original, inject(original).operations)
    for field in ("command", "args", "image", "ports", "readinessProbe", "livenessProbe"):
        assert final.get(field) == theirs.get(field), field
    for field in ("env", "volumeMounts"):
        assert_same_change(field, (theirs, final), (ours, named(expected, first.container)))
    assert_same_change("volumes", (changed["spec"], result["spec"]), (once["spec"], expected["spec"]))
    assert [c["name"] for c in result["spec"]["containers"]] == [c["name"] for c in changed["spec"]["containers"]]
    if first.record.has_created("startupProbe"):
        assert final["startupProbe"]["failureThreshold"] == ours["startupProbe"]["failureThreshold"]
        if ours["startupProbe"].get("exec"):
            assert startup_facts(result) == startup_facts(once)
    if copier := named(result, "habitat-files"):
        assert copier["image"] == final["image"]
        assert copier["securityContext"] == named(expected, "habitat-files")["securityContext"]

    # The API server may call the other webhooks once more after the second call.
    if others.drop_sleep_action in changes or others.drop_newer_fields in changes:
        others.drop_newer_fields(result)
    assert sleep_of(named(result, first.container)) == sleep_of(ours)
