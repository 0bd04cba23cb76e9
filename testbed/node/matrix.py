"""Define the test pods: one for each combination of user, root file system, and mounts, plus controls.

A control lacks something that the webhook injects, to show that it is needed. See testbed/supervisor.md#users.
"""

import itertools
from collections.abc import Iterable, Mapping
from typing import Any

from testbed.node import standin
from testbed.node.pods import Manifest, control_without, inject, pod, secret

USERS: Mapping[str, Mapping[str, Any]] = {
    "root": {},
    "1000": {"runAsUser": 1000},
    "1000-0": {"runAsUser": 1000, "runAsGroup": 0},
    "42": {"runAsUser": 42},
    "42-0": {"runAsUser": 42, "runAsGroup": 0},
    "1000-1000": {"runAsUser": 1000, "runAsGroup": 1000},
    "42-42": {"runAsUser": 42, "runAsGroup": 42},
}
ROOT_FILE_SYSTEMS: Mapping[str, Mapping[str, Any]] = {"": {}, "-read-only": {"readOnlyRootFilesystem": True}}
MOUNTS: Mapping[str, Mapping[str, str]] = {
    "": {},
    "-mounts": {"files_secret": "files", "config_secret": "conf", "config_update": "live", "data_volume": "data"},
}
ROWS = {
    f"{user}{root}{mounts}": ({**USERS[user], **ROOT_FILE_SYSTEMS[root]}, MOUNTS[mounts])
    for user, root, mounts in itertools.product(USERS, ROOT_FILE_SYSTEMS, MOUNTS)
}
ROOT = [name for name in ROWS if name.startswith("root")]
NOT_ROOT = [name for name in ROWS if name not in ROOT]
RESTRICTED_CONTEXT = {
    "allowPrivilegeEscalation": False,
    "capabilities": {"drop": ["ALL"]},
    "runAsNonRoot": True,
    "seccompProfile": {"type": "RuntimeDefault"},
}

WRITABLE_VOLUMES = ("habitat-sup", "habitat-svc", "habitat-launcher", "habitat-cache", "habitat-tmp")
EXITING_CONTROLS: Mapping[str, tuple[str, Mapping[str, Any], str]] = {
    "42-bare": ("42", {"volumes": WRITABLE_VOLUMES, "home": True}, "cannot write /hab/sup"),
    "1000-1000-bare": ("1000-1000", {"volumes": WRITABLE_VOLUMES, "home": True}, "cannot write /hab/sup"),
    "1000-1000-homeless": ("1000-1000", {"home": True}, "cannot open //.hab/cache/keys"),
    "1000-0-read-only-bare": ("1000-0-read-only", {"volumes": WRITABLE_VOLUMES}, "cannot write /hab/sup"),
    "root-read-only-bare": ("root-read-only", {"volumes": WRITABLE_VOLUMES}, "cannot write /hab/sup"),
}
"""For each control, the row that it copies, what it lacks, and what its Supervisor prints before it exits with 1."""
UNREADY_CONTROLS = {"1000-0-mounts-bare": "1000-0-mounts", "1000-1000-mounts-bare": "1000-1000-mounts"}
"""For each control, the row that it copies. It lacks the init container that creates the service's folder."""

TOML = 'plain = "$(HOSTNAME)"\nknown = "$(POD_IP)"\ndollars = "$$ $$(POD_IP) $x"\n'
RING_KEY = f"SYM-SEC-1\nring-20260101000000\n\n{'A' * 43}=\n"
SECRETS = [
    secret("files", **{"a.pem": "A", ".hidden": "H"}),
    secret("conf", **{"user.toml": "a = 1\n", "other": "x"}),
    secret("gateway", token="s3cret"),
]


def _row(name: str) -> Manifest:
    user, annotations = ROWS[name]
    return pod(name, user, **annotations)


def feature_manifests(namespace: str, rows: Iterable[str]) -> list[Manifest]:
    """Return some rows, and a pod for each feature that no row has."""
    features = [
        pod("config", config=TOML, http_port="9700"),
        pod("token", gateway_auth_secret="gateway"),
        pod("late-key", ring_key="late"),
        _native_sidecar(),
    ]
    return [*SECRETS, *inject([*map(_row, rows), *features], namespace)]


def plain_pods(namespace: str) -> dict[str, Manifest]:
    """Return the controls and the rows of root, by name. The others run under `restricted`, which takes more away."""
    injected = dict(zip(ROWS, inject(map(_row, ROWS), namespace), strict=True))
    controls = [control_without(injected[row], name, **lacks) for name, (row, lacks, _) in EXITING_CONTROLS.items()]
    controls += [control_without(injected[row], name) for name, row in UNREADY_CONTROLS.items()]
    return {row: injected[row] for row in ROOT} | {control["metadata"]["name"]: control for control in controls}


def restricted_pods(namespace: str) -> dict[str, Manifest]:
    """Return the rows of the other users, by name."""
    pods = [pod(name, {**RESTRICTED_CONTEXT, **ROWS[name][0]}, **ROWS[name][1]) for name in NOT_ROOT]
    return dict(zip(NOT_ROOT, inject(pods, namespace), strict=True))


def _native_sidecar() -> Manifest:
    manifest = pod("native-sidecar", container="web", files_secret="files")
    image = {"image": standin.image_name(), "imagePullPolicy": "Never"}
    supervisor = manifest["spec"]["containers"][0] | {"restartPolicy": "Always"}
    manifest["spec"]["initContainers"] = [{"name": "setup", **image, "command": ["/bin/true"]}, supervisor]
    manifest["spec"]["containers"] = [{"name": "work", **image, "command": ["/bin/sleep", "1000000"]}]
    return manifest
