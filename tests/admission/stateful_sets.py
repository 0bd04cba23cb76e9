"""Build a StatefulSet, its pods, and the review of a deletion, in the shape that the API server gives them."""

import json
from datetime import UTC, datetime
from typing import Any

from webhook.admission.rollouts import STATEFUL_SET_CONTROLLER

GRACE_SECONDS = 75
OWNER = {"kind": "StatefulSet", "name": "db", "uid": "uid-of-db", "controller": True}


def timestamp(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def stateful_set(
    *, replicas: int = 3, before: str = "", current: str = "old", spec: Any = None, **rolling_update: Any
) -> Any:
    """Return the StatefulSet db, which is updated to the revision "new".

    With `before`, the controller has not written the status for the latest spec, and it still names that revision.
    """
    strategy = {"type": "RollingUpdate", "rollingUpdate": {"partition": 0} | rolling_update}
    status = {"observedGeneration": 1 if before else 2, "updateRevision": before or "new", "currentRevision": current}
    return {
        "metadata": {"name": "db", "uid": "uid-of-db", "generation": 2},
        "spec": {"replicas": replicas, "minReadySeconds": 10, "updateStrategy": strategy} | (spec or {}),
        "status": status,
    }


def pod(description: str, now: float) -> Any:
    """Return a pod that words such as "new age=20 down=5" describe.

    The first word is the revision. `ready` and `down` are the seconds since its readiness changed, `deleted` those
    since its deletion, `age` those since its creation, and `started` those since a kubelet accepted it. By default, it
    has been Ready for an hour.
    """
    revision, *words = description.split()
    facts = dict(word.split("=") for word in words)

    def ago(*names: str) -> str:
        return timestamp(now - int(next((facts[name] for name in names if name in facts), 3600)))

    metadata = {"labels": {"controller-revision-hash": revision}, "creationTimestamp": ago("age")}
    if "deleted" in facts:
        metadata["deletionTimestamp"] = timestamp(now - int(facts["deleted"]) + GRACE_SECONDS)
    ready = {"type": "Ready", "status": str("down" not in facts), "lastTransitionTime": ago("ready", "down")}
    state = {"waiting": {"reason": facts["waiting"]}} if "waiting" in facts else {"running": {}}
    status = {"phase": facts.get("phase", "Running"), "conditions": [ready], "containerStatuses": [{"state": state}]}
    status["startTime"] = ago("started", "age")
    if facts.get("scheduled") == "no":
        status = {"phase": "Pending"}
    return {"metadata": metadata, "spec": {"terminationGracePeriodSeconds": GRACE_SECONDS}, "status": status}


def deletion_review(owner: Any = OWNER, **changes: Any) -> bytes:
    """Return the review of the StatefulSet controller's deletion of db-1."""
    request = {"uid": "u", "namespace": "shop", "name": "db-1", "operation": "DELETE", "object": None}
    request |= {"userInfo": {"username": STATEFUL_SET_CONTROLLER}}
    request |= {"oldObject": {"metadata": {"ownerReferences": [owner]}}} | changes
    review = {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": request}
    return json.dumps(review, separators=(",", ":")).encode()
