"""For each hazard, a workload without it, the edit that introduces it, and the line with which that passes."""

import copy
from typing import Any, NamedTuple

from tests.admission.workloads import (
    CASES,
    EDITS,
    SERVICE,
    STATEFUL_LEADER,
    clustered,
    postgresql,
    stateful_set,
    with_debug,
    workload,
)

Manifest = dict[str, Any]


class Hazard(NamedTuple):
    code: str
    safe: Manifest
    unsafe: Manifest
    line: str
    """The words of the message that name the cure."""
    cured: Manifest


def annotated(manifest: Manifest, **options: str) -> Manifest:
    result = copy.deepcopy(manifest)
    annotations = result["spec"]["template"]["metadata"]["annotations"]
    annotations |= {f"habitat.sh/{name.replace('_', '-')}": value for name, value in options.items()}
    return result


def scaled(manifest: Manifest, replicas: int) -> Manifest:
    return manifest | {"spec": manifest["spec"] | {"replicas": replicas}}


def _by_line(code: str, unsafe: Manifest, line: str) -> Hazard:
    name, _, value = line.removeprefix("habitat.sh/").partition(": ")
    cured = annotated(unsafe, **{name: value.strip('"')})
    return Hazard(code, cured, unsafe, f"`{line}`", cured)


def _by_stopping(code: str, edit: str) -> Hazard:
    return Hazard(code, stateful_set(), EDITS[edit], "`replicas: 0`", scaled(EDITS[edit], 0))


_STATELESS, _CHECKS = 'habitat.sh/stateless: "true"', 'habitat.sh/checks-replication: "true"'
_PING = {"name": "redis", "image": "core/redis", "readinessProbe": {"exec": {"command": ["redis-cli", "ping"]}}}
_REDIS = {"habitat.sh/service": "redis"}
_PINGED = workload(annotations=STATEFUL_LEADER | _REDIS, replicas=3, pod={"containers": [_PING]})
_FENCED = {"service": "redis", "package": "core/redis", "config": "min-slaves-to-write = 1"}
_ON_CLAIM = SERVICE | _REDIS | {"habitat.sh/package": "core/redis", "habitat.sh/data-claim": "data"}

HAZARDS = {
    "only the topology": _by_line("LeaderCanLoseData", CASES["a leader that can lose data"], _STATELESS),
    "any readiness command": _by_line("LeaderCanLoseData", _PINGED, _CHECKS)._replace(
        safe=annotated(_PINGED, stateless="true")
    ),
    "plan": _by_line("LeaderPlanFails", CASES["a plan that fails as a leader group"], _STATELESS),
    "rollout": _by_line("RolloutStopsAllCopies", CASES["a rollout that stops all copies"], _STATELESS),
    "var": _by_line("DataInVar", CASES["data in var"], _STATELESS),
    "cluster": _by_line("ClusterPlanFails", clustered("core/etcd", {"resolve-members": ""}), _STATELESS),
    "one claim": _by_line("SharedDataFolder", workload(annotations=_ON_CLAIM, replicas=1), _STATELESS),
    "peer": _by_line("GossipWithoutKey", CASES["a peer without a key"], "habitat.sh/ring-key: none"),
    "postgresql alone": Hazard(
        "WritesNeedFollower",
        postgresql(),
        postgresql(replicas=1),
        "`synchronous = false`",
        postgresql({"config": "synchronous = false"}, replicas=1),
    ),
    "redis alone": Hazard(
        "WritesNeedFollower",
        stateful_set(_FENCED),
        stateful_set(_FENCED, replicas=1),
        "remove min-slaves-to-write",
        stateful_set(_FENCED | {"config": ""}, replicas=1),
    ),
    "boolean": Hazard(
        "FalseIsText",
        with_debug("true"),
        with_debug("false"),
        "`DEBUG:boolean`",
        with_debug("false", "debug=DEBUG:boolean"),
    ),
    "string": Hazard(
        "FalseIsText", with_debug("true"), with_debug("false"), "`:string`", with_debug("false", "debug=DEBUG:string")
    ),
}

EDIT_HAZARDS = {
    "ring": _by_stopping("EditSplitsGroup", "another ring"),
    "topology": _by_stopping("EditChangesTopology", "another topology"),
    "volume": _by_stopping("EditLeavesVolume", "another volume"),
    "injection": _by_stopping("EditEndsInjection", "no more injection"),
}
