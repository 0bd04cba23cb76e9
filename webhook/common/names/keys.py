"""The prefixes of annotations, and the keys, paths, and ids that several parts read or write."""

from collections.abc import Mapping
from typing import Any

PREFIX = "habitat.sh/"

DEFAULT_PREFIX = "default.habitat.sh/"
"""The prefix of annotations on a Namespace: `default.habitat.sh/group` is the default for `habitat.sh/group`."""

FOLLOWED = PREFIX + "followed"
"""A label on workloads that follow a channel. The controller writes the release that it has seen or set."""

FOLLOW_STATUS = PREFIX + "follow-status"
"""An annotation on the same workloads, for everything else that the controller remembers."""

CONFIG_CHECKSUM = "checksum/habitat-config"
"""The annotation of a pod template with which the controller starts a rollout. Helm's manual uses the same prefix."""

STATELESS = PREFIX + "stateless"
CHECKS_REPLICATION = PREFIX + "checks-replication"
INJECTED = PREFIX + "injected"
LAUNCH_SCRIPT = PREFIX + "launch-script"
PEERS = PREFIX + "peers"
AWAITED_MEMBERS = PREFIX + "awaited-members"
CONFIG_GENERATION = PREFIX + "config-generation"
SWITCHOVER = PREFIX + "switchover"
SWITCHOVER_REFUSED = PREFIX + "switchover-refused"

RECOMMENDED = "new.habitat.sh/recommended"
"""Marks the pods of a workload to which `habitat-webhook new` has given the defaults for new workloads."""
PRIVATE_FILES = "private-files"
"""The value that RECOMMENDED has instead of "true" if the service's private files must also stay private."""
RECOMMENDED_VALUES = ("true", PRIVATE_FILES)

RESTORE_LABEL = "velero.io/restore-name"
"""Velero puts this label on each object that it restores (pkg/restore/restore.go, `addRestoreLabels`)."""

EVICTABLE_VOLUMES = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"
"""The only annotation of another project that the webhook adds to pods."""

WRITTEN: Mapping[str, str] = {
    INJECTED: "A record of what was injected.",
    LAUNCH_SCRIPT: "The script that runs before each Supervisor, for its configuration, its ring, or its volumes.",
    PEERS: "The addresses of the pod's peers, written by the controller.",
    AWAITED_MEMBERS: "The addresses for which a pod with `wait-for-ring` waits, or `none`, written by the controller.",
    CONFIG_GENERATION: "A hash of the mounted configuration. The controller updates it to speed up changes.",
    SWITCHOVER: "A request on the leader's pod to hand over, to the named pod or to `any`. The controller removes it.",
    SWITCHOVER_REFUSED: "The reason why the controller refused the last request for a switchover.",
}
"""Annotations on running pods that the webhook and the controller maintain. They do not belong in a pod template."""


def set_by_user(annotations: Mapping[str, Any]) -> dict[str, Any]:
    """Return the habitat.sh/ annotations by name without the prefix, except for those in WRITTEN."""
    return {
        key.removeprefix(PREFIX): value
        for key, value in annotations.items()
        if key.startswith(PREFIX) and key not in WRITTEN
    }


HOOKS_FOLDER = "/etc/service-hooks"
"""`new` mounts the hooks of webhook/packages/hooks here, which are scripts for /bin/sh."""

USER_TOML = "user.toml"
"""The file with the user's settings for a service, and its key in a ConfigMap or a Secret."""

SERVICE_USER = 42
"""The user and group of the service in an exported image (testbed/supervisor.md#images)."""
