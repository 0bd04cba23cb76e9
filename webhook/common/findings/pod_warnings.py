"""Declare the warnings about a pod or a pod template, and those about the file of a policy."""

from enum import Enum

from webhook.common.findings.warning import WarningKind


class PodWarning(WarningKind, Enum):
    """The kinds of warnings that the engine adds. They are logged, so no value may be a secret of the pod."""

    # Annotations and defaults
    UNKNOWN_ANNOTATION = (
        "UnknownAnnotation",
        "{key} is unknown and has no effect{hint}",
        "Use the name of [an annotation](reference/annotations.md).",
    )
    MORE_UNKNOWN_ANNOTATIONS = (
        "MoreUnknownAnnotations",
        "{count} more unknown {prefix} annotations{where} have no effect",
    )
    WORKLOAD_ANNOTATION_ON_POD = (
        "WorkloadAnnotationOnPod",
        "{key} has no effect on pods: move it to the metadata of the workload itself",
    )
    OVERRIDDEN_BY_POLICY = (
        "OverriddenByPolicy",
        "{key} has no effect: {source} overrides it",
        "Remove the annotation, or ask your platform team.",
    )
    INVALID_DEFAULT = "InvalidDefault", "{key} of {source} has no effect: its value is invalid; {allowed}"
    DEFAULT_IGNORED = (
        "DefaultIgnored",
        "the default {name} of {source} is ignored: {conflict}",
        "The pod would be refused with that default.",
    )
    NONE_AS_NAME = "NoneAsName", "{key}: none is read as the name of an object; an empty value turns the option off"
    LICENSE_MISSING = (
        "LicenseMissing",
        "Chef's license is not accepted: set habitat.sh/license: accept-no-persist, or the Supervisor exits with 1",
    )
    LICENSE_VARIABLE_INVALID = (
        "LicenseVariableInvalid",
        "env HAB_LICENSE does not accept Chef's license: set accept-no-persist, or the Supervisor exits with 1",
    )
    BIND_WITH_DOT = (
        "BindWithDot",
        (
            "habitat.sh/bind: with a dot, service.NAME is a group in the ring; for a Kubernetes Service, "
            "write service/NAME"
        ),
    )
    UPDATES_IN_PLACE = (
        "UpdatesInPlace",
        "habitat.sh/update-strategy: {strategy} changes packages in running pods",
        "To replace pods instead, [follow a channel](releases.md#follow-a-builder-channel).",
    )
    SUPERVISOR_UPDATES_ITSELF = (
        "SupervisorUpdatesItself",
        "--auto-update replaces the Supervisor in running pods: remove the flag, and build a new image instead",
        (
            "The pods work, so this warning does not fail `inject --strict`. No rule of the policy limits this flag. A "
            "NetworkPolicy that blocks Builder prevents the update."
        ),
    )
    REMOVED_SUBCOMMAND = (
        "RemovedSubcommand",
        "the args begin with start, and Supervisors since 0.56 exit on that: write run, unless the image is older",
    )
    UPDATE_CHANNEL_MISSING = (
        "UpdateChannelMissing",
        "habitat.sh/update-strategy without habitat.sh/channel: Supervisor 2 follows base, and 1.6 follows stable",
    )
    EVENT_STREAM_MISSING = "EventStreamMissing", "{key} has no effect without event-stream-url"
    VARIABLE_IN_CONFIG = (
        "VariableInConfig",
        "habitat.sh/config: use habitat.sh/config-from-env, because {reference} stays literal",
    )

    # Args and variables
    SUPERVISOR_CONFIG_FILE = (
        "SupervisorConfigFile",
        "{field}: the Supervisor's configuration file may override what is injected, such as ports",
    )
    ANNOTATION_OVERRIDDEN = "AnnotationOverridden", "{setting} overrides the annotation {key}", "Remove one of the two."
    UNKNOWN_FLAG = "UnknownFlag", "{location} is not a flag of Supervisor 2.1, and may make it exit"
    MORE_UNKNOWN_FLAGS = "MoreUnknownFlags", "{count} more flags in args are not flags of Supervisor 2.1"
    REMOVED_FLAG = (
        "RemovedFlag",
        "{location}: Supervisor 2 does not support -i, and exits: write --health-check-interval",
    )
    RESTART_DELAY_CUT = "RestartDelayCut", "the delay is cut to {limit} s: set {flag}={delay} in args"
    PORT_NOT_KNOWN = (
        "PortNotKnown",
        "the port in {name} is not known at admission: probes and container ports use {key}",
    )
    SUPERVISOR_MAY_EXIT = (
        "SupervisorMayExit",
        "{problem}, and the Supervisor may exit",
        "Correct the flag or the variable.",
    )
    UNUSUAL_FLAG_VALUE = "UnusualFlagValue", "{field}: the value of {flag} is unusual; {allowed}"
    CONFIG_VARIABLE_INVALID = (
        "ConfigVariableInvalid",
        "env {name} is neither TOML nor a JSON object, so the service will not start",
    )
    SCRIPT_IGNORES_ARGS = (
        "ScriptIgnoresArgs",
        'the shell script in the container ignores its args: add "$@" to the arguments of the Supervisor',
    )
    VARIABLE_KEPT = "VariableKept", "env {name} is already set by the container{source} and stays unchanged"
    OTHER_POD_ADDRESS = (
        "OtherPodAddress",
        "env POD_IP of the container is not the pod's address, so --sys-ip-address is not set",
    )

    # Rings
    RING_WITHOUT_KEY = (
        "RingWithoutKey",
        "habitat.sh/ring-key: none: anyone can join through the gossip port, and rings can merge when IPs are reused",
    )
    RING_RUNS_WITHOUT_KEY = (
        "RingRunsWithoutKey",
        "no ring key, because the ring {ring} runs without one: `habitat-webhook status` has advice",
    )
    KEY_FOLDER_READ_ONLY = (
        "KeyFolderReadOnly",
        "no ring key: {folder} is read-only; pods in the ring that have the key cannot reach this one",
    )
    RING_IGNORED = (
        "RingIgnored",
        "habitat.sh/ring has no effect with discovery {discovery}: the pod joins no managed ring",
    )
    RING_MUST_BE_SHARED = (
        "RingMustBeShared",
        "habitat.sh/ring: the webhook refuses {ring} unless the Helm value rings.shared lists it",
    )
    OWN_PEERS = (
        "OwnPeers",
        "{flag} in args turns off the managed ring and its key: remove it, or set habitat.sh/discovery: {mode}",
    )
    PEERS_CLEARED = (
        "PeersCleared",
        "habitat.sh/peers was set on a new pod and is cleared: the controller sets the peers",
    )
    LEADER_RESUMES = (
        "LeaderResumes",
        "a leader that restarts can erase newer data: {cure}",
        "See [Restarts of the container](leader-packages.md#restarts-of-the-container).",
    )
    RESTART_UNPROTECTED = (
        "RestartUnprotected",
        "a member that restarts while no controller runs can erase the data: mount a Memory emptyDir at /dev/shm",
        "See [Restarts of the container](leader-packages.md#restarts-of-the-container).",
    )
    CANNOT_WAIT_FOR_RING = (
        "CannotWaitForRing",
        "habitat.sh/wait-for-ring has no effect: {obstacle}",
        (
            "A pod cannot [wait for its ring](configuration.md#wait-for-the-ring) if the ring is external, the "
            "gateway is off or needs client certificates, `/hab/sup` is persistent, or `explain` shows no shell."
        ),
    )

    # Fields of the pod
    HOST_NETWORK = (
        "HostNetwork",
        "hostNetwork: the Supervisor uses ports of the node, so two such pods cannot run on the same node",
    )
    CANNOT_RESOLVE_MEMBERS = (
        "CannotResolveMembers",
        "habitat.sh/resolve-members has no effect: {obstacle}",
        "See [Run a service that clusters itself](clustered-services.md#a-package-of-your-own).",
    )
    CLUSTER_DNS_MISSING = (
        "ClusterDnsMissing",
        "discovery dns needs the cluster's DNS, or the Supervisor exits with 2: set dnsPolicy: ClusterFirstWithHostNet",
    )
    CONTAINER_NEVER_EXITS = (
        "ContainerNeverExits",
        "restartPolicy {policy}: the Supervisor keeps running when its service has ended",
    )
    SHARED_PROCESS_NAMESPACE = (
        "SharedProcessNamespace",
        "shared process namespace: the launcher is not process 1 and cannot reap orphaned processes",
    )
    PORT_CONFLICT = "PortConflict", "container {container} also uses port {port}: set {key}"
    SECOND_SUPERVISOR = (
        "SecondSupervisor",
        "container {container} seems to run a Supervisor, too, and is not injected: move it to a pod of its own",
        "A log shipper can stay [without its Supervisor](move-in.md#what-does-not-fit).",
    )
    PACKAGES_HIDDEN = "PackagesHidden", "a volume at {path} hides the image's own packages"
    OLD_PEERS_KEPT = (
        "OldPeersKept",
        "a volume at /hab/sup keeps the addresses of old peers, so a restarted pod may not find its ring",
    )
    DATA_NOT_WRITABLE = (
        "DataNotWritable",
        "fsGroup {group}: the service runs as group {user} and may not be able to write its data: set fsGroup: {user}",
    )
    KEY_OPENED_TO_GROUP = (
        "KeyOpenedToGroup",
        "the injected fsGroup opens the volume {volume} to the group, so OpenSSH refuses its keys: use a copy",
        (
            "A container that runs as root finds mode 0440 instead of 0400. Let it [copy the "
            "key](data-volumes.md#private-keys-of-other-containers). This warning does not fail `inject --strict`."
        ),
    )
    CLAIM_NAMED_TWICE = (
        "ClaimNamedTwice",
        "the data's PVC needs a second volume, so the pod may hang: move readOnly to your mounts",
        (
            "Your own volume for the PVC is read-only, so the service cannot use it. Before Kubernetes 1.35, a pod "
            "with two volumes for one PVC can stay in `ContainerCreating`. This warning does not fail "
            "`inject --strict`."
        ),
    )
    EVICTION_BLOCKED = (
        "EvictionBlocked",
        "safe-to-evict-local-volumes lacks injected emptyDirs, so the cluster autoscaler may keep the node",
    )
    EDIT_RESTORED = "EditRestored", "{field}: {name} was edited and is restored: change the annotation that sets it"

    # Probes
    NO_PROBES = "NoProbes", "{flag} in args {effect}: no probes are injected"
    READY_PORT_IGNORED = "ReadyPortIgnored", "habitat.sh/ready-port has no effect, because no startup probe is injected"
    OWN_PROBE_FAILS = (
        "OwnProbeFails",
        "the container's {probe} {failure}",
        "Correct the probe, or remove it to get [the injected one](start-and-stop.md#probes-and-readiness).",
    )
    EARLY_LIVENESS_PROBE = (
        "EarlyLivenessProbe",
        "the container's livenessProbe may kill a pod that waits for a leader or for binds: add a startupProbe",
    )
    PORT_NOT_AWAITED = (
        "PortNotAwaited",
        "the image may have no shell, so Ready does not wait for a port: set habitat.sh/ready-port",
    )

    # Stopping
    PRE_STOP_SLEEP_CUT = (
        "PreStopSleepCut",
        "habitat.sh/pre-stop-sleep is cut to {seconds} s: set terminationGracePeriodSeconds to {grace}",
    )
    SHUTDOWN_TIMEOUT_CUT = (
        "ShutdownTimeoutCut",
        "habitat.sh/shutdown-timeout is cut when the pod stops: set terminationGracePeriodSeconds to {grace}",
    )
    STOP_TIME_SHORT = (
        "StopTimeShort",
        "the service gets only {seconds} s to stop: {cure}",
        "See [Stopping a pod](start-and-stop.md#stopping-a-pod).",
    )
    HANDOVER_TIME_SHORT = "HandoverTimeShort", "a leader needs {seconds} s to hand over, or it can lose writes: {cure}"

    # These repeat why a pod is not injected.
    DEBUG_COPY = (
        "DebugCopy",
        "The pod is a copy from kubectl debug: it joins no ring, and has no probes of the webhook.",
    )
    HAND_WRITTEN_SUPERVISOR = (
        "HandWrittenSupervisor",
        'Remove `command`, or set habitat.sh/entrypoint: "custom" if it passes its args to the Supervisor.',
    )

    # Rules of the policy
    RULE_NOT_MET = (
        "RuleNotMet",
        "{field}: {rule}: {violation}",
        "A [rule](policy.md#a-rule-refused-my-pod) with the action `warn` is not met.",
    )
    VARIABLE_MASKED = "VariableMasked", "{rule}: set {name} in env: its value from envFrom is ignored"
    RULE_CANNOT_FORCE = "RuleCannotForce", "{rule} cannot force {option}, because the pod is not injected"
    WOULD_BE_INJECTED = (
        "WouldBeInjected",
        "{rule}: the pod would be injected",
        "The rule will inject this pod when it is enforced.",
    )
    RULE_NOT_APPLIED = "RuleNotApplied", "{rule} is not applied, because the labels of the namespace are not known here"
    CHANNEL_NOT_ALLOWED = "ChannelNotAllowed", "{key}: {rule} does not allow this channel"
    NOT_A_POD_REVIEW = (
        "NotAPodReview",
        "habitat-webhook received an object that is not a Pod: the rules of its configuration must list only pods",
    )


class PolicyWarning(WarningKind, Enum):
    """The kinds of warnings about an entry of a policy that has no effect, or an unexpected one."""

    NUMBER_NOT_DECIMAL = "NumberNotDecimal", "YAML reads {text} as the number {number}; {advice}"
    ENTRY_HAS_NO_EFFECT = "EntryHasNoEffect", "{option}: {value} has no effect, because {reason}; {advice}"
