"""Test which pods get a copy of their image's files, and the script that makes it."""

from __future__ import annotations

import shutil
import subprocess

import pytest

from testbed.samples.pods import a_pod, mounts, patched, variable, with_redis
from tests.support.platforms import needs_linux
from webhook.common.objects.quantity import parse_quantity
from webhook.inject import EngineSettings, InjectionContext, image_files

SHELLS = [shell for shell in (["sh"], ["bash"], ["busybox", "sh"]) if shutil.which(shell[0])]
GROUP_0, READ_ONLY = {"runAsUser": 42, "runAsGroup": 0}, {"readOnlyRootFilesystem": True}
LIMITED = {"limits": {"ephemeral-storage": "5Mi"}}
SUP_TOML, PAGE, DATA = "hab/sup/default/config/sup.toml", "hab/svc/redis/var/a page", "hab/svc/redis/data/seed"


def copier_of(pod):
    return next((c for c in pod["spec"].get("initContainers", ()) if c["name"] == image_files.CONTAINER), None)


def mounted_at(path):
    return {"volumeMounts": [{"name": "own", "mountPath": path}], "spec": {"volumes": [{"name": "own", "nfs": {}}]}}


@pytest.mark.parametrize(
    ("annotations", "container", "size_limit"),
    [
        pytest.param({}, {"securityContext": {}}, "", id="root"),
        pytest.param({"ready_port": "80"}, {}, "", id="may have no shell"),
        pytest.param({}, {"resources": LIMITED}, "", id="limit on storage"),
        pytest.param({}, {}, "1Gi", id="limit on emptyDirs"),
        pytest.param({}, mounted_at("/bin"), "", id="shell on a volume"),
        pytest.param({}, mounted_at("/hab"), "", id="data on a volume above"),
    ],
)
def test_pod_that_a_copy_could_break_keeps_the_folders_of_its_image(annotations, container, size_limit):
    context = InjectionContext(settings=EngineSettings(empty_dir_size_limit=size_limit))
    pod = patched(a_pod(with_redis(**annotations), **{"securityContext": GROUP_0, **container}), context)
    paths = mounts(pod["spec"]["containers"][0]).keys()
    assert (paths & {"/habitat", "/hab/sup", "/hab/svc"}, copier_of(pod)) == ({"/habitat"}, None)


def test_pod_without_the_launch_script_gets_no_volume_for_its_state():
    pod = patched(a_pod(securityContext=GROUP_0, env=[variable("HAB_LAUNCH_BINARY", "/own")]))
    assert list(mounts(pod["spec"]["containers"][0])) == ["/habitat", "/hab/svc"]


def test_init_container_needs_no_more_quota_and_mounts_no_data():
    resources = {"requests": {"cpu": "1"}, "limits": {"memory": "1Gi"}}
    copier = copier_of(patched(a_pod(with_redis(data_claim="d"), securityContext=GROUP_0, resources=resources)))
    assert (copier["resources"], copier["securityContext"]) == (resources, GROUP_0)
    assert set(mounts(copier).values()) == {"habitat-service", "habitat-sup", "habitat-svc"}


@pytest.fixture(params=SHELLS, ids=" ".join)
def copy(request, tmp_path):
    """Return a function that runs the script on some files, and returns the files of all volumes, and its message."""

    def run(pod, files):
        for path, content in files.items():
            (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / path).write_text(content)
        copier, message = copier_of(pod), tmp_path / "message"
        message.write_text("")
        for name in mounts(copier).values():
            (tmp_path / name).mkdir(exist_ok=True)
        _, _, script, *arguments = copier["command"]
        relative = [word.replace(":/", ":").removeprefix("/") for word in arguments]
        command = [*request.param, "-c", script.replace("/dev/termination-log", "message"), *relative]
        subprocess.run(command, cwd=tmp_path, check=True)
        visible = {
            f"{path[1:]}/{file.relative_to(tmp_path / name)}": file.read_text()
            for path, name in mounts(pod["spec"]["containers"][0]).items()
            for file in (tmp_path / name).rglob("*")
            if file.is_file()
        }
        return visible, message.read_text()

    return run


@pytest.mark.parametrize("security", [GROUP_0, READ_ONLY, {"runAsUser": 7, "runAsGroup": 7}])
@needs_linux("stat -c")
def test_script_copies_all_files_but_those_below_a_data_volume(copy, tmp_path, security):
    files = dict.fromkeys((SUP_TOML, PAGE, "hab/svc/redis/files/.a", "hab/svc/..b", "hab/svc/library/var/*"), "x")
    (tmp_path / "hab/svc/library").mkdir(parents=True, mode=0o750)
    (tmp_path / "hab/svc/link").symlink_to("/nowhere")
    pod = patched(a_pod(with_redis(data_claim="d", files_secret="f"), securityContext=security))
    assert copy(pod, files | {DATA: "x", "hab/cache/artifacts/a.hart": "x"}) == (files, "")
    assert str((tmp_path / "habitat-svc/link").readlink()) == "/nowhere"
    assert (tmp_path / "habitat-svc/library").stat().st_mode == (tmp_path / "hab/svc/library").stat().st_mode


@needs_linux("stat -c")
def test_script_leaves_out_and_names_what_exceeds_the_limit(copy):
    small = {SUP_TOML: "x", PAGE: "x", "hab/cache/ssl/ca.pem": "x", "tmp/a": "x"}
    pod = patched(a_pod(securityContext=READ_ONLY, resources=LIMITED))
    assert copy(pod, small | {DATA: "x" * 2**20}) == (small, f"not copied: {DATA}")


@needs_linux("stat -c")
def test_script_after_a_reboot_keeps_changes_and_repeats_an_interrupted_copy(copy, tmp_path):
    pod = patched(a_pod(securityContext=GROUP_0))
    copy(pod, {PAGE: "old", DATA: "old"})
    (tmp_path / "habitat-svc/redis/data/seed").unlink()
    later = {"habitat-svc/redis/var/a page": "new", "habitat-sup/.partial/half": "", SUP_TOML: "x"}
    assert copy(pod, later) == ({PAGE: "new", SUP_TOML: "x"}, "")


@needs_linux("stat -c")
def test_script_after_a_reboot_keeps_within_the_limit(copy):
    pod = patched(a_pod(securityContext=READ_ONLY, resources=LIMITED))
    files = dict.fromkeys(("tmp/a", "tmp/b"), "x" * 300_000)
    assert [copy(pod, files)[1] for _ in range(2)] == ["not copied: tmp/b"] * 2


def test_quantity_is_read_as_by_the_kubernetes_package():
    from kubernetes.utils import parse_quantity as reference

    for text in ("1", 5, "1.5Gi", ".5Ki", "+2k", "1e9", "1E", "1E3", "1500m", "3.M"):
        assert parse_quantity(text) == pytest.approx(float(reference(text)))
    assert {parse_quantity(text) for text in (None, "", "1GB", "9" * 400, "1e999", [])} == {0}
