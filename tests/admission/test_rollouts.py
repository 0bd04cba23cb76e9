"""When the StatefulSet controller may delete a member of a leader group."""

from typing import Any

import pytest

from tests.admission.stateful_sets import pod, stateful_set
from webhook.admission.rollouts import Delay, Member, Rollout, delay_deletion

NOW = 1_800_000_000
MISTYPED = "new age=900 down=900 phase=Pending waiting=ImagePullBackOff"
STARTING = "new age=5 down=5"
ON_DELETE = {"spec": {"updateStrategy": {"type": "OnDelete"}}}


def decide(pods: str, **settings: Any) -> Delay | None:
    """Decide about the pod with an asterisk. Commas separate the pods, and a dash is a missing one."""
    rollout = Rollout.from_object(stateful_set(**settings))
    texts = dict(enumerate(pods.split(", "), rollout.ordinals.start))
    members = {n: Member.from_object(pod(text.lstrip("*"), NOW)) for n, text in texts.items() if "-" not in text}
    return delay_deletion(rollout, members, next(n for n, text in texts.items() if text.startswith("*")), NOW)


ALLOWED = {
    "the first pod": ("old, old, *old", {}),
    "the first pod, before the status is written": ("old, old, *old", {"before": "old"}),
    "the next pod": ("old, *old, new ready=10", {}),
    "the only pod": ("*old", {"replicas": 1}),
    "an outdated pod is down, and Kubernetes 1.34 takes it last": ("old down=5, old, *old", {}),
    "a pod of a third revision is down": ("bad down=5, *old, new", {}),
    "a broken release is undone or corrected": ("old down=3, old down=3, *bad down=20", {}),
    "it is undone before the status is written": ("new, new, *bad down=20", {"before": "bad"}),
    "an undo, while the untouched pods are down": ("new down=5, new down=5, *bad age=60 down=5", {"current": "new"}),
    "an undo, while only the bad pod is Ready": ("new down=5, new down=5, *bad age=60 ready=9", {"before": "bad"}),
    "an undo to an incomplete rollout": ("old down=5, new age=90 down=5, *bad age=60 down=5", {}),
    "an undo in an outage, while a pod starts": (f"{STARTING}, new down=30, *bad age=60 down=30", {"before": "bad"}),
    "the pod has never been Ready": (f"new down=9, *bad age=20 started=9 down=9, {STARTING}", {}),
    "a pod below the partition has failed": ("*old down=1 phase=Failed, old, new", {"partition": 2}),
    "a pod has ended, with OnDelete": ("*new down=1 phase=Succeeded, old, old", ON_DELETE),
    "the pod has never started": (f"old, *bad down=5 phase=Pending, {STARTING}", {}),
    "the pod has never been scheduled": (f"old, *bad scheduled=no, {STARTING}", {}),
    "the pod has failed": (f"old, *old down=1 phase=Failed, {MISTYPED}", {}),
    "the pod is terminating already": (f"old, *old deleted=1, {STARTING}", {}),
    "the pod is gone already": (f"old, *-, {STARTING}", {}),
    "a broken pod, while another hangs on a dead node": ("*old down=300, old, old deleted=900", {}),
    "a broken pod, while a new one waits for it": ("old, *old down=300, new age=200 down=200", {}),
    "a broken pod, while a mistyped one terminates": (f"old, *old down=300, {MISTYPED} deleted=0", {}),
    "all pods were down, and one terminates": ("old down=30, *old down=30, old down=30 deleted=0", {}),
    "all pods were down, and one is missing": ("old down=105, *old down=105, -", {}),
    "all pods were down, and one starts": (f"old down=110, *old down=110, {STARTING}", {}),
    "all pods were down, and two terminate": ("*old down=39, old deleted=0, old deleted=9", {}),
    "scaling down": (f"old, {STARTING}, *old", {"replicas": 2}),
    "within maxUnavailable": (f"old, *old, {STARTING}", {"maxUnavailable": 2}),
    "within a percentage": (f"old, old, *old, {STARTING}", {"replicas": 4, "maxUnavailable": "50%"}),
    "a percentage that rounds to zero": ("old, old, *old", {"maxUnavailable": "1%"}),
    "a pod below the partition is missing": ("-, *old, new", {"partition": 1}),
    "the partition counts from the first ordinal": (
        "-, *old, new",
        {"partition": 1, "spec": {"ordinals": {"start": 5}}},
    ),
    "another strategy": ("old, *old, -", {"spec": {"updateStrategy": {"type": "Recreate"}}}),
    "no minReadySeconds": ("old, *old ready=1, new ready=0", {"spec": {"minReadySeconds": 0}}),
    "a long minReadySeconds": ("old, *old ready=1, new ready=10", {"spec": {"minReadySeconds": 3600}}),
}

