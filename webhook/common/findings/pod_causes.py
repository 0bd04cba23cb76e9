"""Declare the causes of a pod that is not ready."""

from enum import Enum

from webhook.common.findings.links import DOCS_URL
from webhook.common.findings.model import FindingKind, Severity, Trait

_READ_LOG = "Read the end of its log: kubectl logs POD -c CONTAINER, with --previous after a restart."
_DESCRIBE = "kubectl describe pod shows the details."


class Cause(FindingKind, Enum):
    """The kinds of findings about pods that are not ready. docs/reference/findings.md lists them."""

    NO_HABITAT = (
        "NoHabitatInImage",
        Severity.ERROR,
        "The container does not start a Supervisor. The webhook configures the one in the image, and does not add one.",
        (
            "Check that the container's entrypoint or command can run on its node, and starts the Supervisor. If the "
            "image lacks Habitat, build one with `habitat-webhook image ORIGIN/NAME`."
        ),
    )
    UNKNOWN_BIND = (
        "UnknownBind",
        Severity.ERROR,
        "A pod binds a name that its package does not declare, so the Supervisor exits.",
        "Remove the bind from habitat.sh/bind, or correct its name: the package's plan lists its binds.",
    )
    MISSING_BIND = (
        "MissingBind",
        Severity.ERROR,
        "The package requires a bind that the pod does not set, so the Supervisor exits.",
        "Add it to habitat.sh/bind as NAME:service/SERVICE, where SERVICE is the Kubernetes Service of the provider.",
    )
    WAITS_FOR_BIND = (
        "WaitsForBind",
        Severity.ERROR,
        "The service starts only when all that it binds to is available.",
        (
            "Check the provider's name in habitat.sh/bind. Start the provider, in the same ring if the bind names a "
            "group. If it runs, check that the controller runs and can reach both pods. If the service works without "
            "it, set habitat.sh/binding-mode: relaxed."
        ),
    )
    NO_QUORUM = (
        "NoQuorum",
        Severity.ERROR,
        "A member of a leader group waits for an election, and too few members take part in it.",
        "Allow UDP and TCP port 9638 between the members. A single member leads only if the controller can reach it.",
    )
    LICENSE = (
        "LicenseNotAccepted",
        Severity.ERROR,
        "Chef's license is not accepted, so the Supervisor exits.",
        "Set habitat.sh/license: accept-no-persist.",
    )
    ARGUMENTS = (
        "BadArguments",
        Severity.ERROR,
        "The Supervisor rejects its command line or an environment variable, and exits.",
        "Correct the flag that the finding names. The Supervisor in the image may be too old for it.",
    )
    PEER = (
        "UnresolvedPeer",
        Severity.ERROR,
        "The Supervisor cannot resolve the name of a peer, so it exits.",
        "Correct habitat.sh/peer. If habitat.sh/peers was edited manually, delete the pod.",
    )
    RING_KEY = (
        "BadRingKey",
        Severity.ERROR,
        "The Supervisor cannot use its ring key, so it exits.",
        "Store all four lines of the key file in the Secret. `hab ring key export` prints them.",
    )
    NOT_WRITABLE = (
        "FolderNotWritable",
        Severity.ERROR,
        "The Supervisor cannot write to a directory that it needs.",
        f"Check the pod's user and its volumes. See {DOCS_URL}/what-is-injected.md#users-and-security-contexts",
    )
    SERVICE_USER = (
        "ServiceUserMissing",
        Severity.ERROR,
        "The package or the pod names a user or group that the image does not have.",
        "Export the image again with that user or group, or name another one in pkg_svc_user or runAsGroup.",
    )
    NOT_LOADED = (
        "ServiceNotLoaded",
        Severity.ERROR,
        "The Supervisor runs without its service, because it cannot read the service's settings.",
        "Correct the configuration, then delete the pod: the Supervisor does not try again.",
    )
    TEMPLATE = (
        "BadTemplate",
        Severity.ERROR,
        "A template of the package cannot be parsed or rendered, so a hook or a configuration file is missing.",
        "Correct that file in the plan, and build a new release. An error at its end means an unclosed block.",
        Trait.REPLACES_PODS,
    )
    INSTALL_HOOK = (
        "InstallHookFails",
        Severity.ERROR,
        "An install hook that has not run in the image's build fails in the container, so the service does not start.",
        (
            "Read the lines with hook[install] in kubectl logs POD. If the hook needs root or a writable root file "
            "system, build the image with `hab pkg export container`, which runs it beforehand."
        ),
    )
    OTHER_GROUP = (
        "ServiceGroupDiffers",
        Severity.ERROR,
        "The image's sup.toml or entrypoint sets a service group that the probes and the controller do not know.",
        (
            "The image's sup.toml or entrypoint sets that group. Move all its service settings to annotations: with "
            "habitat.sh/group, Supervisor 2 ignores those in sup.toml."
        ),
    )
    CONFIG_VARIABLE = (
        "ConfigVariableUnusable",
        Severity.ERROR,
        "A variable that habitat.sh/config-from-env names is not set or cannot be passed on, so the container exits.",
        (
            "Correct the Secret or ConfigMap that supplies it. The next restart of the container reads it again. All "
            "values must be UTF-8, and fit into 128 KiB together. A boolean is true or false, and a number is written "
            "like 8080 or -0.5, without spaces or a line break."
        ),
    )
    SERVICE_FAILS = (
        "ServiceFails",
        Severity.ERROR,
        "The service or one of its hooks fails, and the Supervisor keeps restarting it.",
        "Read the service's own lines in the log: kubectl logs POD -c CONTAINER.",
        Trait.REPLACES_PODS,
    )
    STARTUP_PROBE = (
        "StartupProbeFails",
        Severity.ERROR,
        "The service runs, but the injected startup probe does not pass, so the pod does not become Ready.",
        (
            "Run `kubectl exec POD -c CONTAINER -- netstat -ltn` to see where the service listens. The ports 9631, "
            "9632, and 9638 are the Supervisor's. "
            "If the service listens on 127.0.0.1, configure it to listen on all addresses, because no client can reach "
            "it either. If it listens on another port, correct its configuration. To keep that port instead, first "
            "set the Service's targetPort to the name of the container's port, so that the old pods keep serving. "
            "Then change the containerPort, and habitat.sh/ready-port if it is a number. If the service has no port, "
            "set habitat.sh/ready-port: none."
        ),
        Trait.REPLACES_PODS,
    )
    PORT_TAKEN = (
        "PortTaken",
        Severity.ERROR,
        "Another process uses a port that the Supervisor needs, so the Supervisor exits.",
        "With hostNetwork, run one such pod per node. Otherwise, check which other container of the pod uses the port.",
    )
    PACKAGE = (
        "PackageNotInImage",
        Severity.ERROR,
        "The package is not in the image, and the Supervisor tries to download it.",
        "Correct habitat.sh/package, or use an image that has the package.",
    )
    MEMORY = (
        "OutOfMemory",
        Severity.ERROR,
        "The kernel killed the container or its Supervisor, which usually means that the memory limit was reached.",
        "Raise resources.limits.memory.",
    )
    SLOW_START = (
        "StartTimesOut",
        Severity.ERROR,
        "The Supervisor does not start in time, so its launcher exits. The node is busy, or the CPU limit is low.",
        "Raise the CPU limit, or set HAB_LAUNCH_SUP_CONNECT_TIMEOUT_SECS above the injected 60 in the container's env.",
    )
    STOPPED = (
        "StoppedFromOutside",
        Severity.ERROR,
        "The Supervisor was stopped, but its pod was not deleted. The kubelet does this when a liveness probe fails.",
        "kubectl describe pod names the probe.",
    )
    EXITS = (
        "SupervisorExits",
        Severity.ERROR,
        "The Supervisor keeps exiting or crashing, and no more specific cause was recognized.",
        _READ_LOG,
    )
    OTHER_CONTAINER = (
        "OtherContainerFails",
        Severity.ERROR,
        "Another container of the pod fails, so the pod is not ready.",
        "Read the log of that container: kubectl logs POD -c NAME, with --previous after a restart.",
    )
    REFERENCE = (
        "ReferenceMissing",
        Severity.ERROR,
        "A Secret, ConfigMap or claim that the pod needs is missing, or lacks a key. The pod starts once it exists.",
        "Create it, or correct the annotation that names it. " + _DESCRIBE,
    )
    TOKEN_EMPTY = (
        "GatewayTokenEmpty",
        Severity.ERROR,
        "An empty token of the gateway stops the Supervisor. With a space or a line break in it, no probe passes.",
        (
            "Store your own token as one word, as in kubectl create secret generic NAME --from-literal=token=WORD, and "
            "then delete the pod. For the managed token, delete the Secret habitat-ring-RING-gateway-token, which the "
            "controller creates again."
        ),
    )
    TOKEN_MISSING = (
        "GatewayTokenMissing",
        Severity.ERROR,
        "A pod cannot start, because the Secret with its managed gateway token is missing.",
        (
            "Do not create it: the controller does. Check that it runs, and is as new as the webhook. If the API "
            "server refuses the Secret, an Event of this name says why."
        ),
    )
    IMAGE = (
        "ImageNotPulled",
        Severity.ERROR,
        "The node cannot pull the image.",
        "Correct the image's name or the pull secret. " + _DESCRIBE,
    )
    NOT_CREATED = (
        "ContainerNotCreated",
        Severity.ERROR,
        "The container runtime cannot start the container.",
        _DESCRIBE,
    )
    NOT_READY = (
        "NotReady",
        Severity.NOTE,
        "A pod takes longer than usual to become ready. The finding quotes Kubernetes, and the pod's output.",
        "kubectl describe pod POD has all Events. If a container has started, read its log: kubectl logs POD.",
        Trait.STATUS_ONLY,
    )
