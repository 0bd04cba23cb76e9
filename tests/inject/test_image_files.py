"""Test which pods get a copy of their image's files, and the scripts that make and restore it."""

from __future__ import annotations

import os
import re
import shutil
import stat
import subprocess
import tempfile
from pathlib import Path

import pytest

from testbed.samples.pods import a_pod, mounts, patched, variable, with_redis
from tests.support.platforms import needs_linux
from webhook.common.names.keys import LAUNCH_SCRIPT
from webhook.common.objects.quantity import parse_quantity
from webhook.inject import EngineSettings, InjectionContext, image_files

SHELLS = [shell for shell in ("dash", "bash", "busybox") if shutil.which(shell)]
GROUP_0, READ_ONLY = {"runAsUser": 42, "runAsGroup": 0}, {"readOnlyRootFilesystem": True}
LIMITED = {"limits": {"ephemeral-storage": "4Mi"}}
SUP_TOML, PAGE, DATA = "hab/sup/default/config/sup.toml", "hab/svc/redis/var/a page", "hab/svc/redis/data/seed"
NOBODY = 65534


def copier_of(pod):
    return next((c for c in pod["spec"].get("initContainers", ()) if c["name"] == image_files.CONTAINER), None)


def mounted_at(path):
    return {"volumeMounts": [{"name": "own", "mountPath": path}], "spec": {"volumes": [{"name": "own", "nfs": {}}]}}


@pytest.mark.parametrize(
    ("annotations", "container"),
    [
        pytest.param({}, {"securityContext": {}}, id="root"),
        pytest.param({"entrypoint": "custom"}, {"command": ["hab", "sup", "run", "core/redis"]}, id="no shell"),
        pytest.param({"ready_port": "80", "license": ""}, {}, id="hab may lack the license"),
        pytest.param({}, mounted_at("/bin"), id="shell on a volume"),
        pytest.param({}, mounted_at("/hab"), id="data on a volume above"),
    ],
)
def test_pod_that_a_copy_could_break_keeps_the_folders_of_its_image(annotations, container):
    pod = patched(a_pod(with_redis(**annotations), **{"securityContext": GROUP_0, **container}))
    paths = mounts(pod["spec"]["containers"][0]).keys()
    assert (paths & {"/habitat", "/hab/sup", "/hab/svc"}, copier_of(pod)) == ({"/habitat"}, None)


@pytest.mark.parametrize(("resources", "size_limit"), [({}, ""), (LIMITED, ""), ({}, "10Gi")])
@pytest.mark.parametrize("ready_port", ["auto", "80"])
def test_limit_and_probes_do_not_change_what_a_hardened_pod_gets(resources, size_limit, ready_port):
    context = InjectionContext(settings=EngineSettings(empty_dir_size_limit=size_limit))
    pod = patched(a_pod(with_redis(ready_port=ready_port), securityContext=GROUP_0, resources=resources), context)
    assert set(mounts(copier_of(pod)).values()) == {"habitat-sup", "habitat-svc"}
    assert "../saved" in pod["metadata"]["annotations"][LAUNCH_SCRIPT]
    assert ("/bin/sh" in str(pod)) is (ready_port == "auto")


def test_pod_without_the_launch_script_gets_no_volume_for_its_state():
    pod = patched(a_pod(securityContext=GROUP_0, env=[variable("HAB_LAUNCH_BINARY", "/own")]))
    assert "/hab/sup" not in mounts(pod["spec"]["containers"][0])


def test_init_container_needs_no_more_quota_and_mounts_no_data():
    resources = {"requests": {"cpu": "1"}, "limits": {"memory": "1Gi"}}
    copier = copier_of(patched(a_pod(with_redis(data_claim="d"), securityContext=GROUP_0, resources=resources)))
    assert (copier["resources"], copier["securityContext"]) == (resources, GROUP_0)
    assert set(mounts(copier).values()) == {"habitat-sup", "habitat-svc"}