DELAYED = {
    "a handover, while the leader terminates": ("old down=1, *old down=1, old deleted=2", {}, "db-2 to terminate"),
    "a handover, while a pod is missing": ("old down=5, *old down=5, -", {}, "db-2 to be created"),
    "a handover, while a pod starts": (f"old down=9, *old down=9, {STARTING}", {}, "db-2 to become Ready"),
    "a slow handover": ("old down=200, *old down=200, new age=130 down=130", {}, "db-2 to become Ready"),
    "a failover just before": ("old down=29, *old down=29, old down=29 deleted=0", {}, "db-2 to terminate"),
    "another pod serves": ("old, *old down=299, old deleted=0", {}, "db-2 to terminate"),
    "a new pod is not scheduled": ("old, *old down=1, new age=5 scheduled=no", {}, "db-2 to become Ready"),
    "a mistyped image repairs nothing": (f"old down=800, *old down=800, {MISTYPED}", {}, "db-2 to become Ready"),
    "a lower ordinal starts": (f"{STARTING}, *old, new", {}, "db-0 to become Ready"),
    "a lower ordinal is drained": ("old deleted=900, old, *old", {}, "db-0 to terminate"),
    "the status is not written yet": (f"old, *old down=1, {STARTING}", {"before": "old"}, "db-2 to become Ready"),
    "a handover during an undo": (f"new down=9, *bad age=60 down=9, {STARTING}", {}, "db-2 to become Ready"),
    "an undo during a handover": ("new down=29, *bad age=60 down=29, -", {"before": "bad"}, "db-2 to be created"),
    "a pod was recreated during a pause": (f"old, *old age=60 down=1, {MISTYPED}", {}, "db-2 to become Ready"),
    "maxUnavailable is used up": (f"*old down=1, -, {STARTING}", {"maxUnavailable": 2}, "db-2 to become Ready"),
    "a percentage rounds down": ("old, *old down=1, -", {"maxUnavailable": "66%"}, "db-2 to be created"),
    "above the partition": ("old, *old down=1, -", {"partition": 1}, "db-2 to be created"),
    "other ordinals": ("old, *old down=1, -", {"spec": {"ordinals": {"start": 5}}}, "db-7 to be created"),
    "a new pod has just become Ready": ("old, *old ready=3, new ready=9", {}, "db-2 to stay Ready for 10 s"),
    "one of two is Ready": ("*old down=1, -, new ready=1", {"maxUnavailable": 2}, "db-2 to stay Ready for 10 s"),
}


@pytest.mark.parametrize(("pods", "settings"), ALLOWED.values(), ids=ALLOWED)
def test_deletion_is_allowed(pods: str, settings: dict[str, Any]) -> None:
    assert decide(pods, **settings) is None


@pytest.mark.parametrize(("pods", "settings", "awaited"), DELAYED.values(), ids=DELAYED)
def test_deletion_is_delayed(pods: str, settings: dict[str, Any], awaited: str) -> None:
    count = "2 pods" if settings.get("maxUnavailable") == 2 else "one pod"
    message = f"the rollout of a leader group replaces {count} at a time, and waits for {awaited}"
    assert decide(pods, **settings) == Delay(message, ends_silently="stay Ready" in awaited)


@pytest.mark.parametrize("settings", [{"partition": 2}, {"partition": 9, "before": "new"}, ON_DELETE], ids=str)
@pytest.mark.parametrize("target", ["old", "old down=900", "old scheduled=no"])
def test_paused_rollout_deletes_no_pod(target: str, settings: dict[str, Any]) -> None:
    message = "the rollout is paused by spec.updateStrategy, so db-1 stays"
    assert decide(f"old, *{target}, new", **settings) == Delay(message)


@pytest.mark.parametrize(("pods", "before"), [("new, *new, bad", "bad"), (f"old, *{STARTING}, new", "")])
def test_stale_deletion_is_refused(pods: str, before: str) -> None:
    message = "the StatefulSet has changed; its controller retries if db-1 is outdated"
    assert decide(pods, before=before) == Delay(message)


def test_deletion_is_not_repeated_before_the_status_is_written() -> None:
    delay = decide("new age=9 ready=1, old, *old", before="old")
    assert delay
    assert not delay.ends_silently
