"""Define requests for a switchover, which the controller and the command line share.

A request is the annotation habitat.sh/switchover on the leader's pod. Its value is the name of the pod that is to lead,
or `any`. The controller removes it when another pod leads. If it refuses the request, it replaces it by the annotation
habitat.sh/switchover-refused, whose value is the code of a `Refusal`.

A group that waits for its data has no leader to annotate. So a forced request is on the pod that is to lead, and its
value is `force:` and the name of that pod.
"""

from enum import Enum

ANY = "any"
"""The value of a request that leaves the choice to the controller."""


def forced(pod_name: str) -> str:
    """Return the value of a request that a pod leads, even if it lacks data."""
    return f"force:{pod_name}"


class Refusal(Enum):
    """A reason not to switch over: a code for the annotation, and an explanation for people."""

    NOT_THE_LEADER = (
        "NotTheLeader",
        "The annotated pod does not lead. Annotate the one that has the label habitat.sh/leader=true.",
    )
    ALREADY_LEADS = "AlreadyLeads", "The target already leads."
    NO_SUCH_MEMBER = (
        "NoSuchMember",
        (
            "The target is not a running member of the group in this namespace, or the controller cannot reach it. "
            f"Name another pod, or {ANY}."
        ),
    )
    TARGET_NOT_READY = (
        "TargetNotReady",
        "The target is not Ready, so it may not have the data. Wait until it is Ready, or name another pod.",
    )
    TARGET_CRASHES = (
        "TargetCrashes",
        "The service of the target keeps restarting. `habitat-webhook status` says why.",
    )
    NO_READY_MEMBER = "NoReadyMember", "No other member of the group is Ready. Try again when one is."
    APPOINTMENT_OFF = (
        "AppointmentOff",
        (
            "The group has habitat.sh/leader-appointment: none, so only its members choose the leader. Deleting the "
            "leader's pod starts an election, which a member without the data can win."
        ),
    )
    TARGET_REQUIRED = (
        "TargetRequired",
        "The package has a suitability hook, whose results only the members can compare. Name the target.",
    )
    KEY_UNKNOWN = (
        "RingKeyUnknown",
        "The controller does not have the ring's key, so it cannot appoint a leader. See `habitat-webhook status`.",
    )
    NOT_DELIVERED = (
        "NotDelivered",
        (
            "The handover could not be completed, so the leader stays. `habitat-webhook status` says whether the "
            "controller reaches all members. Then try again."
        ),
    )

    def __init__(self, code: str, explanation: str) -> None:
        self.code = code
        self.explanation = explanation

    @classmethod
    def of(cls, code: str) -> Refusal | None:
        """Return the refusal with this code, or None if there is none."""
        return next((refusal for refusal in cls if refusal.code == code), None)
