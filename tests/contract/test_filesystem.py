"""The injected volumes suffice for every user and group (testbed/supervisor.md#users).

The exact results are in tests/golden: user-*, read-only-* and below-service-*.
"""

import itertools
from typing import Any

import pytest

from testbed.samples.pods import a_pod, env, injected, mounts, problems, variable, with_redis
from tests.contract.helpers import outcome_of, ready
from tests.support.pod_parts import HARDENED
from tests.support.pod_security import violations

USERS = ("", "0:0", "1000", "42", "1000:0", "42:0", "42:42", "1000:1000")
STORAGE = (
    {},
    {"files-secret": "f"},
    {"data-claim": "d"},
    {"data-volume": "mine"},
    {"files-secret": "f", "data-claim": "d"},
    {"config-secret": "c"},
)
USER_VOLUMES = [{"name": "mine", "emptyDir": {}}]


def run_as(user: str) -> dict[str, Any]:
    """Return the securityContext for "uid", "uid:gid", or "" for the image's root."""
    ids = {name: int(text) for name, text in zip(("runAsUser", "runAsGroup"), user.split(":"), strict=False) if text}
    return ids | ({"runAsNonRoot": True} if ids.get("runAsUser") else {})


@pytest.mark.parametrize("user", USERS)
@pytest.mark.parametrize("read_only", [False, True])
def test_user_with_any_storage_is_ready_and_as_secure_as_before(user: str, read_only: bool) -> None:
    for storage, (own, shared) in itertools.product(STORAGE, [(run_as(user), {}), ({}, run_as(user))]):
        context = HARDENED | own | {"readOnlyRootFilesystem": read_only}
        result = ready({"securityContext": context}, storage, securityContext=shared, volumes=USER_VOLUMES)
        assert violations(result.pod) <= violations(result.before)
        assert result.container["securityContext"] == context
        assert shared.items() <= result.pod["spec"]["securityContext"].items()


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
    user_mounts, volumes = [{"name": "keys", "mountPath": "/hab/cache/keys"}], [{"name": "keys", **keys}]
    for read_only in (False, True):
        container = {
            "securityContext": run_as(user) | {"readOnlyRootFilesystem": read_only},
            "volumeMounts": user_mounts,
        }
        if user or (option == "license" and not read_only):
            ready(container, {option: value}, volumes=volumes)
        else:
            [problem] = outcome_of(container, {option: value}, volumes=volumes).problems
            assert problem.where == f"habitat.sh/{option}"


@pytest.mark.parametrize("group", [0, 42, 2000])
def test_own_mounts_and_groups_stay(group: int) -> None:
    user_mounts = [{"name": "mine", "mountPath": path} for path in ("/hab/sup", "/tmp/", "/hab/svc/web/hooks")]
    shared = run_as("1000:1000") | {"fsGroup": group, "supplementalGroups": [3000]}
    result = ready({"volumeMounts": user_mounts}, {"data-claim": "d"}, securityContext=shared, volumes=USER_VOLUMES)
    assert [
        m for m in result.container["volumeMounts"] if m["mountPath"].rstrip("/") in ("/hab/sup", "/tmp")
    ] == user_mounts[:2]
    ready({"volumeMounts": user_mounts[2:]}, securityContext=run_as("1000"), volumes=USER_VOLUMES)
    assert result.pod["spec"]["securityContext"] == shared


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


def test_user_that_only_the_image_knows_counts_as_one_of_group_0() -> None:
    container, _ = injected(a_pod(securityContext={"runAsNonRoot": True}))
    known, _ = injected(a_pod(securityContext=run_as("1000:0")))
    assert (mounts(container), env(container).get("HOME")) == (mounts(known), None)


ELSEWHERE = "and the container's user cannot write there; set HOME to /tmp or to a folder on a writable volume"


@pytest.mark.parametrize(
    ("user", "data", "home", "problem"),
    [
        *(
            ("1000:1000", "/data/", home, "")
            for home in ("/tmp", "/tmp/x", "/data", "/data/home", "/data/cm2", "$(D)/x")
        ),
        *(
            ("1000:1000", "/data/", home, ELSEWHERE)
            for home in ("/home/me", "/data2", "/data/cm", "/data/cm/x", "/data/../x")
        ),
        ("1000", "/data", "/root", "HOME is in /root"),
        ("1000", "/root", "/root", ""),
        ("", "/data", "/root", ""),
    ],
)
def test_own_home_has_to_be_writable(user: str, data: str, home: str, problem: str) -> None:
    volumes = [*USER_VOLUMES, {"name": "cm", "configMap": {"name": "c"}}]
    own = [{"name": "mine", "mountPath": data}, {"name": "cm", "mountPath": "/data/cm"}]
    pod = a_pod(env=[variable("HOME", home)], securityContext=run_as(user), volumeMounts=own, spec={"volumes": volumes})
    if problem:
        [reported] = problems(pod)
        assert problem in reported
    else:
        assert env(injected(pod)[0])["HOME"] == home
