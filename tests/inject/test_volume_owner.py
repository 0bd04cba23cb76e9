"""Test which pods give an empty volume to the service's user, and what the script does."""

import os
import shutil
import subprocess

import pytest

from testbed.samples.pods import a_pod, patched, with_redis
from webhook.common.names.keys import LAUNCH_SCRIPT, RECOMMENDED

USER_FILE = "../../pkgs/{}/ledger/1.0/20260101000000/SVC_USER"


def script(service="ledger", marker="true", volume="own", mounts=(), **container):
    mounts = [*mounts, {"name": "own", "mountPath": f"/hab/svc/{service}/var", "subPath": "var"}]
    volumes = [{"name": "own", "persistentVolumeClaim": {"claimName": "data"}}]
    options = {"service": service} | ({"data_volume": volume} if volume else {})
    pod = a_pod(with_redis(**options), spec={"volumes": volumes}, volumeMounts=mounts, **container)
    pod["metadata"]["annotations"][RECOMMENDED] = marker
    return patched(pod)["metadata"]["annotations"].get(LAUNCH_SCRIPT, "")


@pytest.mark.parametrize(
    ("difference", "has_step"),
    [
        ({}, True),
        ({"securityContext": {"readOnlyRootFilesystem": True}}, True),
        ({"marker": "false"}, False),
        ({"service": "etcd"}, False),
        ({"volume": ""}, False),
        ({"securityContext": {"runAsUser": 42}}, False),
        ({"securityContext": {"capabilities": {"drop": ["SETUID"]}}}, False),
    ],
    ids=str,
)
def test_step_needs_the_marker_a_volume_and_a_supervisor_that_changes_the_user(difference, has_step):
    assert ("chown" in script(**difference)) is has_step


@pytest.mark.parametrize(
    ("options", "mount", "has_step"),
    [({"data_claim": "data"}, None, True), ({}, {}, True), ({}, {"readOnly": True}, False)],
    ids=str,
)
def test_step_follows_each_way_to_name_the_data_volume(options, mount, has_step):
    mounts = [] if mount is None else [{"name": "own", "mountPath": "/hab/svc/ledger/data"} | mount]
    volumes = [{"name": "own", "persistentVolumeClaim": {"claimName": "other"}}]
    pod = a_pod(with_redis(service="ledger", **options), spec={"volumes": volumes}, volumeMounts=mounts)
    pod["metadata"]["annotations"][RECOMMENDED] = "true"
    assert ("chown" in patched(pod)["metadata"]["annotations"].get(LAUNCH_SCRIPT, "")) is has_step


def test_writable_var_is_given_away_beside_read_only_data():
    data = {"name": "own", "mountPath": "/hab/svc/ledger/data", "readOnly": True}
    assert "in /hab/svc/ledger/var;" in script(volume="", mounts=[data])


def run(files, root, broken=""):
    """Return the words that `chown` and then `hab` are called with."""
    service, programs = root / "hab/svc/ledger", root / "bin"
    for path in ("data/var/", "var/", *files):
        (service / path).parent.mkdir(parents=True, exist_ok=True)
        (service / path).mkdir() if path.endswith("/") else (service / path).write_text(
            "acme" if "acme" in path else "core"
        )
    programs.mkdir()
    bodies = {"chown": "echo $2:${3##*/}", "hab": "echo $1"} | ({broken: "exit 1"} if broken else {})
    for name, body in bodies.items():
        (programs / name).write_text(f"#!/bin/sh\n{body}")
        (programs / name).chmod(0o755)
    command = ["/bin/sh", "-c", script().replace(" /hab/", f" {root}/hab/")]
    return subprocess.check_output(command, env={"PATH": f"{programs}:{os.environ['PATH']}"}, text=True).split()


@pytest.mark.parametrize(
    ("files", "changed"),
    [
        ([], ["hab:data", "hab:var"]),
        (["data/lost+found/"], ["hab:data", "hab:var"]),
        ([USER_FILE.format("core")], ["core:data", "core:var"]),
        ([USER_FILE.format("acme"), USER_FILE.format("core")], ["acme:data", "acme:var"]),
        (["data/.snapshot/hourly.0/", "data/.zfs/snapshot/", "data/#recycle/a"], ["hab:data", "hab:var"]),
        (["data/.snapshot/", "data/db"], ["hab:var"]),
        (["data/lost+found/#12"], ["hab:var"]),
        (["data/.hidden"], ["hab:var"]),
        (["data/empty directory/"], ["hab:var"]),
        (["data/var/db", "var/db"], []),
    ],
    ids=str,
)
def test_script_changes_only_empty_directories(files, changed, tmp_path):
    assert run(files, tmp_path) == [*changed, "sup"]


