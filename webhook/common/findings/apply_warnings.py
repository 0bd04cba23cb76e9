"""Declare the warnings that `kubectl apply` prints about a workload."""

from enum import Enum

from webhook.common.findings.warning import WarningKind


class ApplyWarning(WarningKind, Enum):
    """The kinds of warnings about a workload as a whole. A code is also the label of a metric."""

    NOT_INJECTABLE = (
        "NotInjectable",
        "its pods are still refused: see {problems}",
        (
            "The workload already had these problems, so your change is accepted, but its new pods are refused. "
            "`habitat-webhook inject -f FILE -o report` lists the problems."
        ),
    )
    EDIT_SPLITS_GROUP = (
        "EditSplitsGroup",
        "{setting} changes, so new pods cannot join the group that has the data: {advice}",
        (
            "The new pods of a leader group get another ring, ring key, discovery, service, group or organization. "
            "See [Move a group to another ring](rings.md#move-a-group-to-another-ring)."
        ),
    )
    EDIT_CHANGES_TOPOLOGY = (
        "EditChangesTopology",
        "habitat.sh/topology changes, so {risk}: {advice}",
        (
            "Standalone pods do not copy each other's data. A single pod keeps its data if that is on a volume, and "
            "can become a leader group of any size in one edit."
        ),
    )
    EDIT_STALLS_ROLLOUT = (
        "EditStallsRollout",
        "habitat.sh/topology changes, so the rollout stalls until you {step}",
        (
            "The new members wait for the data of the standalone pod, which serves until you take that step. Its "
            "replacement then leads with the data on the volume. `habitat-webhook status` prints the command."
        ),
    )
    EDIT_LEAVES_VOLUME = (
        "EditLeavesVolume",
        "{setting} changes, so new pods do not get the data on the old volume: {advice}",
        (
            "The data directory moves to another volume, another path in it, or no persistent volume. The old volume "
            "keeps its files. Stop the pods, and copy them."
        ),
    )
    EDIT_ENDS_INJECTION = (
        "EditEndsInjection",
        "new pods are not injected ({reason}), so they do not get the data: back it up, or undo the edit",
        (
            "Without the injection, pods do not join their group, and their data volume is not mounted. "
            "[Which pods are injected?](what-is-injected.md#which-pods-are-injected)"
        ),
    )
    EDIT_CHANGES_PASSWORD = (
        "EditChangesPassword",
        "if the password changes, the rollout stalls until you also put it into the Secret {secret}",
        (
            "The members of a PostgreSQL group log in to each other with the password. See [If the Secret gets another "
            "name](passwords.md#if-the-secret-gets-another-name)."
        ),
    )
    SHARED_DATA_FOLDER = (
        "SharedDataFolder",
        "two pods can use one data folder: {advice}",
        (
            "All pods mount the same claim, and a rolling update starts the new pod before the old one has stopped. "
            "`ReadWriteOnce` does not prevent that on one node. Most databases then fail to start, or damage their "
            "files. An Argo Rollout has neither the strategy `Recreate` nor claim templates."
        ),
    )
    SCALING_DELETES_DATA = (
        "ScalingDeletesData",
        "whenScaled: Delete erases all data when this StatefulSet is scaled to 0: set it to Retain",
        (
            "You scale to 0 to rotate a key, or to move a group, and `kubectl scale` cannot warn you. Change "
            '`persistentVolumeClaimRetentionPolicy`. If the pods keep no data, set `habitat.sh/stateless: "true"`.'
        ),
    )
    ROLLOUT_STOPS_ALL_COPIES = (
        "RolloutStopsAllCopies",
        "every rollout stops all pods at once, so the data is lost: {advice}, or add a volume",
        (
            "Without a persistent volume, a new member of a leader group can copy the data only from an old one that "
            "still runs."
        ),
    )
    DATA_IN_VAR = (
        "DataInVar",
        "{package} keeps its data in var, which is lost with the pod: save the data, and run new with --keep-var",
        "The volume has only `data`. See [Keep the directory var](data-volumes.md#keep-the-folder-var).",
    )
    CLUSTER_PLAN_FAILS = (
        "ClusterPlanFails",
        "{package} forms no cluster that lasts in these pods: create one with new --clustered",
        (
            "The members need volumes, host names that they can resolve, and the topology standalone. See [Run a "
            "service that clusters itself](clustered-services.md)."
        ),
    )
    MEMBERS_START_IN_ORDER = (
        "MembersStartInOrder",
        "a member that waits for the others keeps them from starting: set podManagementPolicy: Parallel",
        "To change that field, delete the StatefulSet with `--cascade=orphan`, and apply it again.",
    )
    EDIT_RESIZES_CLUSTER = (
        "EditResizesCluster",
        "replicas changes from {old} to {new}: also add or remove these members with the service's own tools",
        "See [What stays your work](clustered-services.md#what-stays-your-work).",
    )
    WRITES_NEED_FOLLOWER = (
        "WritesNeedFollower",
        "writes need a follower, so none succeeds in a group of one pod: {advice}",
        "Undo that setting when you add pods.",
    )
    GOSSIP_WITHOUT_KEY = (
        "GossipWithoutKey",
        "without a ring key, any pod can read and change the configuration: name a Secret in habitat.sh/ring-key",
        "A pod with its own peers gets no managed key. See [Use your own key](security.md#use-your-own-key).",
    )
    FALSE_IS_TEXT = (
        "FalseIsText",
        'habitat.sh/config-from-env: templates take the text "false" for true: write `{name}:boolean`',
        "A variable without a type is text, and Handlebars takes any text that is not empty for true.",
    )
    FEATURE_OFF = (
        "FeatureOff",
        "{effect}, because the installation has {value}",
        "Ask your platform team for the feature. See [Install only the core](install.md#install-only-the-core).",
    )
    NOT_WATCHED = (
        "NotWatched",
        "{what} is outside the installation's watchNamespaces, so these pods cannot start",
        (
            "Ask your platform team to add its namespace. See [Limit it to some "
            "namespaces](install.md#limit-it-to-some-namespaces)."
        ),
    )
    NAMESPACE_NOT_ENABLED = (
        "NamespaceNotEnabled",
        "namespace {namespace} is not labeled {label}: these pods are not injected",
        (
            'Label the namespace, or set `habitat.sh/inject: "true"` on the pod template. '
            "Pods that already run have no injected mount, so save their data before you replace them. "
            "[Which pods are injected?](what-is-injected.md#which-pods-are-injected)"
        ),
    )
    MISPLACED_ANNOTATION = (
        "MisplacedAnnotation",
        "{name} has no effect on the {kind} itself: move it to the pod template{correction}",
        (
            "The annotations of pods belong in `spec.template.metadata.annotations`, or for a CronJob in "
            "`spec.jobTemplate.spec.template.metadata.annotations`."
        ),
    )
    UNREAD_ANNOTATION = (
        "UnreadAnnotation",
        "{name} has no effect: did you mean the annotation {correct}?",
        (
            "The prefix is misspelled, or the setting is among the labels. If the workload has no `habitat.sh/` "
            "annotation at all, the webhook is not called, and only "
            "[the command line](integrations.md#check-manifests-in-ci) warns."
        ),
    )
    NOT_ANNOTATED = (
        "NotAnnotated",
        "without habitat.sh/service or /package these pods are not injected",
        "Set `habitat.sh/service` or `habitat.sh/package` on the pod template to the package that the image runs.",
    )
    LEADER_LOSES_QUORUM = (
        "LeaderLosesQuorum",
        "topology leader: an update stops {down} of {count} pods at once, so the group loses its majority",
        (
            "Set `maxUnavailable: 1` in the strategy's `rollingUpdate`. For a Deployment, you can also use the type "
            "`Recreate`, which restarts all members. "
            "A group without volumes then loses its data."
        ),
    )
    FIRST_POD_WAITS = (
        "FirstPodWaits",
        "topology leader: a single pod cannot become the leader here: {advice}",
        (
            "Kubernetes creates the second pod of a StatefulSet when the first is ready. The controller therefore "
            "appoints a single pod as the leader. It cannot do so with your own gateway token, peers, or a ring key "
            "that it [may not read](security.md#use-your-own-key). Change that, or follow the advice. Kubernetes does "
            "not allow changes to `podManagementPolicy`, so delete an existing StatefulSet with `kubectl delete "
            "--cascade=orphan`, which keeps its pods, and apply it again. `Parallel` [changes rollouts, "
            "too](leaders.md#leader-groups-in-a-statefulset)."
        ),
    )
    LEADER_CAN_LOSE_DATA = (
        "LeaderCanLoseData",
        "topology leader: rollouts can lose all data: {advice}",
        (
            "A new pod may be Ready before it has copied the data, even if it has a volume. See [Check "
            "replication](leader-packages.md#check-replication). `habitat.sh/stateless` also turns off the protection "
            "of data."
        ),
    )
    LEADER_PLAN_FAILS = (
        "LeaderPlanFails",
        "topology leader: {package} does not survive a change of leader",
        (
            "The hooks of this public plan [are known to fail](leader-packages.md#what-is-known-about-replication) "
            "in a leader group."
        ),
    )
    DATA_NOT_ON_CLAIM = (
        "DataNotOnClaim",
        "no claim is mounted at {folder}, so data there is lost with the pod: set habitat.sh/data-volume",
        (
            "The pods have a PVC, but not at or above the data directory of their service. If you have configured the "
            "service to use another directory, change nothing. Otherwise, save the data of running pods, because a "
            "rollout deletes it. Then name a volume without other files in `habitat.sh/data-volume`."
        ),
    )
    LEADER_WITH_GATEWAY_TOKEN = (
        "LeaderWithGatewayToken",
        "topology leader: with a gateway token, no pod gets the leader label, and a split ring is not healed",
        (
            "The controller does not have the token of `habitat.sh/gateway-auth-secret`, so it cannot query the "
            "Supervisors. A Service that selects the leader has no endpoint, and there are no planned handovers. If "
            "you need these, remove it, so that the pods get [the managed token](security.md#close-the-gateway)."
        ),
    )
    LEADER_WITH_OWN_KEY = (
        "LeaderWithOwnKey",
        "own ring key: no healing, held elections, failover by data or switchover unless the controller may read it",
        (
            "The controller needs the key to send messages to the Supervisors. Without it, the members elect at "
            "random, and may choose one that has no data. [Let the controller read the "
            "Secret](security.md#use-your-own-key): `habitat-webhook status` prints the commands. The webhook cannot "
            "see permissions, so the warning also appears after you have done that."
        ),
    )
    JOB_NEVER_COMPLETES = (
        "JobNeverCompletes",
        "this {kind} never completes: the Supervisor keeps running when its service has ended",
        (
            "Give the container a `command` that runs the program itself, and remove the `habitat.sh/` annotations, "
            "as [this migration](postgresql.md#run-a-migration) does."
        ),
    )
    OTHER_PACKAGE = (
        "OtherPackage",
        "the image seems to have the package {package}, but habitat.sh/service is {service}",
        (
            "Probes, configuration and files use paths with the package's name. Set `habitat.sh/service` to the "
            "package that the image runs. If the image is just named differently, set `habitat.sh/package: "
            "origin/name`."
        ),
    )
    GRACE_TOO_SHORT = (
        "GraceTooShort",
        "terminationGracePeriodSeconds {seconds} is too short: a service gets {stop} seconds to stop",
        (
            "After this time, the kubelet kills all processes, even if the service's stop hook is still running. The "
            "default of 30 seconds suits most services."
        ),
    )
    RUN_HOOK_WITHOUT_EXEC = (
        "RunHookWithoutExec",
        "{package} is killed right after its signal: without the injected preStop script, nothing waits for it",
        (
            "The `run` hook of this public plan has no `exec`, so only our scripts wait for its service. "
            "[Some pods lack them](start-and-stop.md#stopping-a-pod), such as those without a shell."
        ),
    )
    GROUP_DROPPED = (
        "GroupDropped",
        "the service runs as 42:42, without the group {group} of {field}: set {cure}",
        (
            "A root Supervisor [drops the pod's groups](what-is-injected.md#fields-that-behave-differently). "
            "With `fsGroup`, the service then cannot read its ServiceAccount's token. If it uses neither that nor a "
            "volume of that group, set `automountServiceAccountToken: false`."
        ),
    )
    FILES_UNREADABLE = (
        "FilesUnreadable",
        "the service runs as 42:42, and only root can read {files}: set fsGroup: 42",
        "A `mode` or a `defaultMode` excludes other users. For tokens, `runAsUser: 0` has the same effect.",
    )
    CAPABILITY_DROPPED = (
        "CapabilityDropped",
        "the service runs as 42:42, so {privilege} does not apply to it: {cure}",
        (
            "Without the capability `SETUID`, the Supervisor cannot change the user, so the service keeps all others. "
            "For a port below 1024, set the sysctl to 0 instead. Ignore this warning if the package runs as root."
        ),
    )
    SERVICE_NOT_SIGNALED = (
        "ServiceNotSignaled",
        "without the capability KILL, the Supervisor cannot stop or restart its service: add it, or set runAsUser: 42",
        "The service runs as another user than the Supervisor, so it gets no signal before its container is killed.",
    )
    FOLDER_LEFT_TO_ROOT = (
        "FolderLeftToRoot",
        "if the image lacks the folder var, a volume below it leaves it to root: only then mount an emptyDir on var",
        (
            "The service then logs `Permission denied` for its other files in `/hab/svc/<service>/var`. If it works, "
            "change nothing, because the emptyDir would hide the files that the image has there."
        ),
    )
    PROBE_ENDS_WAIT = (
        "ProbeEndsWait",
        "{probe} can restart the container while it waits for its ring: raise failureThreshold to {threshold}",
        (
            "Without a controller, the service [starts after 30 seconds](configuration.md#wait-for-the-ring), "
            "so the kubelet would kill each attempt. The advised threshold adds that time to what the probe allows now."
        ),
    )
    FIELD_IGNORED = (
        "FieldIgnored",
        "{field} does not apply to the service: {advice}",
        "The field [applies to the Supervisor](what-is-injected.md#fields-that-behave-differently). Remove it.",
    )
    SUPERVISOR_BEHIND_PROXY = (
        "SupervisorBehindProxy",
        "the mesh's proxy can block binds and failovers: add {ports} to {annotation}",
        (
            "The controller is outside the mesh, so a proxy that requires mutual TLS refuses it. Ignore this warning "
            "if the mesh's own configuration exempts these ports. See [Service meshes](integrations.md#service-meshes)."
        ),
    )
    READY_PORT_BEHIND_PROXY = (
        "ReadyPortBehindProxy",
        "habitat.sh/ready-port may only check a mesh's proxy: in an exported image, set command: [/init.sh]",
        (
            "A proxy accepts every connection, so a release that never listens becomes Ready, and replaces all pods. "
            "The command shows that the image has a shell, so the injected probe can check the port from inside. "
            "If the container has a `command`, move its package and its flags to `args`."
        ),
    )
    CONFIG_NEEDS_SUPERVISOR_2 = (
        "ConfigNeedsSupervisor2",
        "habitat.sh/config needs Supervisor 2: {problem}",
        "Supervisor 1.6 reads only TOML 1.0, and would not load the service. Write it in the older syntax.",
    )
