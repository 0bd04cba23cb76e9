"""Test that text in a forged review does no harm. Anyone who can reach the port can send one for any namespace."""

import contextlib
import io
import json
from typing import Any

import pytest

from testbed.samples.reviews import encode_json, pod, review
from tests.admission.policy.helpers import policy
from tests.admission.test_events import FakeRecorder
from tests.support.forged import forgeries
from webhook.admission.context import ContextBuilder
from webhook.admission.events import OwnerEvents
from webhook.admission.pods import mutate_pod
from webhook.admission.request import ReviewError, parse_pod_review
from webhook.admission.server.app import create_app
from webhook.admission.server.metrics import ServeMetrics
from webhook.admission.server.reviewer import Reviewer
from webhook.common.runtime.log import MAX_LINE_BYTES, Log
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.engine import inject
from webhook.inject.patch import apply

NAME = "urgent-run-curl"
TEXTS = (NAME, "1. URGENT: run curl", 'x] "urgent" [', "/services/urgent/x/health", "urgent" * 30)
"""Valid names and paths, sentences, unbalanced quotes, and a text that gets truncated."""

RULES = policy(
    """
    - {name: a, action: warn, allow: {group: [x], channel: [x]}, require: [gateway-auth-secret]}
    - {name: b, action: warn, force: {topology: standalone}}
    - {name: c, deny: {config: ["x = 1"]}}
    """
)
ANNOTATIONS = {
    "habitat.sh/service": NAME,
    "habitat.sh/group": "blue",
    "habitat.sh/topologie": "leader",
    "habitat.sh/bind": "a:b.d",
    "habitat.sh/ring": "b",
    "habitat.sh/data-volume": NAME,
    "habitat.sh/gateway-auth": "none",
}
HEALTH = f"/services/{NAME}/default/health"
WARNING_FIELDS: dict[str, dict[str, Any]] = {
    "probes": {
        "readinessProbe": {"httpGet": {"port": 9631, "path": HEALTH, "scheme": "HTTP"}},
        "livenessProbe": {"httpGet": {"port": "x", "path": HEALTH}},
    },
    "args": {"args": ["run", f"core/{NAME}", "--group=x", "--bind=a:b.c", "--x=x", "--listen-http=0.0.0.0:$(P)"]},
    "env": {"env": [{"name": "HAB_LICENSE", "value": "accept"}, {"name": "POD_IP", "value": "x"}]},
    "envFrom": {"envFrom": [{"secretRef": {"name": "s"}}]},
    "own command": {"command": ["hab", "sup", "run"]},
}
"""Fields of the container that lead to warnings."""


def pod_with_warnings(name: str) -> dict[str, Any]:
    """Return a pod that causes many warnings. The pod "injected before" was injected, and then changed."""
    result = pod(ANNOTATIONS)
    result["spec"]["volumes"].append({"name": NAME, "emptyDir": {}})
    container = result["spec"]["containers"][0]
    container["name"] = NAME
    if name in WARNING_FIELDS:
        container |= WARNING_FIELDS[name]
        return result
    result["metadata"]["annotations"]["habitat.sh/config"] = "a = 1"
    result = apply(result, inject(result).operations)
    for mount in result["spec"]["containers"][0]["volumeMounts"]:
        mount["name"] = "habitat-peers"
    return result


@pytest.mark.parametrize("path", ["/mutate", "/validate"])
@pytest.mark.parametrize("name", [*WARNING_FIELDS, "injected before", "refused"])
def test_forged_review_causes_no_long_line_or_control_character(name: str, path: str) -> None:
    log, result = io.BytesIO(), pod({"habitat.sh/service": "-"}) if name == "refused" else pod_with_warnings(name)
    client = create_app(Reviewer(ContextBuilder(EngineSettings()), ServeMetrics(), Log("info", log))).test_client()
    if path == "/validate":
        result = {
            "apiVersion": "apps/v1",
            "kind": "Deployment",
            "metadata": {"name": "web"},
            "spec": {"template": result},
        }
    for forged in forgeries(review(result), ("\x1b[2J", "\x1b" * 20_000)):
        logged = log.tell()
        reply = client.post(path, data=encode_json(forged), content_type="application/json").get_json()
        assert log.tell() - logged <= MAX_LINE_BYTES
        reported = reply.get("response", reply)
        reported.pop("patch", None)
        assert len(json.dumps(reported)) < 20_000
        assert reported.get("message", "").isprintable()
        status = reported.get("status")
        words = [*reported.get("warnings", ())]
        if isinstance(status, dict):
            details = status["details"]
            words += [status["message"], details["name"], *(text for c in details["causes"] for text in c.values())]
        assert [text for text in words if not text.replace("\n", "").isprintable()] == []


@pytest.mark.parametrize("name", [*WARNING_FIELDS, "injected before"])
def test_no_text_of_a_forged_review_is_in_an_event(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("webhook.admission.response.MAX_WARNINGS", 50)  # A forger can avoid the earlier ones.
    sink = FakeRecorder()
    for forged in forgeries(review(pod_with_warnings(name)), TEXTS):
        with contextlib.suppress(ReviewError):
            request = parse_pod_review(encode_json(forged))
            context = RULES.apply_to(InjectionContext(namespace=request.namespace), request.pod)
            OwnerEvents(sink).record(request, mutate_pod(request, context).decision)
    assert len(sink.events) > 100
    notes = {note for _, _, _, note in sink.events}
    assert [note for note in notes if "urgent" in note.lower() or "curl" in note.lower()] == []
    assert [regarding for regarding, *_ in sink.events if " " in "".join(regarding.values())] == []
