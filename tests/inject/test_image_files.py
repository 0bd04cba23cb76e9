"""Test which pods get a copy of their image's files, and the scripts that make and clean it."""

import contextlib
import os
import re
import shutil
import socket
import stat
import subprocess
import tempfile
from pathlib import Path

import pytest

from testbed.samples.pods import a_pod, mounts, patched, variable, with_redis
from tests.support.platforms import needs_linux
from webhook.common.names.keys import LAUNCH_SCRIPT
from webhook.common.objects.quantity import parse_quantity
from webhook.inject import image_files
from webhook.inject.annotations.context import EngineSettings, InjectionContext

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
        pytest.param(
            {"entrypoint": "custom", "gateway_auth": "none"}, {"command": ["hab", "sup", "run"]}, id="no shell"
        ),
        pytest.param({}, mounted_at("/bin"), id="shell on a volume"),
        pytest.param({}, mounted_at("/hab"), id="data on a volume above"),
    ],
)
def test_pod_that_a_copy_could_break_keeps_the_folders_of_its_image(annotations, container):
    pod = patched(a_pod(with_redis(**annotations), **{"securityContext": GROUP_0, **container}))
    paths = mounts(pod["spec"]["containers"][0]).keys()
    assert (paths & {"/hab/sup", "/hab/svc"}, copier_of(pod)) == (set(), None)


@pytest.mark.parametrize(("resources", "size_limit"), [({}, ""), (LIMITED, ""), ({}, "10Gi")])
@pytest.mark.parametrize("ready_port", ["auto", "80"])
def test_limit_and_probes_do_not_change_what_a_hardened_pod_gets(resources, size_limit, ready_port):
    context = InjectionContext(settings=EngineSettings(empty_dir_size_limit=size_limit))
    pod = patched(a_pod(with_redis(ready_port=ready_port), securityContext=GROUP_0, resources=resources), context)
    assert set(mounts(copier_of(pod)).values()) == {"habitat-sup", "habitat-svc"}
    assert pod["metadata"]["annotations"][LAUNCH_SCRIPT].startswith("#!/bin/sh\n")
    assert copier_of(pod)["command"][0] == "/bin/sh"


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
        self.mount("/")
        for name in mounts(copier_of(self.manifest)).values():
            (self.root / name).mkdir()

    def mount(self, path) -> None:
        escaped = str(path).replace(" ", "\\040")
        self.write({"proc/mounts": f"/dev/vda {escaped} ext4 rw 0 0\n"})

    def link(self, name, target, mode=0o555) -> None:
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).symlink_to(self.root / target)
        (self.root / target).chmod(mode)

    def write(self, files) -> None:
        for path, content in files.items():
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            (self.root / path).write_text(content)

    def run(self, script, *arguments, folder=""):
        words = [
            re.sub(r"(?<![\w$}./*])/(?=hab|tmp|dev/[ft]|proc/mounts)", f"{self.root}/", word)
            for word in (script, *arguments)
        ]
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
        script = self.manifest["metadata"]["annotations"][LAUNCH_SCRIPT].replace("%d /)", "%d .)")  # the image's device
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
    pod.inject({}, securityContext={"runAsUser": 42})
    for name in ("habitat-svc", "habitat-tmp"):
        (pod.root / name).chmod(0o2777)  # as with fsGroup
    pod.copy()
    pod.start()
    assert [pod.modes()[name] for name in ("tmp", "hab/svc", "hab/svc/redis")] == ["drwxrwxrwt", *["drwxr-xr-x"] * 2]


@needs_linux("stat -c")
def test_copy_keeps_the_modes_of_the_folders_above_the_files(pod):
    pod.inject({PAGE: "x"})
    for name in ("hab/svc", "hab/svc/redis"):
        (pod.root / name).chmod(0o775)
    pod.copy()
    pod.start()
    assert {pod.modes()[name] for name in ("hab/svc", "hab/svc/redis")} == {"drwxrwxr-x"}