@pytest.mark.parametrize("broken", ["chown", "find"])
def test_supervisor_starts_although_a_program_fails(broken, tmp_path):
    assert run([], tmp_path, broken) == ["sup"]


TERRAFORM = {"automountServiceAccountToken": True, "enableServiceLinks": True, "shareProcessNamespace": False}


def with_both(marker="true", mount=(), sidecar=None, shared="own", fields=(), **security):
    """Return a pod that names its volume in habitat.sh/data-volume, and also mounts it."""
    own = {"name": "own", "mountPath": "/hab/svc/ledger/data", "mountPropagation": "None"} | dict(mount)
    volumes = [{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in ("own", "other")]
    spec = {"volumes": volumes, "securityContext": security} | dict(fields)
    mounts = [{key: value for key, value in own.items() if value}]
    pod = a_pod(with_redis(service="ledger", data_volume="own"), spec=spec, volumeMounts=mounts)
    pod["metadata"]["annotations"][RECOMMENDED] = marker
    if sidecar:
        other = {"name": "logs", "image": "a", "volumeMounts": [{"name": shared, "mountPath": "/a"}]}
        pod["spec"][sidecar] = [*pod["spec"].get(sidecar, ()), other]
        pod["metadata"]["annotations"]["habitat.sh/container"] = pod["spec"]["containers"][0]["name"]
    return patched(pod)


@pytest.mark.parametrize(
    ("difference", "has_step"),
    [
        ({}, True),
        ({"marker": "false"}, False),
        ({"runAsUser": 42}, False),
        ({"fsGroup": 42}, False),
        ({"mount": {"subPath": "db"}}, False),
        ({"mount": {"mountPropagation": None}}, False),
        ({"sidecar": "containers", "shared": "other"}, True),
        ({"sidecar": "containers"}, False),
        ({"sidecar": "initContainers"}, False),
        ({"fields": TERRAFORM}, False),
        ({"fields": TERRAFORM | {"automountServiceAccountToken": False}}, False),
        ({"fields": {"automountServiceAccountToken": False, "enableServiceLinks": True}}, True),
        ({"fields": {"shareProcessNamespace": True}}, True),
        ({"marker": "private-files", "fields": TERRAFORM}, True),
        ({"marker": "private-files", "mount": {"mountPropagation": None}}, True),
        ({"marker": "private-files", "fsGroup": 42}, False),
        ({"marker": "private-files", "sidecar": "containers"}, False),
    ],
    ids=str,
)
def test_files_stay_private_only_if_nothing_else_needs_the_group(difference, has_step):
    pod = with_both(**difference)
    assert ("g=o" in pod["metadata"]["annotations"].get(LAUNCH_SCRIPT, "")) is has_step
    # The image may have a USER, which cannot write to a new volume without the group.
    assert pod["spec"]["securityContext"]["fsGroup"] == 42
    assert patched(pod) == pod


@pytest.mark.parametrize(
    ("mode", "is_own", "expected"),
    [
        (0o770, True, [0o700, 0o600, 0o644, 0o666, 0o660]),
        (0o775, True, [0o775, 0o660, 0o664, 0o666, 0o660]),
        (0o750, True, [0o750, 0o660, 0o664, 0o666, 0o660]),
        (0o770, False, [0o770, 0o660, 0o664, 0o666, 0o660]),
    ],
    ids=["opened by the kubelet", "never closed", "still closed", "of another user"],
)
def test_script_closes_the_files_of_the_service_that_the_kubelet_has_opened(mode, is_own, expected, tmp_path):
    data, programs = tmp_path / "hab/svc/ledger/data", tmp_path / "bin"
    files = {data / "key": 0o660, data / "a b": 0o664, data / "open": 0o666, data / "foreign": 0o660}
    data.mkdir(parents=True)
    for path, bits in files.items():
        path.touch()
        path.chmod(bits)
    data.chmod(mode)
    programs.mkdir()
    (programs / "hab").symlink_to(shutil.which("true"))
    text = with_both()["metadata"]["annotations"][LAUNCH_SCRIPT].replace(" /hab/", f" {tmp_path}/hab/")
    # Only root could change an owner, so the name stands for it.
    text = text.replace('-user "$user"', f"! -name {'foreign' if is_own else 'data'}")
    subprocess.run(["/bin/sh", "-c", text], env={"PATH": f"{programs}:{os.environ['PATH']}"}, check=True)
    assert [path.stat().st_mode & 0o777 for path in (data, *files)] == expected
