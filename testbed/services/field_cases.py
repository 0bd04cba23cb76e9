"""Declare the pods in which `fields.py` compares a service with an ordinary program, and what may differ.

The names in `shows` and `differs` are those of the facts that fields.sh prints.
"""

from collections.abc import Collection
from dataclasses import dataclass, field

from testbed.node.pods import Manifest
from webhook.common.findings.apply_warnings import ApplyWarning

ROOT, RESTRICTED = "root", "restricted"
OTHER_USER = ("user", "groups", "capabilities")
"""These facts differ whenever the Supervisor changes the user."""


@dataclass(frozen=True, slots=True)
class Case:
    """Fields of a pod and of its container.

    The fields must change the facts in `shows` for an ordinary program, which proves that the script observes them.
    Exactly the facts in `differs` are different for a service, and `kubectl apply` prints exactly the `warnings`.
    """

    pod: Manifest = field(default_factory=dict)
    container: Manifest = field(default_factory=dict)
    shows: Collection[str] = ()
    differs: Collection[str] = ()
    warnings: Collection[ApplyWarning] = ()


def _secret(mode: int, security: Manifest) -> tuple[Manifest, Manifest]:
    volume = {"name": "secret", "secret": {"secretName": "fields", "defaultMode": mode}}
    mount = {"name": "secret", "mountPath": "/secret"}
    return {"securityContext": security, "volumes": [volume]}, {"volumeMounts": [mount]}


def _capabilities(**lists: list[str]) -> Manifest:
    return {"securityContext": {"capabilities": lists}}


_SCRATCH = {"name": "scratch", "mountPath": "/scratch"}
_PROBE = {"exec": {"command": ["true"]}}
_COMMON = (
    {
        "hostname": "named",
        "subdomain": "fields",
        "setHostnameAsFQDN": False,
        "hostAliases": [{"ip": "192.0.2.1", "hostnames": ["alias.example"]}],
        "dnsPolicy": "ClusterFirst",
        "dnsConfig": {"searches": ["search.example"]},
        "serviceAccountName": "default",
        "automountServiceAccountToken": False,
        "enableServiceLinks": False,
        "securityContext": {"sysctls": [{"name": "net.ipv4.ip_local_port_range", "value": "20000 30000"}]},
        "volumes": [{"name": "scratch", "emptyDir": {}}],
        "initContainers": [{"name": "init", "command": ["touch", "/scratch/init"], "volumeMounts": [_SCRATCH]}],
    },
    {
        "workingDir": "/scratch",
        "env": [
            {"name": "LITERAL", "value": "text"},
            {"name": "HOME", "value": "/scratch"},
            {"name": "FROM_FIELD", "valueFrom": {"fieldRef": {"fieldPath": "metadata.namespace"}}},
            {"name": "FROM_LIMIT", "valueFrom": {"resourceFieldRef": {"resource": "limits.memory"}}},
            {"name": "FROM_SECRET", "valueFrom": {"secretKeyRef": {"name": "fields", "key": "key"}}},
        ],
        "envFrom": [{"secretRef": {"name": "fields"}}],
        "resources": {"limits": {"memory": "256Mi"}},
        "volumeMounts": [_SCRATCH],
        "lifecycle": {"postStart": {"exec": {"command": ["touch", "/scratch/post-start"]}}},
        "startupProbe": _PROBE,
        "readinessProbe": _PROBE,
        "livenessProbe": _PROBE,
        "securityContext": {
            "allowPrivilegeEscalation": False,
            "readOnlyRootFilesystem": True,
            "seccompProfile": {"type": "RuntimeDefault"},
        },
    },
)
_COMMON_FACTS = ("variables", "home", "directory", "hostname", "hosts", "resolver", "sysctl", "memory", "root-mount")
_COMMON_FACTS += ("scratch", "token")
_GROUPS = {"fsGroup": 2000, "supplementalGroups": [3000], "runAsGroup": 4000, "supplementalGroupsPolicy": "Merge"}
_GROUP_OF_THE_IMAGE = 999
"""With a group that the image lacks, a root Supervisor does not start its service."""
_FIRST_PROCESS = (
    {"shareProcessNamespace": True},
    {
        "stdin": True,
        "stdinOnce": True,
        "tty": True,
        "env": [{"name": "PATH", "value": "/from-the-pod:/bin"}, {"name": "OF_THE_PACKAGE", "value": "pod"}],
    },
)
_FIRST_PROCESS_FACTS = ("stdin", "terminal", "path", "package-variable")
_FOR_THE_SUPERVISOR = ["CHOWN", "DAC_OVERRIDE", "FOWNER", "SETGID", "SETUID"]