class Pod:
    """The image and the volumes of a pod in a folder. Its scripts run without the privileges of root."""

    def __init__(self, root: Path, shell: str) -> None:
        self.root, self.shell = root, shell
        for folder in ("bin", "dev"):
            (root / folder).mkdir()
        if shell == "busybox":
            subprocess.run([shutil.which(shell), "--install", "-s", root / "bin"], check=True)
        else:
            (root / "bin/sh").symlink_to(shutil.which(shell))
        self.write({"bin/hab": '#!/bin/sh\necho started in "$(pwd -P)"\n'})
        (root / "bin/hab").chmod(0o755)

    def inject(self, files, annotations=None, **fields) -> None:
        self.manifest = patched(a_pod(annotations, **{"securityContext": READ_ONLY, **fields}))
        self.write(files)
        for name in mounts(copier_of(self.manifest)).values():
            (self.root / name).mkdir()

    def write(self, files) -> None:
        for path, content in files.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            (self.root / path).write_text(content)

    def run(self, script, *arguments, folder=""):
        words = [re.sub(r"(?<![\w$}./*])/(?=hab|tmp|dev/[ft])", f"{self.root}/", word) for word in (script, *arguments)]
        user = {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.geteuid() == 0 else {}
        for path in (self.root, *self.root.rglob("*")) if user else ():
            if path.lstat().st_uid != NOBODY:
                os.lchown(path, NOBODY, NOBODY)
        variables = {"PATH": f"{self.root}/bin" + ("" if self.shell == "busybox" else ":/usr/bin:/bin")}
        command = [self.root / "bin/sh", "-c", *words]
        return subprocess.run(command, cwd=self.root / folder, env=variables, capture_output=True, text=True, **user)

    def copy(self) -> tuple[int, str]:
        """Run the init container, and return its exit status and its message."""
        self.write({"dev/termination-log": ""})
        status = self.run(*copier_of(self.manifest)["command"][2:]).returncode
        return status, (self.root / "dev/termination-log").read_text().replace(str(self.root), "")

    def start(self, entrypoint="", folder="") -> str:
        """Start a container, and return the output of the launch script."""
        if not (self.root / "hab/svc").is_symlink():
            for name, path in (("svc", "hab/svc"), ("tmp", "tmp")):
                (self.root / path).mkdir(parents=True, exist_ok=True)
                (self.root / path).rename(self.root / f"hidden-{name}")
                (self.root / path).symlink_to(self.root / f"habitat-{name}/current")
        script = self.manifest["metadata"]["annotations"][LAUNCH_SCRIPT]
        # The kernel takes the times of files from a clock that advances every few milliseconds.
        result = self.run(
            f"sleep 0.02; rm -f /dev/fd; true >/dev/fd; sleep 0.02\n{entrypoint}\n{script}", folder=folder
        )
        assert (result.returncode, result.stderr) == (0, "")
        return result.stdout.replace(str(self.root), "")

    def entries(self) -> dict[str, Path]:
        """Return what the Supervisor's container finds in the volumes of the copy."""
        volumes = mounts(copier_of(self.manifest)).values()
        folders = {
            mount["mountPath"][1:]: self.root / mount["name"] / mount.get("subPath", "")
            for mount in self.manifest["spec"]["containers"][0]["volumeMounts"]
            if mount["name"] in volumes and not mount["mountPath"].startswith("/habitat")
        }
        found = {str(name / p.relative_to(folder)): p for name, folder in folders.items() for p in folder.rglob("*")}
        return found | folders

    def files(self) -> dict[str, str]:
        return {name: path.read_text() for name, path in self.entries().items() if stat.S_ISREG(path.lstat().st_mode)}

    def modes(self) -> dict[str, str]:
        return {name: stat.filemode(path.lstat().st_mode) for name, path in self.entries().items()}


@pytest.fixture(params=SHELLS)
def pod(request):
    with tempfile.TemporaryDirectory() as folder:  # Another user cannot enter pytest's folders.
        yield Pod(Path(folder), request.param)


@pytest.mark.parametrize("security", [GROUP_0, READ_ONLY])
@needs_linux("stat -c")
def test_copy_has_all_files_but_those_below_a_data_volume(pod, security):
    files = dict.fromkeys((SUP_TOML, PAGE, "hab/svc/redis/files/.a", "hab/svc/..b", "hab/svc/library/var/*"), "x")
    left_out = {DATA: "x", "hab/cache/artifacts/a.hart": "x"}
    pod.inject(files | left_out, with_redis(data_claim="d", files_secret="f"), securityContext=security)
    (pod.root / "hab/svc/library/var").chmod(0o750)
    (pod.root / "hab/svc/link").symlink_to("/nowhere")
    assert (pod.copy(), pod.files()) == ((0, ""), files)
    assert str(pod.entries()["hab/svc/link"].readlink()) == "/nowhere"
    assert pod.modes()["hab/svc/library/var"] == "drwxr-x---"


@needs_linux("stat -c")
def test_copy_gives_the_folders_the_modes_of_an_image(pod):
    pod.inject({})
    for name in ("habitat-svc", "habitat-tmp"):
        (pod.root / name).chmod(0o2777)  # as with fsGroup
    pod.copy()
    assert [pod.modes()[name] for name in ("tmp", "hab/svc", "hab/svc/redis")] == ["drwxrwxrwt", *["drwxr-xr-x"] * 2]


@needs_linux("/proc")
def test_copy_provides_the_shell_of_the_launch_script(pod):
    pod.inject({}, with_redis(ready_port="80"))
    _, _, script, *arguments = copier_of(pod.manifest)["command"][4:]
    pod.run(script, *arguments)
    shell = pod.manifest["metadata"]["annotations"][LAUNCH_SCRIPT].splitlines()[0].removeprefix("#!")
    assert pod.run(f"{shell} -c 'echo works'").stdout == "works\n"


@needs_linux("stat -c")
def test_copy_has_all_that_the_user_can_read(pod):
    """The files take a fifth of the limit, and lie in a read-only folder beside an unreadable one."""
    files = {f"hab/svc/redis/var/app/{number}": "x" * 12_000 for number in range(60)}
    pod.inject(files | {"hab/svc/redis/var/private/key": "x"}, resources=LIMITED)
    (pod.root / "hab/svc/redis/var/app").chmod(0o555)
    (pod.root / "hab/svc/redis/var/private").chmod(0)
    assert (pod.copy(), pod.files()) == ((0, "not copied: /hab/svc/redis/var"), files)


@pytest.mark.parametrize(("security", "status"), [(READ_ONLY, 0), (GROUP_0, 1)])
@needs_linux("stat -c")
def test_copy_leaves_out_the_whole_of_a_folder_that_exceeds_the_limit(pod, security, status):
    small, large = {SUP_TOML: "x", PAGE: "x"}, {f"hab/svc/redis/static/{n}": "x" * 20_000 for n in range(60)}
    pod.inject(small | large, securityContext=security, resources=LIMITED)
    assert (pod.copy(), pod.files()) == ((status, "too large: /hab/svc/redis/static"), small)


@needs_linux("stat -c")
def test_copy_fails_on_a_full_disk(pod):
    pod.inject({PAGE: "x"})
    _, _, script, *arguments = copier_of(pod.manifest)["command"]
    full = 'cp() { mkdir "$3"; echo "cp: write error: No space left on device" >&2; return 1; }\n'
    assert pod.run(full + script, *arguments).returncode == 1
    assert (pod.copy(), pod.files()) == ((0, ""), {PAGE: "x"})


@needs_linux("stat -c")
def test_copy_after_a_reboot_keeps_the_data_and_the_limit(pod):
    pod.inject({DATA: "x", "tmp/a": "x" * 600_000, "tmp/b": "x" * 600_000}, resources=LIMITED)
    assert pod.copy() == (0, "too large: /tmp/b")
    pod.entries()[DATA].unlink()
    assert (pod.copy(), list(pod.files())) == ((0, "too large: /tmp/b"), ["tmp/a"])


@needs_linux("stat -c")
def test_restart_restores_everything_but_the_data(pod):
    image = dict.fromkeys((PAGE, DATA, "hab/svc/redis/static/a", "hab/svc/other/var/a", "tmp/a/data/b"), "image")
    pod.inject(image)
    pod.copy()
    pod.start()
    modes = pod.modes()
    for _ in range(2):
        service = """cd /hab/svc; echo >>'redis/var/a page'; rm -r redis/static
            chmod 700 other/var; echo new >redis/data/seed
            for folder in redis/var other/var /tmp; do
              mkfifo $folder/socket; mkdir -p $folder/x/data; echo >$folder/x/data/'- \\n *'; chmod 555 $folder/x/data
            done; ln -s ../data redis/var/link"""
        assert pod.run(service).stderr == ""
        assert pod.start() == "started in \n"
        assert (pod.files(), pod.modes()) == (image | {DATA: "new\n"}, modes)


@needs_linux("stat -c")
def test_restart_keeps_what_an_entrypoint_has_prepared(pod):
    pod.inject({"secret": "old"})
    pod.copy()
    entrypoint = "mkdir -p /tmp/work; [ -e /tmp/once ] || echo once >/tmp/once; cp -p secret /tmp/secret; cd /tmp/work"
    pod.start(entrypoint)
    pod.write({"secret": "rotated", "tmp/work/left": ""})
    assert pod.start(entrypoint) == "started in /habitat-tmp/current/work\n"
    assert pod.files() == {"tmp/once": "once\n", "tmp/secret": "rotated"}


@needs_linux("stat -c")
def test_restart_removes_nothing_if_the_first_container_had_no_room_to_save_it(pod):
    pod.inject({}, resources=LIMITED)
    pod.copy()
    assert "/tmp could not be saved" in pod.start("head -c 2000000 /dev/zero >/tmp/download")
    assert "/tmp could not be saved" in pod.start()
    assert list(pod.files()) == ["tmp/download"]


@pytest.mark.parametrize(("mode", "stays"), [(0o555, False), (0o755, True)])
@needs_linux("stat -c")
def test_link_to_a_folder_of_the_image_is_replaced_only_if_that_is_not_writable(pod, mode, stays):
    pod.inject({"var/redis/page": "x", DATA: "x"})
    (pod.root / "hab/svc/redis/var").symlink_to(pod.root / "var/redis")
    (pod.root / "var/redis").chmod(mode)
    pod.copy()
    script = pod.manifest["metadata"]["annotations"][LAUNCH_SCRIPT]
    pod.manifest["metadata"]["annotations"][LAUNCH_SCRIPT] = script.replace("%d /)", "%d .)")  # the image's device
    for _ in range(2):
        pod.start()
        assert pod.run("cat /hab/svc/redis/var/page && echo >/hab/svc/redis/var/pid").returncode == 0
        assert pod.entries()["hab/svc/redis/var"].is_symlink() is stays


def test_quantity_is_read_as_by_the_kubernetes_package():
    from kubernetes.utils import parse_quantity as reference

    for text in ("1", 5, "1.5Gi", ".5Ki", "+2k", "1e9", "1E", "1E3", "1500m", "3.M"):
        assert parse_quantity(text) == pytest.approx(float(reference(text)))
    assert {parse_quantity(text) for text in (None, "", "1GB", "9" * 400, "1e999", [])} == {0}
