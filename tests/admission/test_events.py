"""Test the Events on the owners of pods: their content, and when none is written."""

from typing import Any

import pytest

from testbed.samples.reviews import SERVICE, encode_json, pod, review
from webhook.admission.events import OwnerEvents
from webhook.admission.pods import mutate_pod
from webhook.admission.request import parse_pod_review
from webhook.common.findings.model import FindingKind
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.reasons import Reason

OWNER = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web-5d8f", "uid": "u-1", "controller": True}
UNKNOWN = SERVICE | {"habitat.sh/license": "accept", "habitat.sh/topologie": "leader"}


class FakeRecorder:
    def __init__(self) -> None:
        self.events: list[tuple[dict[str, str], str, str, str]] = []

    def event(self, regarding: Any, kind: FindingKind, note: str) -> None:
        self.events.append((dict(regarding), kind.event_type, kind.code, note))


def events_of(
    obj: dict[str, Any], *, owners: Any = (OWNER,), **request: Any
) -> list[tuple[dict[str, str], str, str, str]]:
    """Return the Events that the review of a pod causes."""
    obj["metadata"]["ownerReferences"] = list(owners)
    parsed = parse_pod_review(encode_json(review(obj, **request)))
    sink = FakeRecorder()
    OwnerEvents(sink).record(parsed, mutate_pod(parsed, InjectionContext(namespace=parsed.namespace)).decision)
    return sink.events


def test_warnings_of_a_pod_become_an_event_on_its_owner() -> None:
    obj = pod(UNKNOWN)
    obj["spec"]["containers"][0]["args"] = ["--new"]
    [(regarding, kind, reason, note)] = events_of(obj)
    assert "args[0] is not a flag of Supervisor" in note
    assert regarding == {key: OWNER[key] for key in ("apiVersion", "kind", "name", "uid")} | {"namespace": "shop"}
    assert (kind, reason) == ("Warning", "InjectionWarning")
    assert '"…" is unknown and has no effect; did you mean habitat.sh/topology?' in note


def test_event_of_a_skipped_pod_has_the_reason() -> None:
    obj = pod(SERVICE)
    obj["spec"]["containers"][0]["command"] = ["hab", "sup", "run"]
    [(_, _, reason, note)] = events_of(obj)
    assert reason == Reason.HAND_WRITTEN_SUPERVISOR.code
    assert note.startswith("The pod was not injected, because its own command starts a Supervisor.")
    assert "habitat.sh/entrypoint" in note


def test_no_event_is_written_if_users_get_the_warnings_otherwise() -> None:
    quiet = SERVICE | {"habitat.sh/license": "accept"}
    assert events_of(pod(quiet)) == []
    assert events_of(pod(UNKNOWN), dryRun=True) == []
    assert events_of(pod(UNKNOWN | {"habitat.sh/topology": "ring"})) == [], "the controller reports a FailedCreate"
    assert events_of(pod(UNKNOWN), owners=()) == [], "its creator has read the warnings"
    assert events_of(pod(UNKNOWN), owners=({**OWNER, "controller": False},)) == []


@pytest.mark.parametrize(
    "owner", [{**OWNER, "uid": ""}, {**OWNER, "name": None}, {"controller": True}, "web", None, {**OWNER, "kind": 7}]
)
def test_malformed_owner_reference_does_not_raise(owner: Any) -> None:
    assert all(event[0]["kind"] == "7" for event in events_of(pod(UNKNOWN), owners=(owner,)))