BASELINE = "no-fields"
CASES = {
    ROOT: {
        BASELINE: Case(differs=OTHER_USER),
        "common": Case(*_COMMON, (*_COMMON_FACTS, "restrictions"), OTHER_USER),
        "first-process": Case(
            *_FIRST_PROCESS,
            (*_FIRST_PROCESS_FACTS, "shared-processes"),
            (*OTHER_USER, *_FIRST_PROCESS_FACTS),
            [ApplyWarning.FIELD_IGNORED],
        ),
        "groups": Case(
            *_secret(0o440, _GROUPS | {"runAsUser": 0, "runAsGroup": _GROUP_OF_THE_IMAGE}),
            ("groups", "secret"),
            (*OTHER_USER, "token", "secret"),
            [ApplyWarning.GROUP_DROPPED],
        ),
        "groups-as-42": Case(*_secret(0o440, _GROUPS | {"runAsUser": 42}), ("groups", "secret"), ["home"]),
        "private-files": Case(
            *_secret(0o400, {"runAsUser": 0}),
            ["secret"],
            (*OTHER_USER, "token", "secret"),
            [ApplyWarning.FILES_UNREADABLE],
        ),
        "fs-group-42": Case(*_secret(0o400, {"runAsUser": 0, "fsGroup": 42}), ["secret"], OTHER_USER),
        "capability": Case(
            {}, _capabilities(add=["IPC_LOCK"]), ["capabilities"], OTHER_USER, [ApplyWarning.CAPABILITY_DROPPED]
        ),
        "without-setuid": Case(
            {"securityContext": {"fsGroup": 2000}},
            _capabilities(add=["IPC_LOCK"], drop=["SETUID"]),
            ("capabilities", "groups"),
        ),
        "without-kill": Case(
            {},
            _capabilities(add=_FOR_THE_SUPERVISOR, drop=["ALL"]),
            ["capabilities"],
            (*OTHER_USER, "signal"),
            [ApplyWarning.SERVICE_NOT_SIGNALED],
        ),
        "node": Case(
            {"hostNetwork": True, "hostIPC": True, "hostPID": True, "nodeName": "worker-2"},
            {"env": [{"name": "ON_NODE", "value": "yes"}], "securityContext": {"privileged": True}},
            ("node-namespaces", "capabilities"),
            OTHER_USER,
            [ApplyWarning.CAPABILITY_DROPPED],
        ),
    },
    RESTRICTED: {
        BASELINE: Case(),
        "common": Case(*_COMMON, _COMMON_FACTS),
        "first-process": Case(
            *_FIRST_PROCESS,
            (*_FIRST_PROCESS_FACTS, "shared-processes"),
            _FIRST_PROCESS_FACTS,
            [ApplyWarning.FIELD_IGNORED],
        ),
        "groups": Case(*_secret(0o440, _GROUPS), ("groups", "secret"), ["home"]),
    },
}

_ENDS = {
    "terminationMessagePath": "/message",
    "terminationMessagePolicy": "File",
    "resources": {"limits": {"memory": "192Mi"}},
}
EXITS = {
    name: Case(
        {"restartPolicy": "Always"},
        _ENDS | {"env": [{"name": "END", "value": command}]},
        warnings=[ApplyWarning.FIELD_IGNORED],
    )
    for name, command in (("crash", "echo broken >/message; exit 3"), ("memory", "exec tail /dev/zero"))
}

NOT_COMPARED = {
    "The scheduler, the kubelet, or the API server acts on it, and no process can observe it.": """
        activeDeadlineSeconds affinity ephemeralContainers imagePullPolicy imagePullSecrets nodeSelector os overhead
        ports preemptionPolicy priority priorityClassName readinessGates resizePolicy schedulerName schedulingGates
        serviceAccount tolerations topologySpreadConstraints fsGroupChangePolicy seLinuxChangePolicy
        evictionResponders schedulingGroup
    """,
    "It needs a device, a runtime, or a security module that the nodes may lack, and applies to all processes.": """
        appArmorProfile hostUsers procMount resourceClaims runtimeClassName seLinuxOptions volumeDevices windowsOptions
    """,
    "It needs a feature gate that is off in Kubernetes 1.34.": "hostnameOverride restartPolicyRules stopSignal",
    "It belongs to the Supervisor, and the webhook checks it.": "args",
    "The scenarios about stopping test it.": "preStop terminationGracePeriodSeconds",
}
"""The other fields of a pod, a container, their security contexts, and a lifecycle, by the reason to omit them."""
