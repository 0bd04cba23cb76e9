"""The record of an injection is an annotation, so a tenant can write anything into it."""

import copy
from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from tests.support.pods import Case, Pod, cases
from webhook.common.names.keys import INJECTED
from webhook.inject.engine import inject
from webhook.inject.patch import apply
from webhook.inject.record import NULL_SUFFIX, USERS_ARGS, InjectionRecord, checksums
from webhook.inject.uninject import LIST_KEYS, PROBES, uninject

_OBJECTS = ("labels", "securityContext")
_FIELDS = (*LIST_KEYS, *_OBJECTS, *PROBES, "args", "metadata")


def _parts(pod: Pod, name: str) -> dict[str, Any]:
    """Return what a record could claim of the pod, by its name in the record."""
    spec = pod["spec"]
    owners = [pod["metadata"], spec, *spec["containers"], *(spec.get("initContainers") or ())]
    values = [owner.get(name) or () for owner in owners]
    if name == USERS_ARGS:
        return _parts(pod, "args")
    if name in _OBJECTS:
        return {key: part for value in values for key, part in dict(value).items()}
    return {part if name == "args" else part.get(LIST_KEYS[name]) or "": part for value in values for part in value}


@st.composite
def forged(draw: st.DrawFn, pod: Pod) -> str:
    """Draw a record that claims some of the user's parts and some that do not exist, with or without checksums."""
    added, sums = {}, {}
    for name in draw(st.lists(st.sampled_from([*LIST_KEYS, *_OBJECTS, "args", USERS_ARGS]), unique=True)):
        parts = _parts(pod, name)
        names = added[name] = draw(st.lists(st.sampled_from(["nobody's", *parts]), max_size=6))
        if draw(st.booleans()):
            sums[name] = checksums(parts.get(key) for key in names)[: draw(st.integers(0, 6))]
    created = draw(
        st.lists(st.sampled_from([end for name in _FIELDS for end in (name, name + NULL_SUFFIX)]), max_size=6)
    )
    containers = [c["name"] for c in (*pod["spec"]["containers"], *(pod["spec"].get("initContainers") or ()))]
    ports = draw(st.dictionaries(st.sampled_from(["gossip_port", "other"]), st.sampled_from([0, 7000, 99999])))
    return InjectionRecord("0", draw(st.sampled_from(["gone", *containers])), "", added, created, sums, ports).text()


@given(cases(), st.booleans(), st.booleans(), st.data())
def test_injection_with_a_forged_record_is_idempotent(
    case: Case, before: bool, twice: bool, data: st.DataObject
) -> None:
    """The pod may have been injected, and its lists may name things twice."""
    pod = apply(case.pod, inject(case.pod).operations) if before else copy.deepcopy(case.pod)
    spec = pod["spec"]
    for owner in (spec, *spec["containers"], *(spec.get("initContainers") or ())) if twice else ():
        for name in ("env", "ports", "volumeMounts", "volumes"):
            if owner.get(name):
                owner[name] = [*owner[name], data.draw(st.sampled_from(owner[name]))]
    pod["metadata"]["annotations"][INJECTED] = data.draw(forged(pod))
    uninject(pod)
    after = apply(pod, inject(pod).operations)
    assert inject(after).operations == []