@needs_linux("stat -c")
def test_copy_creates_the_parents_of_a_mount_point(pod):
    pod.inject({}, securityContext=GROUP_0, **mounted_at("/hab/svc/redis/var/a b/db"))
    pod.copy()
    assert "hab/svc/redis/var/a b" in pod.entries()


@pytest.mark.parametrize(
    ("size", "fields"),
    [
        (3_000_000, {"securityContext": GROUP_0}),
        (5_000_000, mounted_at("/hab/svc/redis/static/media")),
    ],
)
@needs_linux("stat -c")
def test_copy_has_the_page_beside_large_media(pod, size, fields):
    page = "hab/svc/redis/static/index.html"
    pod.inject({page: "x", "hab/svc/redis/static/media/film": "x" * size}, resources=LIMITED, **fields)
    assert (pod.copy(), pod.files().get(page)) == ((0, ""), "x")


@pytest.mark.parametrize("path", ["bin/bio", "hab/pkgs/biome/bio-launcher/1/2/bin/bio-launch"])
@needs_linux("stat -c")
def test_image_without_hab_starts(pod, path):
    pod.inject({path: ""}, with_redis(ready_port="80"))
    (pod.root / "bin/hab").rename(pod.root / path)
    assert (pod.copy(), pod.start()) == ((0, ""), "started in \n")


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
    small, large = {SUP_TOML: "x", PAGE: "x"}, {f"hab/svc/redis/static/{n}": "x" * 70_000 for n in range(60)}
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
def test_removed_file_comes_back_neither_after_a_restart_nor_after_a_reboot(pod):
    pod.inject({PAGE: "x", "tmp/a": "x", "tmp/b": "x" * 3_000_000}, resources=LIMITED)
    assert pod.copy() == (0, "too large: /tmp/b")
    pod.entries()["tmp/a"].unlink()
    assert pod.copy() == (0, "too large: /tmp/b")
    pod.start("mkdir /tmp/import; echo seed >/tmp/import/seed")
    pod.run("rm -r /tmp/import /hab/svc/redis/var")
    pod.start()
    assert pod.files() == {}


STALE = {"pid": "7", "PID": "7", "a b.pid": "7\n/data\n", "RUNNING_PID": "7", ".X0-lock": "    7\n", "a.lock": ""}
STALE |= dict.fromkeys(("pid-file", "pid_file", "app.pid.1", "app-pidfile", "pidfile.txt", "app_pid_file"), "7")
KEPT = {"db/queue": "x", "myid": "1", "Gemfile.lock": "GEM\n", "b.lock": "\n{}", "full.lock/a": "", "a\nb.pid": "7"}
KEPT |= {"rapid": "7", "pidgin.db": "7", "appid": "7", "pid-settings": "gain = 7", "pid-list.csv": "7\n8\n9\n"}
KEPT |= dict.fromkeys(("next_pid.txt", "last-pid", "pid.txt", "pid_max", "users.pid.csv", "pidfile-count"), "7")


@needs_linux("stat -c")
def test_restart_removes_only_the_sockets_pid_files_and_locks_of_earlier_containers(pod):
    image = {"hab/svc/redis/static/yarn.lock": "", PAGE: "image"}
    pod.inject(image)
    pod.copy()
    pod.start()
    folders = ("hab/svc/redis/var", "hab/svc/other/static/data", "tmp/a/data")
    kept = {f"{folder}/{name}": text for folder in folders for name, text in KEPT.items()}
    kept |= {PAGE: "changed", "hab/svc/redis/data/mongod.lock": "7"}
    pod.write(kept)
    (pod.root / "tmp/link").symlink_to(pod.root / "hab/svc/redis/data")
    modes = pod.modes()
    for folder in folders:
        pod.write({f"{folder}/{name}": text for name, text in (STALE | {"folder.lock/pid": "7"}).items()})
        with contextlib.chdir(pod.root / folder), socket.socket(socket.AF_UNIX) as listener:
            listener.bind("socket")
    assert pod.start("chmod -R u+w /tmp/") == "started in \n"
    assert (pod.files(), pod.modes()) == (image | kept, modes)


