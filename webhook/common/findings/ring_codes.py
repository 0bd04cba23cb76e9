"""Declare the findings about rings. `status` shows all of them, and the controller reports some as Events."""

from enum import Enum

from webhook.common.findings.links import DOCS_URL, MOVE_TO_VOLUME
from webhook.common.findings.model import FindingKind, Severity, Trait

WHOLE_SECONDS = 10.0
"""A split ring counts as whole when no member has suspected another for this long. A member that was introduced across
a broken network is suspected after its next probe (testbed/supervisor.md#membership)."""

_BY_CONTROLLER = "The controller repairs this within seconds: check that it runs."
WITHOUT_KEY = (
    "Without the key, there is no healing, and a leader group has no held elections, failover by data, or switchover."
)
_NETWORK_POLICY = f"{DOCS_URL}/rings.md#let-the-controller-reach-the-supervisors"
SLOW_START_ADVICE = (
    "The Supervisor may still be starting, which takes minutes without enough CPU time. Read its log: kubectl logs "
    f"POD. If it has started, allow the controller's connections: {_NETWORK_POLICY}"
)
_CLOSE_GATEWAY = f"{DOCS_URL}/security.md#close-the-gateway"
_SUPPLY_EXPORTS = f"{DOCS_URL}/binds.md#supply-exports"
_OLD_RINGS = f"{DOCS_URL}/rings.md#old-rings"
_REPLICATION = f"{DOCS_URL}/leader-packages.md#check-replication"
_MAINTENANCE = f"{DOCS_URL}/node-maintenance.md"
_LOSES_DATA = f"That loses all data that is not on claims. See {DOCS_URL}/security.md#rings-without-a-key"
_IF_STATELESS = 'If the group keeps no data, set habitat.sh/stateless: "true", which turns off the protection of data.'


