"""List the warnings that refuse a workload, each with the line by which its author cures or accepts the hazard.

GitOps tools hide warnings, so a warning does not prevent a loss. `admission/hazards.py` says when these refuse.
"""

from collections.abc import Mapping

from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.findings.model import FindingKind
from webhook.common.findings.warning import WarningText

_STATELESS = 'If the pods need not keep their data, set `habitat.sh/stateless: "true"`.'
_STOP = "To make this edit, set `replicas: 0` with it. Only data on volumes outlasts that."

CURES: Mapping[FindingKind, str] = {
    ApplyWarning.EDIT_SPLITS_GROUP: f"{_STOP} {_STATELESS}",
    ApplyWarning.EDIT_CHANGES_TOPOLOGY: f"{_STOP} {_STATELESS}",
    ApplyWarning.EDIT_LEAVES_VOLUME: f"{_STOP} {_STATELESS}",
    ApplyWarning.EDIT_ENDS_INJECTION: _STOP,
    ApplyWarning.SHARED_DATA_FOLDER: _STATELESS,
    ApplyWarning.ROLLOUT_STOPS_ALL_COPIES: _STATELESS,
    ApplyWarning.DATA_IN_VAR: f"That mounts the volume at var, too. {_STATELESS}",
    ApplyWarning.CLUSTER_PLAN_FAILS: _STATELESS,
    ApplyWarning.LEADER_CAN_LOSE_DATA: (
        "If the readiness probe or the health-check hook fails until a follower has caught up, set "
        f'`habitat.sh/checks-replication: "true"`. {_STATELESS}'
    ),
    ApplyWarning.LEADER_PLAN_FAILS: (
        f"Remove habitat.sh/topology, or let `habitat-webhook new` print the group. {_STATELESS}"
    ),
    ApplyWarning.WRITES_NEED_FOLLOWER: "Or set `replicas: 3`.",
    ApplyWarning.GOSSIP_WITHOUT_KEY: "To accept that, set `habitat.sh/ring-key: none`.",
    ApplyWarning.FALSE_IS_TEXT: "If a template compares it with that text, append `:string` instead.",
}


class HazardText(WarningText):
    """The text of a warning about a hazard that is certain."""

    __slots__ = ()

    @property
    def with_cure(self) -> WarningText:
        return WarningText.of(self.kind, f"{self}. {CURES[self.kind]}")