@needs_linux("stat -c")
def test_restart_keeps_the_pid_file_that_its_entrypoint_has_written(pod):
    pod.inject({})
    pod.copy()
    for pid in "12":
        pod.start(f"printf {pid} >/tmp/agent.pid")
        assert pod.files() == {"tmp/agent.pid": pid}


@needs_linux("stat -c")
def test_restart_neither_writes_a_file_again_nor_stores_it_twice(pod):
    pod.inject({PAGE: "x"})
    pod.copy()
    changed = pod.entries()[PAGE].stat().st_ctime_ns
    for _ in range(2):
        pod.start()
    assert [path.stat().st_ctime_ns for path in (pod.root / "habitat-svc").rglob("a page")] == [changed]


@pytest.mark.parametrize(
    ("mode", "volume", "stays"),
    [
        (0o555, "var/my redis-2", False),
        (0o755, "a", True),
        (0o555, "var/my redis/db", True),
        (0o555, "var/my redis", True),
    ],
)
@needs_linux("stat -c")
def test_link_is_replaced_only_if_its_target_is_read_only_and_has_no_volume(pod, mode, volume, stays):
    pod.inject({"var/my redis/db/page": "x"})
    pod.link("hab/svc/redis/var", "var/my redis", mode)
    pod.mount(pod.root / volume)
    pod.copy()
    for _ in range(2):
        pod.start()
        assert pod.run("cat /hab/svc/redis/var/db/page").stdout == "x"
        assert pod.entries()["hab/svc/redis/var"].is_symlink() is stays
        assert stays or pod.run("echo >/hab/svc/redis/var/new").returncode == 0


@needs_linux("stat -c")
def test_relative_link_that_leaves_a_copied_target_still_leads_to_its_volume(pod):
    pod.inject({"var/redis/page": "x", "var/claim/row": "x"})
    (pod.root / "var/redis/db").symlink_to("../claim")
    pod.link("hab/svc/redis/var", "var/redis")
    pod.copy()
    pod.start()
    assert pod.run("cd /hab/svc/redis/var; printf new >page; printf new >db/row").stderr == ""
    assert (pod.root / "var/claim/row").read_text() == "new"


@needs_linux("stat -c")
def test_volume_on_a_link_does_not_cover_the_target(pod):
    pod.inject({"var/redis/page": "x"}, with_redis(data_claim="d"))
    pod.link("hab/svc/redis/data", "var/redis")
    pod.copy()
    assert "hab/svc/redis/data" not in pod.entries()


@needs_linux("stat -c")
def test_restart_keeps_a_link_of_the_service_and_the_locks_behind_a_linked_data_folder(pod):
    pod.inject({"opt/logs/a": "x", PAGE: "x"})
    pod.copy()
    pod.start()
    pod.link("hab/svc/redis/logs", "opt/logs")
    pod.run("cd /hab/svc/redis; mkdir var/db; ln -s var/db data; printf 7 >data/mongod.lock")
    pod.start()
    assert pod.files() == {PAGE: "x", "hab/svc/redis/var/db/mongod.lock": "7"}


@needs_linux("stat -c")
def test_linked_folder_of_the_service_becomes_writable_and_keeps_its_claim(pod):
    pod.inject({"opt/redis/data/row": "old", "opt/redis/hooks/install": "x"}, with_redis(data_claim="d"))
    (pod.root / "opt/redis/hooks").chmod(0o555)
    pod.link("hab/svc/redis", "opt/redis")
    pod.mount(pod.root / "opt/redis/data")
    pod.copy()
    pod.start()
    assert pod.run("cd /hab/svc/redis; cp hooks/install hooks/run; mkdir var; printf new >data/row").stderr == ""
    assert (pod.root / "opt/redis/data/row").read_text() == "new"


def test_quantity_is_read_as_by_the_kubernetes_package():
    from kubernetes.utils import parse_quantity as reference

    for text in ("1", 5, "1.5Gi", ".5Ki", "+2k", "1e9", "1E", "1E3", "1500m", "3.M"):
        assert parse_quantity(text) == pytest.approx(float(reference(text)))
    assert {parse_quantity(text) for text in (None, "", "1GB", "9" * 400, "1e999", [])} == {0}
