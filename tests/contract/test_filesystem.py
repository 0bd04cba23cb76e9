"""Users, groups and writable paths: what is injected, and whether it is enough (docs/notes/supervisor.md#users)."""

from __future__ import annotations

import itertools
from typing import Any

import pytest

from tests.contract.making import outcome_of, ready
from tests.supervisor.startup import filesystem
from tests.support.pod_parts import HARDENED
from tests.support.pod_security import violations
from tests.unit.making import a_pod, env, injected, mounts, problems, with_redis
from webhook.inject import apply

FIVE = set(filesystem.FIVE)
SERVICE = "/hab/svc/redis"


@pytest.mark.parametrize(
    ("security", "annotations", "paths", "home", "fs_group"),
    [
        ({}, {}, set(), None, None),
        ({"runAsUser": 1000}, {}, set(), None, None),
        ({"runAsUser": 1000, "runAsGroup": 0}, {}, set(), None, None),
        ({"runAsUser": 42}, {}, FIVE, "/tmp", 42),  # observed both Ready and not: it depends on the image's passwd
        ({"runAsUser": 42, "runAsGroup": 0}, {}, set(), None, None),
        ({"runAsUser": 1000, "runAsGroup": 1000}, {}, FIVE, "/tmp", 1000),
        ({"runAsUser": 1000, "runAsGroup": 0, "readOnlyRootFilesystem": True}, {}, FIVE, "/tmp", None),
        ({"runAsUser": 42, "runAsGroup": 42, "readOnlyRootFilesystem": True}, {}, FIVE, "/tmp", 42),
        ({"runAsUser": 1000, "runAsGroup": 0}, {"files-secret": "f"}, {SERVICE, f"{SERVICE}/files"}, None, None),
        ({"runAsUser": 1000, "runAsGroup": 0}, {"data-claim": "d"}, {SERVICE, f"{SERVICE}/data"}, None, 42),
        (
            {"runAsUser": 1000, "runAsGroup": 1000},
            {"data-claim": "d"},
            FIVE | {SERVICE, f"{SERVICE}/data"},
            "/tmp",
            1000,
        ),
        ({"readOnlyRootFilesystem": True}, {}, FIVE, None, None),
        ({"readOnlyRootFilesystem": True}, {"data-claim": "d"}, FIVE | {f"{SERVICE}/data"}, None, 42),
        ({"runAsNonRoot": True}, {}, set(), None, None),
    ],
)
def test_user_gets_the_volumes_home_and_group_of_its_row(
    security: dict[str, Any], annotations: dict[str, str], paths: set[str], home: str | None, fs_group: int | None
) -> None:
    pod = a_pod(with_redis() | annotations, securityContext=security)
    container, outcome = injected(pod)
    assert set(mounts(container)) - {"/habitat"} == paths
    assert env(container).get("HOME") == home
    assert apply(pod, outcome.operations)["spec"].get("securityContext", {}).get("fsGroup") == fs_group


USERS = ("", "0:0", "1000", "42", "1000:0", "42:0", "42:42", "1000:1000")
STORAGE = (
    {},
    {"files-secret": "f"},
    {"data-claim": "d"},
    {"data-volume": "mine"},
    {"files-secret": "f", "data-claim": "d"},
    {"config-secret": "c"},
)
MINE = [{"name": "mine", "emptyDir": {}}]


def run_as(user: str) -> dict[str, Any]:
    """Return the securityContext for "uid", "uid:gid", or "" for the image's root."""
    ids = {name: int(text) for name, text in zip(("runAsUser", "runAsGroup"), user.split(":"), strict=False) if text}
    return ids | ({"runAsNonRoot": True} if ids.get("runAsUser") else {})


@pytest.mark.parametrize("user", USERS)
@pytest.mark.parametrize("read_only", [False, True])
def test_user_with_any_storage_is_ready_and_as_secure_as_before(user: str, read_only: bool) -> None:
    for storage, (own, shared) in itertools.product(STORAGE, [(run_as(user), {}), ({}, run_as(user))]):
        context = HARDENED | own | {"readOnlyRootFilesystem": read_only}
        made = ready({"securityContext": context}, storage, securityContext=shared, volumes=MINE)
        assert violations(made.pod) <= violations(made.before)
        assert made.container["securityContext"] == context
        assert shared.items() <= made.pod["spec"]["securityContext"].items()


@pytest.mark.parametrize("user", ["", "1000:0", "1000:1000"])
@pytest.mark.parametrize(
    ("option", "value", "keys"),
    [
        ("license", "accept", {"emptyDir": {}}),
        ("ring-key", "web-key", {"secret": {"secretName": "keys"}}),
        ("ring-key", "web-key", {"image": {"reference": "example/keys:1"}}),
    ],
)
def test_option_that_writes_to_a_read_only_folder_is_refused(
    user: str, option: str, value: str, keys: dict[str, Any]
) -> None:
    """Root writes an accepted license and the ring's key below /hab. Other users write them below HOME."""
    mine, volumes = [{"name": "keys", "mountPath": "/hab/cache/keys"}], [{"name": "keys", **keys}]
    for read_only in (False, True):
        container = {"securityContext": run_as(user) | {"readOnlyRootFilesystem": read_only}, "volumeMounts": mine}
        if user or (option == "license" and not read_only):
            ready(container, {option: value}, volumes=volumes)
        else:
            [problem] = outcome_of(container, {option: value}, volumes=volumes).problems
            assert problem.where == f"habitat.sh/{option}"


