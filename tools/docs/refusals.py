"""Say for each warning whether it refuses a workload, or why it does not. Each one needs an entry."""

from webhook.common.findings.hazards import CURES
from webhook.common.findings.model import FindingKind

REASONS = {
    "guess": "The manifest does not show whether the service is affected.",
    "visible": "Pods fail, wait, or stay as they are. That is noticed, and loses or shows no data.",
    "harmless": "A setting has no effect, or the webhook corrects it. That loses or shows no data.",
    "chosen": "The author, or the owner of the policy, has asked for it.",
    "running": "It describes what runs already.",
    "other": "Another code refuses it.",
}

_CODES = {
    "guess": """
        EditChangesPassword DataNotOnClaim LeaderWithOwnKey OtherPackage GraceTooShort RunHookWithoutExec GroupDropped
        FilesUnreadable CapabilityDropped ServiceNotSignaled FolderLeftToRoot SupervisorBehindProxy ReadyPortBehindProxy
        SupervisorConfigFile UnknownFlag MoreUnknownFlags PortNotKnown UnusualFlagValue VariableInConfig LeaderResumes
        RestartUnprotected SecondSupervisor DataNotWritable KeyOpenedToGroup PortNotAwaited StopTimeShort BindWithDot
        HandoverTimeShort LeaderLosesQuorum LeaderShared NotChecked NamespaceNotEnabled EditResizesCluster
    """,
    "visible": """
        EditStallsRollout MembersStartInOrder FeatureOff NotWatched NotAnnotated FirstPodWaits JobNeverCompletes
        ProbeEndsWait ConfigNeedsSupervisor2 LicenseMissing LicenseVariableInvalid RemovedSubcommand RemovedFlag
        SupervisorMayExit ConfigVariableInvalid ScriptIgnoresArgs OtherPodAddress ClusterDnsMissing ContainerNeverExits
        PortConflict PackagesHidden OldPeersKept ClaimNamedTwice EvictionBlocked OwnProbeFails EarlyLivenessProbe
        HandWrittenSupervisor RingMustBeShared UnknownType OwnedObject ImmutableObject
    """,
    "harmless": """
        MisplacedAnnotation UnreadAnnotation FieldIgnored UnknownAnnotation MoreUnknownAnnotations InvalidDefault
        WorkloadAnnotationOnPod DefaultIgnored NoneAsName UpdateChannelMissing EventStreamMissing AnnotationOverridden
        RestartDelayCut VariableKept RingIgnored PeersCleared CannotWaitForRing CannotResolveMembers EditRestored
        ReadyPortIgnored PreStopSleepCut ShutdownTimeoutCut DebugCopy RuleNotApplied NotAPodReview CommentsLost
        NamespaceSettingIgnored NumberNotDecimal EntryHasNoEffect
    """,
    "chosen": """
        ScalingDeletesData LeaderWithGatewayToken OverriddenByPolicy UpdatesInPlace SupervisorUpdatesItself NoProbes
        RingWithoutKey HostNetwork SharedProcessNamespace RuleNotMet VariableMasked RuleCannotForce WouldBeInjected
    """,
    "running": "NotInjectable RingRunsWithoutKey ChannelNotAllowed",
    "other": "KeyFolderReadOnly OwnPeers RefusedAtApply",
}
_BY_CODE = {code: reason for reason, codes in _CODES.items() for code in codes.split()}


def refusal(kind: FindingKind) -> str:
    """Return the cell of a warning."""
    return f"**Yes.** {CURES[kind]}" if kind in CURES else f"No: {_BY_CODE[kind.code]}"