class RingCode(FindingKind, Enum):
    """The kinds of findings about rings. An Event about a finding has its code as the reason."""

    NOT_SERVING = (
        "NotServing",
        Severity.ERROR,
        "A group cannot serve its clients: no pod is Ready, its leader is not, or its writes wait for a follower.",
        (
            "If no other finding names the cause, read kubectl logs POD and kubectl describe pod POD. If a change "
            "caused it, undo that change."
        ),
    )
    REQUEST_FAILED = (
        "RequestFailed",
        Severity.ERROR,
        "A request to the API server has failed, so the report is incomplete, and may lack other errors.",
        "Run the command again. If requests keep failing, ask the platform team. A log also needs the pod's kubelet.",
        Trait.UNKNOWN,
    )
    ROLLOUT_STUCK = (
        "RolloutStuck",
        Severity.ERROR,
        "A Deployment has made no progress within its progressDeadlineSeconds, and no other error says why.",
        "If no note quotes the cause, read the Events of the namespace.",
        Trait.REPLACES_PODS,
    )
    NO_READY_POD = (
        "NoReadyPod",
        Severity.NOTE,
        "A workload has no Ready pod, so it serves no client. It may still be starting.",
        "Run the command again in a minute. It names the cause if a pod takes longer than usual.",
        Trait.STATUS_ONLY,
    )
    CONTROLLER_DOWN = (
        "ControllerDown",
        Severity.ERROR,
        "No controller works. Failed leaders are not replaced, new pods get no peers, and reports on rings are stale.",
        (
            "Ask the platform team to run `habitat-webhook check`, and to read the controller's log. Postpone rollouts "
            f"and drains: {DOCS_URL}/runbook.md#while-the-controller-is-down"
        ),
    )
    PODS_REFUSED = (
        "PodsRefused",
        Severity.ERROR,
        "The API server refuses the new pods of a workload, so it cannot start, scale up, or finish its rollout.",
        (
            "Raise the quota, or make the injected pod pass the check: `habitat-webhook explain KIND/NAME` shows what "
            "is injected. Kubernetes retries with a backoff of up to 17 minutes."
        ),
    )
    WRITE_REFUSED = (
        "WriteRefused",
        Severity.ERROR,
        "The API server refuses a write of the controller: a Service, a Secret, or an update of a pod or a workload.",
        "Raise the quota, or allow the write in the policy or webhook that refuses it. The controller keeps retrying.",
    )
    SERVICE_WITHOUT_LEADER = (
        "ServiceWithoutLeader",
        Severity.ERROR,
        "A Service selects the label habitat.sh/leader, which none of its pods can get, so it has no endpoint.",
        "The finding names the setting to change. If no client uses the Service, delete it.",
    )
    SERVICE_SPLITS_DATA = (
        "ServiceSplitsData",
        Severity.ERROR,
        "A Service selects a Deployment and a StatefulSet of one name, so each client gets only a part of the data.",
        (
            "If you need the Deployment's data, scale the StatefulSet to 0, and follow "
            f"{DOCS_URL}/data-volumes.md#if-both-already-run. Otherwise, delete the Deployment."
        ),
    )
    SERVICE_MAY_SPLIT_DATA = (
        "ServiceMaySplitData",
        Severity.NOTE,
        "A Service selects several workloads of a package with data, and nothing shows that they share that data.",
        "Unless they replicate it, or it is only a cache, narrow the Service's selector to one workload.",
        Trait.STATUS_ONLY,
    )
    NODE_LOST = (
        "NodeLost",
        Severity.ERROR,
        "A node has failed, or is cut off from the network.",
        "Bring the node back. The finding says what happens to its pods until then, and when.",
    )
    KUBELET_HANGS = (
        "KubeletHangs",
        Severity.ERROR,
        "The kubelet of a node no longer reports. Its pods still run, but Services send them no traffic.",
        "Restart the kubelet, or restore its connection to the API server.",
    )
    EVICTED = (
        "EvictedFromLostNode",
        Severity.NOTE,
        "Kubernetes has evicted pods from a node that does not report. Nothing waits for them.",
        "They stay Terminating until the node is back, or is deleted.",
    )
    NO_ANSWER = (
        "NoAnswer",
        Severity.ERROR,
        "Supervisors have just stopped answering the controller. Their node may have failed, or a firewall blocks it.",
        (
            "Check their nodes (kubectl get pods -o wide), and any new NetworkPolicy. Within about a minute, another "
            "finding names the cause."
        ),
    )
    SLOW_RESPONSE = (
        "SlowResponse",
        Severity.ERROR,
        "A pod accepts connections, so its node and the network work, but its Supervisor does not respond in time.",
        (
            "The pod may lack CPU time, or wait for its disk. Check its usage and its limits (kubectl top pod), and "
            "give it a CPU request. If the Supervisor hangs, the injected liveness probe restarts its container."
        ),
    )
    NO_PEER = (
        "NoPeer",
        Severity.ERROR,
        "The peer list of a pod names no live pod of its ring, although there are others.",
        _BY_CONTROLLER + " Until then, the Supervisor waits, and does not start its own ring.",
        Trait.REPAIRED,
    )
    ISLANDS = (
        "Islands",
        Severity.ERROR,
        "The peer lists form groups that do not name each other, so the ring may be partitioned.",
        (
            "The controller joins the groups within seconds. If it cannot reach them, another finding says what to "
            "allow. If no controller runs, delete the pods of the smaller group: the new ones join the other group."
        ),
        Trait.REPAIRED,
    )
    DEAD_PEER = (
        "DeadPeer",
        Severity.ERROR,
        "A peer list contains an address that belongs to no live pod of the ring.",
        _BY_CONTROLLER + " A ring key keeps the next pod with that address from joining.",
        Trait.REPAIRED,
    )
    FOREIGN_PEER = (
        "ForeignPeer",
        Severity.ERROR,
        "A peer list names a pod of another ring. Without a ring key, the two rings merge.",
        f"{_BY_CONTROLLER} To prevent a merge, give the ring a key, for which all of its pods must stop. {_LOSES_DATA}",
        Trait.REPAIRED,
    )
    OWN_ADDRESS = (
        "OwnAddress",
        Severity.ERROR,
        "The peer list of a pod names the pod itself. If it names no other, the Supervisor stays alone.",
        _BY_CONTROLLER + " Delete the pod if its list had no other address.",
        Trait.REPAIRED,
    )
    SPLIT = (
        "RingSplit",
        Severity.ERROR,
        "The rest of the ring considers running Supervisors dead, for example after a network failure.",
        (
            f"{_BY_CONTROLLER} This finding ends when the repair has held for {WHOLE_SECONDS:.0f} seconds. If the ring "
            "stays split, allow UDP and TCP port 9638 between its pods."
        ),
        Trait.REPAIRED,
    )
    NOT_JOINED = (
        "NotJoined",
        Severity.ERROR,
        "Running Supervisors have not joined their ring yet.",
        _BY_CONTROLLER + " If they do not join, allow UDP and TCP port 9638 between the pods of the ring.",
        Trait.REPAIRED,
    )
    MERGED = (
        "RingsMerged",
        Severity.ERROR,
        "Pods of another ring are members of this one. The two rings elect leaders together.",
        (
            "Find the pods with these addresses: kubectl get pods -A -o wide. To separate the rings, give both a "
            f"key, for which all of their pods must stop at once. {_LOSES_DATA}"
        ),
    )
    ELECTION_OPEN = (
        "ElectionOpen",
        Severity.ERROR,
        "The members of a leader group have not agreed on a leader.",
        _BY_CONTROLLER + " Without a controller, an election needs at least two members; three are recommended.",
        Trait.REPAIRED,
    )
    ELECTION_HELD = (
        "ElectionHeld",
        Severity.ERROR,
        "The controller holds the election of a leader group open, because no member can safely be appointed yet.",
        "The controller appoints a leader as soon as that is safe. If the finding stays, check that it runs.",
    )
    NO_LEADER = (
        "NoLeader",
        Severity.ERROR,
        "The pods of a leader group run, but none that works has the label habitat.sh/leader. Writes reach no pod.",
        "Check that the controller runs and reaches the Supervisors. The Events of the ring's Service say what it did.",
    )
    WAITING_FOR_DATA = (
        "WaitingForData",
        Severity.ERROR,
        "No member that has the data of a leader group is reachable. Another leader would erase that data.",
        "The group continues by itself when one of these copies is back: start its node, or scale up to its volume.",
        Trait.NEEDS_CONTROLLER,
    )
    WAITING_FOR_MAJORITY = (
        "WaitingForMajority",
        Severity.ERROR,
        "Half or more of the members of a leader group are unreachable. They may still run, and have a leader.",
        "The group continues by itself when those members are back, or when their pods are gone.",
        Trait.NEEDS_CONTROLLER,
    )
    WAITING_FOR_LEADER = (
        "WaitingForLeader",
        Severity.ERROR,
        "The Supervisor of a leader hangs. Its service may still accept writes, so no successor can be appointed.",
        "The group continues by itself when that Supervisor responds, or when its container has ended.",
        Trait.NEEDS_CONTROLLER,
    )
    DATA_IN_ANOTHER_GROUP = (
        "DataInAnotherGroup",
        Severity.ERROR,
        "An edit has moved the new pods of a workload to another leader group. They wait, and the old pods serve.",
        "Undo the edit, move the data, or start empty. The finding has the commands.",
        Trait.NEEDS_CONTROLLER,
    )
    WRONG_ROLE = (
        "WrongRole",
        Severity.ERROR,
        "A Supervisor has restarted while the leader changed, so its service has kept its old role.",
        (
            "The controller repairs this within seconds, unless the pod is the leader and has the only copy. Then "
            "stop the process of its service, which the Supervisor starts again in the right role."
        ),
        Trait.REPAIRED,
    )
    TOO_MANY_GROUPS = (
        "TooManyGroups",
        Severity.NOTE,
        "A ring has room for the records of about 100 groups of three. The next controller forgets the other groups.",
        "It then takes their Ready pods to have the data. Put new leader groups into other rings.",
    )
    DATA_LOST = (
        "DataLost",
        Severity.NOTE,
        "Within the last 24 hours, a leader group continued without its latest data.",
        "Check the data, and restore a backup if necessary.",
        Trait.WARNING_EVENT,
    )
    DATA_NOT_VERIFIED = (
        "DataNotVerified",
        Severity.NOTE,
        (
            "The controller cannot tell whether data was lost. The leader has changed while the controller was down or "
            "blocked, it has crashed seconds after a follower was deleted, or it reports an older position, as after a "
            "rollback of its volume."
        ),
        "Check that the service has its recent writes. If it does, no action is needed.",
        Trait.WARNING_EVENT,
    )
    MAJORITY_ON_ONE_NODE = (
        "MajorityOnOneNode",
        Severity.NOTE,
        (
            "One node runs most pods of a leader group or a clustered service. If that node fails, the other pods "
            "cannot elect a leader."
        ),
        (
            "If the new pod returns to that node, add topologySpreadConstraints for kubernetes.io/hostname, and check "
            "that its volume can move."
        ),
        Trait.NEEDS_CONTROLLER,
    )
    MAJORITY_IN_ONE_ZONE = (
        "MajorityInOneZone",
        Severity.NOTE,
        (
            "One zone has most pods of a leader group or a clustered service. If that zone fails, the other pods "
            "cannot elect a leader."
        ),
        f"Spread the pods over the zones: {_MAINTENANCE}#zones",
        Trait.STATUS_ONLY,
    )
    SYNCHRONOUS_PODS_TOGETHER = (
        "SynchronousPodsTogether",
        Severity.NOTE,
        (
            "Two pods of a group with synchronous replication share a node or a zone. If it fails while one of them "
            "leads, the group waits for it, because only those two may have the last write."
        ),
        f"Run three pods, each on its own node and in its own zone. To move a follower, see {_MAINTENANCE}#zones",
        Trait.STATUS_ONLY,
    )
    CRASH_LOOP = (
        "ServiceCrashLoop",
        Severity.ERROR,
        "A service keeps restarting. Its container keeps running, so Kubernetes shows no restarts.",
        (
            "Read the service's lines in the log: kubectl logs POD. If a new release is the cause, roll it back: "
            "kubectl rollout undo KIND/NAME."
        ),
        Trait.REPLACES_PODS,
    )
    BOUND_SERVICE_MISSING = (
        "BoundServiceMissing",
        Severity.ERROR,
        "A bind names a Service that does not exist. New pods wait for it, and running pods keep its last address.",
        "Create the Service, or correct its name in habitat.sh/bind.",
    )
    BOUND_SERVICE_HEADLESS = (
        "BoundServiceHeadless",
        Severity.ERROR,
        "A bind names a Service that has no cluster IP, so it has no stable address.",
        "Bind to a Service without clusterIP: None, or to the service group if the clients need each member.",
    )
    BOUND_PORT_MISSING = (
        "BoundPortMissing",
        Severity.ERROR,
        "A bind names a port that its Service does not have. New pods wait for it, and running pods keep the last one.",
        "Add the port to the Service, or correct habitat.sh/bind. It takes the Service's port, not its targetPort.",
    )
    BOUND_SERVICE_EMPTY = (
        "BoundServiceEmpty",
        Severity.ERROR,
        "A bind names a Service that leads to no pod, so connections to it fail.",
        "Start its pods, or correct its selector: kubectl describe service NAME.",
    )
    BOUND_SERVICE_IDLE = (
        "BoundServiceIdle",
        Severity.NOTE,
        "A bind names a Service whose workload an autoscaler, such as KEDA, has scaled to zero.",
        (
            "Connections fail until the autoscaler starts a pod. If it does not, check its triggers. If the consumers "
            "cannot wait, raise its minimum to 1."
        ),
    )
    BOUND_GROUP_WITHOUT_PEERS = (
        "BoundGroupWithoutPeers",
        Severity.ERROR,
        "A bind names a service group whose pods have no peers, so the consumer never learns of them.",
        (
            "Bind to their Service, as in habitat.sh/bind: NAME:service/SERVICE. Or set habitat.sh/discovery: managed "
            "on their pod template."
        ),
        Trait.REPLACES_PODS,
    )
    BOUND_GROUP_ELSEWHERE = (
        "BoundGroupElsewhere",
        Severity.ERROR,
        "A bind names a service group that runs only in another ring, so the consumer never finds its members.",
        (
            "Set habitat.sh/ring on the consumer to the provider's ring. Or bind to the provider's Service, as in "
            "habitat.sh/bind: NAME:service/SERVICE, which needs no shared ring."
        ),
        Trait.REPLACES_PODS,
    )
    BOUND_GROUP_DRAINS = (
        "BoundGroupDrains",
        Severity.NOTE,
        "A bind names a service group whose pods stay in members while they stop, even after their port has closed.",
        (
            "If the consumer's templates read members, and it does not check them itself, bind to their Service, as in "
            "habitat.sh/bind: NAME:service/SERVICE."
        ),
        Trait.STATUS_ONLY | Trait.REPLACES_PODS,
    )
    BOUND_GROUP_HAS_VERSIONS = (
        "BoundGroupHasVersions",
        Severity.NOTE,
        "A bind names a service group that runs several versions, so a preview is in members before its promotion.",
        "If the consumer's templates read members, bind to the Service, as in habitat.sh/bind: NAME:service/SERVICE.",
        Trait.STATUS_ONLY | Trait.REPLACES_PODS,
    )
    EXPORT_MISSING = (
        "BindExportMissing",
        Severity.ERROR,
        "A bind to a Service lacks a value that the package requires. Running pods keep the last, but new pods fail.",
        f"Start the provider in the same ring, or add the value to the consumer's configuration: {_SUPPLY_EXPORTS}",
    )
    FIRST_DEAD = (
        "BindFirstDead",
        Severity.ERROR,
        (
            "The member that a bind has as `first` is gone, and the controller cannot replace it. Templates that read "
            "`first` have a dead address."
        ),
        (
            "If a template reads it, restart these pods: kubectl rollout restart KIND/NAME. Another finding says what "
            "stops the controller."
        ),
        Trait.REPLACES_PODS | Trait.NEEDS_CONTROLLER,
    )
    PORTS_CLOSED = (
        "PortsClosed",
        Severity.ERROR,
        "A Ready pod gets traffic, but listens on none of its ports. Earlier pods of its workload did.",
        (
            "Read its log: kubectl logs POD. If a new release is the cause, roll it back: kubectl rollout undo "
            "KIND/NAME. Set habitat.sh/ready-port, so that such a pod does not become Ready."
        ),
        Trait.REPLACES_PODS,
    )
    PORTS_NOT_OPENED = (
        "PortsNotOpened",
        Severity.NOTE,
        (
            "A Ready pod listens on none of its ports, or not on one to which a Service leads. The service may listen "
            "only on loopback, or hang, or the port may be optional."
        ),
        (
            "If the service listens on another port, correct its configuration, or the containerPort and the Service's "
            "targetPort. If it listens on 127.0.0.1, configure it to listen on all addresses. Otherwise, read its log: "
            "kubectl logs POD. If no client needs the port, remove it from the Service and the container."
        ),
        Trait.REPLACES_PODS,
    )
    HEALTH_WARNING = (
        "HealthCheckWarning",
        Severity.NOTE,
        "The health-check hook of a service exits with 1, which is a warning. Its pod stays Ready.",
        "Correct what the hook reports in kubectl logs POD. The note can remain for a few minutes afterwards.",
    )
    NO_HEALTH_CHECK = (
        "NoHealthCheck",
        Severity.NOTE,
        "Nothing checks that a service works, so a rollout can replace working pods with broken ones.",
        "Declare the service's port in the container, or add a readiness probe or a health-check hook.",
        Trait.REPLACES_PODS,
    )
    DATA_AT_RISK = (
        "DataAtRisk",
        Severity.NOTE,
        (
            "Nothing is known to keep a follower from being Ready before it has the data. A rollout can make an empty "
            "member the leader, which the others then copy."
        ),
        (
            "Add a readiness probe with a command that fails until the member has caught up with its leader. "
            f"{_IF_STATELESS} See {_REPLICATION}"
        ),
    )
    IMAGE_FILES_HIDDEN = (
        "ImageFilesHidden",
        Severity.NOTE,
        "Injected emptyDirs may hide files of the image, because the pod has no complete copy of them.",
        "Act only if the service needs such files, for example a sup.toml, or what an install hook has written.",
        Trait.REPLACES_PODS,
    )
    LEADER_MAY_RESUME = (
        "LeaderMayResume",
        Severity.NOTE,
        (
            "The pods of a leader group keep the Supervisor's state on a volume, and have no script that discards it. "
            "A leader whose container restarts then leads again with older data, which the others copy."
        ),
        "Replace the pods with a rollout. The finding has the command, and names a change if they need one first.",
        Trait.NEEDS_CONTROLLER,
    )
    NO_RESTART_SCRIPT = (
        "NoRestartScript",
        Severity.NOTE,
        (
            "The pods of a leader group lack the restart script, or a part of it. While the controller is down, a "
            "restarted container can elect itself without its data, and the others then copy it."
        ),
        "Replace the pods with a rollout. The finding has the command, and names a change if they need one first.",
        Trait.STATUS_ONLY | Trait.NEEDS_CONTROLLER,
    )
    UNORDERED_MEMBER_IDS = (
        "UnorderedMemberIds",
        Severity.NOTE,
        (
            "Pods of a leader group are from before version 0.10.0, so their member ids are not ordered by age. While "
            "the controller is down, a new or rebooted pod can win an election without the latest data."
        ),
        "No restart is needed. The next rollout of the workload ends this note.",
        Trait.STATUS_ONLY,
    )
    SHORT_LIVENESS_PROBE = (
        "ShortLivenessProbe",
        Severity.NOTE,
        (
            "A pod with data has the short liveness probe of an earlier version. It restarts a container that is only "
            "slow, which loses the data in memory."
        ),
        "Replace the pods with a rollout. The finding has the command.",
        Trait.STATUS_ONLY | Trait.NEEDS_CONTROLLER,
    )
    REPLICATION_NOT_DECLARED = (
        "ReplicationNotDeclared",
        Severity.NOTE,
        (
            "Nothing says whether the followers of a leader group replicate. Its readiness command may not check that, "
            "and followers that are slow at their first start count as passive, so one without the data can lead."
        ),
        (
            'If a follower is Ready only when it has the data, set habitat.sh/checks-replication: "true" on the '
            f"running pods, and then on the pod template. {_IF_STATELESS} See {_REPLICATION}"
        ),
        Trait.STATUS_ONLY,
    )
    UNSAFE_FAILOVER = (
        "UnsafeFailover",
        Severity.NOTE,
        (
            "A setting lets a leader group lose writes that it could keep: its Supervisors elect, its leader needs no "
            "follower, its package has a suitability hook, or a crashed leader restarts at once."
        ),
        "The finding names the setting to change.",
        Trait.STATUS_ONLY,
    )
    NO_DATA_VOLUME = (
        "NoDataVolume",
        Severity.NOTE,
        "A leader group, or a public plan with data, has no persistent volume, so its data is lost when all pods stop.",
        (
            f"Move the data to a volume: {MOVE_TO_VOLUME}. If the data may be lost, as that of a cache with one pod, "
            'set habitat.sh/stateless: "true".'
        ),
        Trait.STATUS_ONLY,
    )
    NO_APPEND_ONLY_FILE = (
        "NoAppendOnlyFile",
        Severity.NOTE,
        "Redis has a persistent volume, but saves only snapshots there, so a power failure loses its recent writes.",
        (
            "Convert the data before you turn on appendonly, because that setting alone erases it: "
            f"{DOCS_URL}/redis.md#keep-the-writes-of-redis"
        ),
        Trait.STATUS_ONLY,
    )
    DEFAULT_MOVES_GROUP = (
        "DefaultMovesGroup",
        Severity.NOTE,
        (
            "A default of the namespace or the policy has changed, so the next pods of a workload with data would be "
            "in another group. If you may not read the policy, only the namespace's current defaults are checked."
        ),
        (
            "Undo that change before any pod is replaced. Or move the group on purpose: "
            f"{DOCS_URL}/rings.md#move-a-group-to-another-ring"
        ),
        Trait.STATUS_ONLY,
    )
    PLAN_FAILS = (
        "LeaderPlanFails",
        Severity.NOTE,
        "A leader group runs the hooks of a public plan that does not survive a change of leader.",
        "Back up the data before the leader changes. The finding says how to get a working service.",
    )
    DATA_NOT_ON_CLAIM = (
        "DataNotOnClaim",
        Severity.NOTE,
        "The pods of a service with data have a PVC, but it is not mounted at or above the service's data directory.",
        (
            "If the service keeps its data in another directory, change nothing. Otherwise, save the data, because a "
            "rollout deletes it. Then name an empty volume in habitat.sh/data-volume, and restore the data."
        ),
    )
    DATA_IN_VAR = (
        "DataInVar",
        Severity.NOTE,
        "A public plan keeps its data in the directory var, and the pod's volume has only the data directory.",
        (
            "Save the data, because the next rollout erases it. Then run `habitat-webhook new` with --keep-var, and "
            "restore the data."
        ),
    )
    CLUSTER_PLAN_FAILS = (
        "ClusterPlanFails",
        Severity.NOTE,
        "Several pods run a public plan that clusters itself, but not in the shape that it needs.",
        "Back up the data. Create a cluster with `habitat-webhook new --clustered --name NAME`, and restore it there.",
        Trait.WARNING_EVENT,
    )
    MEMBER_COUNT_DIFFERS = (
        "MemberCountDiffers",
        Severity.NOTE,
        "A cluster has another number of pods than its variable CLUSTER_MEMBERS lists, as after `kubectl scale`.",
        (
            "Unless a pod is being replaced, scale the StatefulSet back to the number of members. Then add or remove "
            f"one member at a time: {DOCS_URL}/clustered-services.md#what-stays-your-work"
        ),
    )
    MEMBERS_NOT_RESOLVED = (
        "MembersNotResolved",
        Severity.ERROR,
        "Pods have habitat.sh/resolve-members, but the Service that gives them their names is missing or unfit.",
        "Apply that Service with a selector for these pods, clusterIP: None, and publishNotReadyAddresses: true.",
    )
    UNKNOWN_OWNER = (
        "UnknownOwner",
        Severity.NOTE,
        "A leader group has an owner whose releases the controller may not recognize, so an edit can lose its data.",
        (
            "Back up the data before you change the ring, the service, or the group. Or use a Deployment, a "
            "StatefulSet, or an Argo Rollout."
        ),
        Trait.STATUS_ONLY,
    )
    SHARED_GROUP = (
        "SharedGroup",
        Severity.NOTE,
        "The pods of several workloads are in one leader group, so each workload is a copy of the others.",
        (
            "That is right while you move a group to another workload. For separate services, delete the later "
            "workload, and create it again with another habitat.sh/group."
        ),
        Trait.STATUS_ONLY,
    )
    NO_BUDGET = (
        "NoDisruptionBudget",
        Severity.NOTE,
        "No PodDisruptionBudget selects the pods of a leader group or a cluster, so drains can stop them all at once.",
        f"Create a PodDisruptionBudget with maxUnavailable: 1 that selects these pods. {_IF_STATELESS}",
    )
    WEAK_BUDGET = (
        "WeakDisruptionBudget",
        Severity.NOTE,
        (
            "The PodDisruptionBudget of a leader group or a cluster lets drains evict so many pods at once that no "
            "majority remains. Its limit is too loose, or it has unhealthyPodEvictionPolicy: AlwaysAllow."
        ),
        "Give the budget maxUnavailable: 1, and remove its unhealthyPodEvictionPolicy. That restarts no pod.",
    )
    DRAIN_BLOCKED = (
        "DrainBlocked",
        Severity.NOTE,
        (
            "A drain would never finish, because a PodDisruptionBudget allows no eviction, or waits for a broken pod, "
            "or because several budgets select one pod."
        ),
        "Give each pod one budget that selects its whole workload, and repair pods that are not Ready.",
        Trait.STATUS_ONLY,
    )
    KARPENTER_DELETES_DATA = (
        "KarpenterDeletesData",
        Severity.NOTE,
        "A pod keeps its data on an injected emptyDir. Karpenter can evict the pod, which deletes the data.",
        (
            "Move the data to a PersistentVolumeClaim. Until then, annotate the pod and its template with "
            'karpenter.sh/do-not-disrupt: "true". Changing the template replaces the pod, so save its data first.'
        ),
        Trait.STATUS_ONLY,
    )
    CONTROLLER_BLOCKED = (
        "ControllerBlocked",
        Severity.ERROR,
        (
            "The controller cannot connect to Supervisors. New pods join the ring, but those that bind to a Service "
            "cannot start, and a split ring stays split."
        ),
        (
            "Allow TCP ports 9631 and 9638 from the controller's pods, and 9639 for discovery services. For a "
            f"NetworkPolicy, see {_NETWORK_POLICY}"
        ),
    )
    MANY_FORMER_MEMBERS = (
        "ManyFormerMembers",
        Severity.NOTE,
        "A Supervisor never forgets a member. Each one slows down gossip, and takes CPU time and memory in every pod.",
        (
            "Services still work. Pods with habitat.sh/discovery: services leave no former members. Only a move to a "
            f"fresh ring removes those that exist, see {_OLD_RINGS} for both."
        ),
    )
    STORED_ONLY_IN_RING = (
        "StoredOnlyInRing",
        Severity.NOTE,
        "Applied values and uploaded files override the manifest, and end with the ring's last pod.",
        (
            "To keep them, move values to habitat.sh/config-map or habitat.sh/config-secret, and files to "
            f"habitat.sh/files-secret: {DOCS_URL}/configuration.md#move-them-into-the-manifest"
        ),
        Trait.STATUS_ONLY | Trait.REPLACES_PODS,
    )
    MAY_LACK_APPLIED_VALUES = (
        "MayLackAppliedValues",
        Severity.NOTE,
        (
            "A service may run without the values of hab config apply, although its Supervisor has them. Its pod did "
            "not wait for the ring, and its package has an init or reconfigure hook."
        ),
        (
            "Restart the workload. Its new pods start with the values, unless habitat.sh/wait-for-ring is false. If "
            "that rollout would stop all pods of the ring at once, move the values into the manifest instead: "
            f"{DOCS_URL}/configuration.md#if-a-pod-does-not-wait"
        ),
        Trait.STATUS_ONLY | Trait.REPLACES_PODS,
    )
    RESPONSE_TOO_LARGE = (
        "ResponseTooLarge",
        Severity.ERROR,
        (
            "A Supervisor remembers too many former members for the controller, or has megabytes of configuration. The "
            "controller neither heals it nor keeps its binds current."
        ),
        f"Replace the pod, which drops the services of former members. Then move to a fresh ring: {_OLD_RINGS}",
    )
    GATEWAY_CLOSED = (
        "GatewayClosed",
        Severity.ERROR,
        (
            "The HTTP gateway of Supervisors does not respond to the controller. New pods join the ring, but those "
            "that bind to a Service cannot start, and a split ring stays split."
        ),
        (
            "If the Supervisor's args have --http-disable, or --ca-certs with --key and --certs, remove these flags. "
            "The managed token then keeps the gateway closed to other pods. Otherwise, a "
            f"NetworkPolicy may reject the connections. See {_NETWORK_POLICY}"
        ),
        Trait.REPLACES_PODS,
    )
    GATEWAY_GUARDED = (
        "GatewayGuarded",
        Severity.NOTE,
        (
            "The HTTP gateway of Supervisors needs a token, which the controller does not have. New pods still join, "
            "but a split ring stays split, and no pod gets the leader label."
        ),
        (
            "With the token, the controller cannot heal the ring, label or hand over leaders, or detect crash loops. "
            "If you need these, remove habitat.sh/gateway-auth-secret. The pods then get the managed token."
        ),
        Trait.STATUS_ONLY | Trait.REPLACES_PODS,
    )
    TOKEN_REFUSED = (
        "GatewayTokenRefused",
        Severity.ERROR,
        "Gateways refuse the controller's managed token, so their ring does not heal, and no leader label moves.",
        (
            "If the master key was replaced, restore it. If the controller was rolled back, upgrade it. Otherwise, "
            "delete the Secret habitat-ring-RING-gateway-token, and replace the pods one at a time, the leader last. "
            f"See {_CLOSE_GATEWAY}"
        ),
        Trait.REPLACES_PODS,
    )
    SECRET_EXPOSED = (
        "SecretExposed",
        Severity.NOTE,
        "Any pod that reaches a Supervisor's HTTP gateway can read configuration that comes from a Secret.",
        (
            "Unless a NetworkPolicy protects these gateways, remove habitat.sh/gateway-auth: none from their pod "
            f"templates, namespace, or policy, and replace the pods. See {_CLOSE_GATEWAY}"
        ),
        Trait.REPLACES_PODS,
    )
    GATEWAY_LEFT_OPEN = (
        "GatewayLeftOpen",
        Severity.NOTE,
        (
            "Version 0.11.0 has ignored a default for gateway-auth, because the pod might fail with it. Any pod can "
            "read this service's configuration from its HTTP gateway."
        ),
        (
            "If `habitat-webhook explain KIND/NAME` names a conflict, remove it. Then replace the pods. "
            f"See {_CLOSE_GATEWAY}"
        ),
        Trait.STATUS_ONLY | Trait.REPLACES_PODS,
    )
    KEY_UNKNOWN = (
        "RingKeyUnknown",
        Severity.NOTE,
        "The controller does not have the ring's key, so it cannot send messages to the Supervisors.",
        (
            f"{WITHOUT_KEY} For a managed key, add the ring's name to the Helm value rings.adoptKeys. For your own "
            "key, name its Secret in habitat.sh/ring-key, and let the controller read it. See "
            f"{DOCS_URL}/security.md#use-your-own-key"
        ),
        Trait.STATUS_ONLY,
    )
    NOTHING_TO_JOIN = (
        "NothingToJoin",
        Severity.ERROR,
        "Pods with discovery dns cannot start, because no pod with discovery managed is ready in their ring.",
        "Add such a pod to the ring. The others start when it is ready.",
    )
    NO_IPV4 = (
        "NoIPv4",
        Severity.ERROR,
        "A running pod has no IPv4 address. Supervisors need one, so the pod is in no peer list.",
        "Run the pod in a cluster with IPv4 or dual-stack networking.",
    )
    NOT_INJECTED = (
        "NotInjected",
        Severity.ERROR,
        "A pod has the label habitat.sh/ring, but was not injected. The ring's Service still selects it.",
        "Remove the label, and set the annotation habitat.sh/ring on the pod template.",
    )
    LABEL_REMOVED = (
        "LabelRemoved",
        Severity.ERROR,
        "An injected pod has lost its label habitat.sh/ring or habitat.sh/service, so its peer list is not updated.",
        "Delete the pod if a workload replaces it: the new one has its labels. Otherwise, set the label again.",
        Trait.REPLACES_PODS,
    )
    NOT_A_RING = (
        "NotARing",
        Severity.ERROR,
        "The label habitat.sh/ring of a pod is not a valid name, so the pod is in no ring.",
        "Remove the label, and set the annotation habitat.sh/ring on the pod template.",
    )
    NOT_SHARED = (
        "RingNotShared",
        Severity.ERROR,
        "A pod names a ring of another namespace that is not shared with its own, so it gets no key and no peers.",
        (
            "Name a ring of the pod's own namespace, or ask the platform team to share the ring in the Helm value "
            "rings.shared."
        ),
    )
    NAMESPACE_NOT_WATCHED = (
        "NamespaceNotWatched",
        Severity.ERROR,
        (
            "The installation is limited to other namespaces. Here, new pods are not injected, running pods get no "
            "peers and no new leader, and no bind or shared ring is delivered from here."
        ),
        "Ask the platform team to add the namespace to the Helm value watchNamespaces.",
    )
    INJECTION_OFF = (
        "InjectionOff",
        Severity.ERROR,
        (
            "A workload needs injection, but its namespace lacks the label, or injection was turned off while its pods "
            "ran. New pods get no license, ring, configuration, or data volume. Only `doctor` reads the policy."
        ),
        (
            "Label the namespace habitat.sh/injection=enabled, also in its manifest, or correct the policy. Then save "
            "the data of each pod that is not injected, and replace that pod. If a workload needs no injection, remove "
            "its annotations."
        ),
    )
    PERMISSION_MISSING = (
        "PermissionMissing",
        Severity.ERROR,
        "The webhook or the controller lacks a permission, so pods may not start, and leaders may not be replaced.",
        f"Apply the installation again. See {DOCS_URL}/install.md#restore-its-permissions",
    )
    NOT_INJECTED_HERE = (
        "NotInjectedHere",
        Severity.NOTE,  # A test pod cannot show whether the namespace is excluded on purpose.
        "Pods ask to be injected, but a test pod shows that the webhook injects none in their namespace.",
        (
            "A restart does not help. The namespace is probably not in the Helm value watchNamespaces. Or the webhook "
            "is down or missing, or its policy excludes it. Ask the platform team to run `habitat-webhook check`."
        ),
    )
    SERVICE_MISSING = (
        "ServiceMissing",
        Severity.ERROR,
        "The Service of a ring is missing, so its DNS name does not resolve.",
        _BY_CONTROLLER,
        Trait.REPAIRED,
    )
    SERVICE_FOREIGN = (
        "ForeignService",
        Severity.ERROR,
        "A Service that the controller did not create has the name of the ring's Service.",
        "Give the ring another name, or delete the Service if nothing else uses it.",
    )
    SERVICE_DRIFTED = (
        "ServiceDrifted",
        Severity.ERROR,
        "The Service of a ring was changed.",
        _BY_CONTROLLER + " If it keeps changing, look for the cause, such as a GitOps tool.",
        Trait.REPAIRED,
    )
    KEY_MISSING = (
        "RingKeyNotMade",
        Severity.ERROR,
        "The Secret with the managed key of a ring is missing.",
        (
            "The controller creates it within seconds, but waits while pods of the ring run without a key. If it "
            "cannot, an Event WriteRefused or RingKeyMissing says why: kubectl get events."
        ),
        Trait.REPAIRED,
    )
    WAITS_FOR_KEY = (
        "WaitsForKey",
        Severity.ERROR,
        "A pod cannot start, because the Secret with the managed key of its ring is missing.",
        "Follow the advice about the Secret. The pod starts about 10 seconds after the Secret exists.",
    )
    KEYS_DIFFER = (
        "KeysDiffer",
        Severity.ERROR,
        "Some pods of a ring have a different key from the others, or none. They cannot join each other.",
        (
            "Delete pods that wait for a key: the new ones start without it, unless an annotation, a default or a "
            "policy requires it. To give all pods a key, scale the ring's workloads to 0, and up again when all pods "
            f"are gone. {_LOSES_DATA}"
        ),
    )
    NO_KEY = (
        "NoRingKey",
        Severity.NOTE,
        "The ring runs without a key, so new pods get none either. Anyone who can reach port 9638 of a pod can join.",
        (
            "To give the ring a key, remove habitat.sh/ring-key: none if it is set. Then scale the ring's workloads to "
            f"0, and up again when all pods are gone. {_LOSES_DATA}"
        ),
    )
    INVALID_CONFIGURATION = (
        "InvalidConfiguration",
        Severity.ERROR,
        (
            "The Supervisor cannot read this user.toml. With invalid TOML, new pods fail. If the file is not UTF-8, "
            "the Supervisor ignores it, and with config-update: live, all pods get the package's defaults."
        ),
        "Correct it, or revert the change.",
    )
    CONFIGURATION_MISSING = (
        "ConfigurationMissing",
        Severity.ERROR,
        "The ConfigMap or Secret with a pod's configuration, files or variables is missing, or has no key user.toml.",
        "Restore it, or correct its name in the pod template.",
    )
    CONFIGURATION_NEEDS_SUPERVISOR_2 = (
        "ConfigurationNeedsSupervisor2",
        Severity.NOTE,
        "A user.toml has syntax of TOML 1.1, and it is not known that all of its Supervisors have version 2.",
        "Write it as TOML 1.0, which every Supervisor reads. With 1.6, no new pod starts.",
    )
    CONFIGURATION_NOT_CHECKED = (
        "ConfigurationNotChecked",
        Severity.NOTE,
        "A user.toml is too large to be checked for mistakes. Its pods still get it.",
        "Check it with a TOML parser before you apply it, or move its bulk into files.",
    )
    CONFIG_VARIABLE_OVERRIDDEN = (
        "ConfigVariableOverridden",
        Severity.NOTE,
        (
            "A user.toml sets a key that habitat.sh/config-from-env names, so the variable has no effect. Only inject "
            "and explain report this, if their input has both."
        ),
        "Remove the setting from user.toml, or from the annotation.",
    )
    CONFIG_VARIABLE_UNTYPED = (
        "ConfigVariableUntyped",
        Severity.NOTE,
        'A ConfigMap or a Secret gives a setting of habitat.sh/config-from-env the text "false", and not the boolean.',
        "Append :boolean to the variable in habitat.sh/config-from-env, or :string if a template compares the text.",
        Trait.REPLACES_PODS,
    )
    PASSWORDS_DIFFER = (
        "PasswordsDiffer",
        Severity.ERROR,
        "New members of a PostgreSQL group have another password than their leader, so they cannot log in to it.",
        f"Put the new password into the leader's Secret, too: {DOCS_URL}/passwords.md#if-the-secret-gets-another-name",
    )
    CONFIGURATION_STALLS = (
        "ConfigurationStalls",
        Severity.ERROR,
        "Services do not stay up with a changed configuration, so the change has stopped at the first pods.",
        "Read kubectl logs POD, and revert or correct the change.",
    )
    CONFIGURATION_OUTDATED = (
        "ConfigurationOutdated",
        Severity.NOTE,
        "Pods keep the configuration and the files that they copied when they started.",
        "Start a rollout.",
        Trait.REPLACES_PODS | Trait.NEEDS_CONTROLLER,
    )
    ROLLOUT = (
        "ConfigurationRollsOut",
        Severity.NOTE,
        "A changed configuration is being rolled out: some pods of the ring still have the old version.",
        "",
        Trait.STATUS_ONLY,
    )
    CHANGING = (
        "RingChanging",
        Severity.NOTE,
        "Pods are starting or terminating, or a leader is handing over, and the ring has not caught up yet.",
        "",
        Trait.STATUS_ONLY,
    )
    PARTIAL_VIEW = (
        "SeenInPart",
        Severity.NOTE,
        "The ring may have pods in other namespaces. Without them, dead addresses and groups are not reported.",
        "Run the command with -A. This requires permission to list pods in all namespaces.",
        Trait.STATUS_ONLY,
    )
    DEFAULT_RING_SHARED = (
        "DefaultRingShared",
        Severity.NOTE,
        (
            "The namespace keeps the ring default of an earlier version. Each pod in it can read the secrets of the "
            "other workloads, and change their settings."
        ),
        f"Give each service group a ring of its own: {DOCS_URL}/rings.md#separate-the-workloads-of-a-namespace",
        Trait.STATUS_ONLY,
    )
    RING_EMPTY = (
        "RingEmpty",
        Severity.NOTE,
        "A ring has a Service, but no pods. The Service stays if it names a managed key, or data on claims.",
        "To remove the Service and the Secrets of rings that you no longer need, run: habitat-webhook ring prune",
        Trait.STATUS_ONLY,
    )