@pytest.mark.parametrize("group", [0, 42, 2000])
def test_own_mounts_and_groups_stay(group: int) -> None:
    mine = [{"name": "mine", "mountPath": path} for path in ("/hab/sup", "/tmp/")]
    shared = run_as("1000:1000") | {"fsGroup": group, "supplementalGroups": [3000]}
    made = ready({"volumeMounts": mine}, {"data-claim": "d"}, securityContext=shared, volumes=MINE)
    assert [m for m in made.container["volumeMounts"] if m["mountPath"].rstrip("/") in ("/hab/sup", "/tmp")] == mine
    assert made.pod["spec"]["securityContext"] == shared


def test_users_mount_below_the_service_folder_counts() -> None:
    mine = [{"name": "hooks", "mountPath": "/hab/svc/redis/hooks"}]
    container, _ = injected(a_pod(securityContext={"runAsUser": 1000}, volumeMounts=mine))
    assert mounts(container)["/hab/svc/redis"] == "habitat-service"


@pytest.mark.parametrize(
    ("pod_security", "own_security", "volume", "warned"),
    [
        ({"fsGroup": 2000}, {}, {"persistentVolumeClaim": {"claimName": "d"}}, True),
        ({"fsGroup": 42}, {}, {"persistentVolumeClaim": {"claimName": "d"}}, False),
        ({}, {}, {"persistentVolumeClaim": {"claimName": "d"}}, False),
        ({"fsGroup": 2000}, {}, {"emptyDir": {}}, False),
        ({"fsGroup": 2000, "runAsUser": 2000}, {}, {"persistentVolumeClaim": {"claimName": "d"}}, False),
        ({"fsGroup": 2000}, {"capabilities": {"drop": ["ALL"]}}, {"persistentVolumeClaim": {"claimName": "d"}}, False),
    ],
)
def test_service_that_cannot_write_its_data_is_warned_of(
    pod_security: dict[str, Any], own_security: dict[str, Any], volume: dict[str, Any], warned: bool
) -> None:
    """A Supervisor that runs as root starts its service as user and group 42."""
    spec = {"securityContext": pod_security, "volumes": [{"name": "data", **volume}]}
    _, outcome = injected(a_pod(with_redis(data_volume="data"), spec=spec, securityContext=own_security))
    assert any(w.startswith("fsGroup 2000") for w in outcome.warnings) is warned


def test_home_below_root_cannot_work_for_another_user() -> None:
    [said] = problems(a_pod(env=[{"name": "HOME", "value": "/root"}], securityContext={"runAsUser": 1000}))
    assert "HOME" in said
    injected(a_pod(env=[{"name": "HOME", "value": "/root"}]))


OWN_GROUP = {"runAsUser": 1000, "runAsGroup": 1000}
VOLUMES = [{"name": "data", "emptyDir": {}}, {"name": "settings", "configMap": {"name": "c"}}]
DATA = {"name": "data", "mountPath": "/data/"}
SETTINGS = {"name": "settings", "mountPath": "/data/settings"}


def pod_at_home(home: str, **container: Any) -> dict[str, Any]:
    entry = {"name": "HOME", "value": home}
    mounts = [DATA, SETTINGS]
    return a_pod(env=[entry], securityContext=OWN_GROUP, volumeMounts=mounts, spec={"volumes": VOLUMES}, **container)


@pytest.mark.parametrize(
    "home", ["/tmp", "/tmp/x", "/data", "/data/home", "/data/settings-of-mine", "$(DIRECTORY)/home"]
)
def test_home_on_a_writable_volume_stays(home: str) -> None:
    container, _ = injected(pod_at_home(home))
    assert env(container)["HOME"] == home


@pytest.mark.parametrize("home", ["/home/me", "/datastore", "/data/settings", "/data/settings/x", "/data/../home"])
def test_home_that_this_user_cannot_write_is_refused(home: str) -> None:
    [said] = problems(pod_at_home(home))
    assert "and the container's user cannot write there; set HOME to /tmp or to a folder on a writable volume" in said


def test_home_below_root_works_on_a_volume_of_its_own() -> None:
    at_root = [{"name": "data", "mountPath": "/root"}]
    home = [{"name": "HOME", "value": "/root"}]
    injected(a_pod(env=home, securityContext={"runAsUser": 1000}, volumeMounts=at_root, spec={"volumes": VOLUMES}))


def test_volumes_that_hide_packages_or_remember_peers_are_warned_of() -> None:
    for path in ("/hab", "/hab/pkgs", "/hab/sup"):
        _, outcome = injected(a_pod(volumeMounts=[{"name": "v", "mountPath": path}]))
        assert any(path in w for w in outcome.warnings)
