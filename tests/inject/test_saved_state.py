"""A restarted container starts as a new member, which in a leader group can inherit the rumors of the last one."""

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from testbed.samples.pods import a_pod, patched, with_redis
from tests.support.platforms import needs_proc
from tests.support.script_facts import launch_facts
from webhook.common.names.keys import LAUNCH_SCRIPT
from webhook.inject.engine import inject
from webhook.rings.gossip.rumors import STAND_IN, ElectionRumor, frame

READ_ONLY = {"securityContext": {"readOnlyRootFilesystem": True}}
OWN_PROBE = {"readinessProbe": {"tcpSocket": {"port": 6379}}}
OWN_HOOK = {"lifecycle": {"preStop": {"sleep": {"seconds": 4}}}}
LEADER = with_redis(topology="leader")
STOPPED_LEADER = {"topology": "leader", "ready_port": "6379", "shutdown_timeout": "60"}
OLD_ID = "9f" * 16


def rumors(member_id: str) -> bytes:
    """Return an entry of the member list, and an election that the old id has won, between bytes that are no text."""
    member = b"\n\x34\n\x20%s\x10\0\x1a\x0810.0.0.1" % member_id.encode()
    return b"\2\0\xff" + member + b"\0\0" + frame(ElectionRumor(OLD_ID, "redis.default", 0), None)


def script_of(pod):
    return patched(pod)["metadata"]["annotations"].get(LAUNCH_SCRIPT, "")


def shell_probe(shell):
    return {"readinessProbe": {"exec": {"command": [shell, "-c", "true"]}}}


def with_volume(annotations, path, source):
    pod = a_pod(annotations, volumeMounts=[{"name": "own", "mountPath": path}])
    pod["spec"]["volumes"] = [{"name": "own", **source}]
    return pod


class Container:
    """The files of a container below a folder. Its `hab` prints its arguments and its environment."""

    def __init__(self, root: Path, shell: str) -> None:
        self.root, self.bin, self.state = root, root / "bin", root / "hab/sup/default"
        self.labels, self.memory = root / "labels", root / "shm"
        for folder in (self.bin, self.memory):
            folder.mkdir()
        for name in ("sh", "rm", "date", "mkdir", "ln", "grep", "mv"):
            program = shutil.which(shell if name == "sh" or shell == "busybox" else name)
            (self.bin / name).symlink_to(program)
        (self.bin / "hab").write_text('#!/bin/sh\necho "$@" "$random$now$HAB_LAUNCH_BINARY" "$PWD"\n')
        (self.bin / "hab").chmod(0o755)

    def save_state(self) -> None:
        for name in ("MEMBER_ID", "data/INCARNATION", "specs/other.spec"):
            (self.state / name).parent.mkdir(parents=True, exist_ok=True)
            (self.state / name).write_text(OLD_ID)
        (self.state / f"data/{OLD_ID}.rst").write_bytes(rumors(OLD_ID))

    def run_member(self, role: str = "leader", fields=READ_ONLY) -> None:
        """Run the first container of a member of a leader group."""
        self.start(fields, topology="leader")
        self.save_state()
        self.labels.write_text(f'app="redis"\nhabitat.sh/{role}="true"')

    def start(self, fields=READ_ONLY, functions: str = "", **options: str) -> set[str]:
        """Run the script, and return the files that the Supervisor finds. Shell `functions` replace programs."""
        script = script_of(a_pod(with_redis(**options), **fields)).replace("/dev/shm", str(self.memory))
        script = script.replace(" /hab/", f" {self.root}/hab/").replace("/habitat-launch-script", str(self.root))
        command = [self.bin / "sh", "-c", f"sleep() {{ :; }}; {functions}\n{script}", "launch", "run", "core/redis"]
        variables = {"PATH": str(self.bin), "HAB_LAUNCH_BINARY": "launch", "random": "own"}
        result = subprocess.run(command, env=variables, cwd="/", capture_output=True, text=True, check=False)
        assert (result.returncode, result.stdout.splitlines()[-1], result.stderr) == (0, "sup run core/redis own /", "")
        self.output = result.stdout
        return {str(path.relative_to(self.state)) for path in self.state.rglob("*") if path.is_file()}

    @property
    def member_id(self) -> str:
        return (self.state / "MEMBER_ID").read_text()


@pytest.fixture(params=["busybox", "dash", "bash"])
def container(request, tmp_path):
    if not shutil.which(request.param):
        pytest.skip(f"{request.param} not found: apt-get install busybox-static dash bash")
    return Container(tmp_path, request.param)


def test_first_start_without_a_leader_group_leaves_the_id_to_the_supervisor(container):
    assert container.start() == set()


@pytest.mark.parametrize("fields", [READ_ONLY, {}], ids=["read-only", "writable"])
@needs_proc
def test_member_without_saved_rumors_loses_elections_to_older_ones_and_does_not_wait(container, fields):
    """It is a new pod, or its node has rebooted, so it may lack writes."""
    container.labels.write_text('habitat.sh/follower="true"')
    ids = []
    for now in (1_800_000_000, 1_800_000_001):
        files = container.start(fields, f"date() {{ echo {now}; }}; sleep() {{ echo waits; }}", topology="leader")
        assert (files, "waits" in container.output) == ({"MEMBER_ID"}, False)
        ids.append(container.member_id)
    assert ids[0] > ids[1] > STAND_IN


def test_restart_keeps_only_the_specs(container):
    container.save_state()
    assert container.start() == {"specs/other.spec"}


@needs_proc
def test_restarted_member_of_a_leader_group_loses_elections(container):
    container.save_state()
    assert container.start(topology="leader") == {"MEMBER_ID", "specs/other.spec"}
    first = container.member_id
    assert re.fullmatch(r"0{12}[0-9a-f]{20}", first)
    assert first > STAND_IN

    container.save_state()
    container.start(topology="leader")
    assert container.member_id != first
    assert container.member_id[:20] <= first[:20]


@pytest.mark.parametrize(("role", "fields"), [("leader", READ_ONLY), ("follower", {})])
@needs_proc
def test_member_that_keeps_its_label_inherits_the_rumors_but_not_the_id(container, role, fields):
    container.run_member(role, fields)
    if not fields:
        shutil.rmtree(container.root / "hab")
    container.start(fields, topology="leader")
    found = {file.name: file.read_bytes() for file in (container.state / "data").iterdir()}
    assert found == {f"{container.member_id}.rst": rumors(OLD_ID), "INCARNATION": OLD_ID.encode()}


def test_rumors_are_discarded_if_a_controller_removes_the_label_during_the_wait(container):
    container.run_member()
    controller = f"sleep() {{ : >'{container.labels}'; }}"
    assert container.start(functions=controller, topology="leader") == {"MEMBER_ID", "specs/other.spec"}


def test_rumors_are_discarded_after_a_reboot(container):
    container.run_member()
    (container.memory / "habitat-sup").rmdir()
    assert container.start(topology="leader") == {"MEMBER_ID", "specs/other.spec"}


def test_supervisor_keeps_its_own_folder_without_shared_memory(container):
    container.memory.rmdir()
    container.start({}, topology="leader")
    assert not (container.state / "data").is_symlink()
    assert "/dev/shm is full" in container.output.replace(str(container.memory), "/dev/shm")


@needs_proc
def test_leader_gets_a_new_id_in_an_image_with_only_a_shell(container):
    container.save_state()
    for program in container.bin.iterdir():
        if program.name not in ("sh", "hab"):
            program.unlink()
    package = container.root / "hab/pkgs/chef/hab/2.1.78/20260101000000/bin"
    package.mkdir(parents=True)
    (container.bin / "hab").rename(package / "hab")
    container.start(topology="leader")
    assert re.fullmatch(r"0{12}[0-9a-f]{20}", container.member_id)


def test_script_has_nothing_that_flux_or_the_kubelet_would_replace():
    assert not re.search(r"\$\{|\$\$|\$\(\w+\)", script_of(a_pod(with_redis(topology="leader"), **READ_ONLY)))


@pytest.mark.parametrize(
    ("pod", "discards"),
    [
        (a_pod(with_redis()), False),
        (a_pod(with_redis(config_from_env="a=POD_IP")), False),
        (a_pod(with_redis(), **READ_ONLY), True),
        (a_pod(with_redis(), securityContext={"runAsUser": 42}), True),
        (a_pod(with_redis(), securityContext={"runAsUser": 1000, "runAsGroup": 1000}), True),
        (a_pod(with_redis(config_from_env="a=POD_IP"), **READ_ONLY, **OWN_PROBE), True),
        (a_pod(with_redis(topology="leader", ready_port="6379", shutdown_timeout="60"), **READ_ONLY), True),
        (a_pod(with_redis(ready_port="6379"), **READ_ONLY), True),
        (with_volume(with_redis(ready_port="6379", shutdown_timeout="20"), "/hab/sup", {"emptyDir": {}}), True),
        (with_volume(with_redis(**STOPPED_LEADER), "/hab/sup", {"emptyDir": {}}), True),
        (with_volume(with_redis(), "/hab/sup/default", {"emptyDir": {}}), True),
        (with_volume(with_redis(), "/hab/sup", {"persistentVolumeClaim": {"claimName": "c"}}), False),
        (with_volume(with_redis(topology="leader"), "/hab/sup", {"persistentVolumeClaim": {"claimName": "c"}}), True),
    ],
)
def test_state_is_discarded_where_a_volume_would_keep_it(pod, discards):
    assert launch_facts(patched(pod)).renews_member_id is discards


@pytest.mark.parametrize(
    ("pod", "spec", "inherits"),
    [
        (a_pod(LEADER), {}, True),
        (a_pod(LEADER), {"hostIPC": True}, False),
        (a_pod(with_redis(topology="leader", stateless="true")), {}, False),
        (a_pod(with_redis(topology="leader", ready_port="6379", shutdown_timeout="60")), {}, True),
        (with_volume(LEADER, "/dev/shm", {"emptyDir": {"medium": "Memory"}}), {}, True),
        (with_volume(LEADER, "/dev/shm", {"hostPath": {"path": "/dev/shm"}}), {}, False),
    ],
)
def test_writable_pod_gets_a_script_only_with_data_and_its_own_shared_memory(pod, spec, inherits):
    assert launch_facts(patched(pod | {"spec": pod["spec"] | spec})).renews_member_id is inherits


@pytest.mark.parametrize(
    "pod", [a_pod(LEADER, spec={"hostIPC": True}), with_volume(LEADER, "/dev/shm", {"emptyDir": {}})]
)
def test_member_without_its_own_shared_memory_is_told_at_apply_and_in_its_log(pod):
    (warning,) = inject(pod).advice
    assert warning.endswith("at /dev/shm")
    assert f"echo 'habitat.sh: {warning}'" in script_of(pod)


@pytest.mark.parametrize(
    ("fields", "shell"),
    [
        ({}, "/bin/sh"),
        (shell_probe("sh"), "/bin/sh"),
        (shell_probe("/usr/bin/bash"), "/usr/bin/bash"),
        ({"readinessProbe": {"exec": {"command": ["/secrets/load", "/bin/bash", "-c", "true"]}}}, "/bin/bash"),
        (shell_probe("/a\nb/sh"), "/bin/sh"),
        ({"command": ["/init.sh"], **OWN_PROBE}, "/bin/sh"),
    ],
)
def test_script_uses_a_shell_that_the_pod_needs_anyway(fields, shell):
    assert script_of(a_pod(with_redis(), **READ_ONLY, **fields)).startswith(f"#!{shell}\n")


@pytest.mark.parametrize(
    ("options", "fields", "advice"),
    [
        ({"entrypoint": "custom"}, {"command": ["hab", "sup", "run", "core/redis"]}, "set command: [/init.sh]"),
        ({"entrypoint": "custom"}, {"command": ["sh", "-c", 'hab-launch run core/redis "$@"', "-"]}, "hab sup run"),
        ({}, {"env": [{"name": "HAB_LAUNCH_BINARY", "value": "/own"}]}, "remove HAB_LAUNCH_BINARY"),
    ],
)
def test_pod_that_may_not_run_the_script_starts_without_it(options, fields, advice):
    def warnings(**more):
        volume = {"volumeMounts": [{"name": "own", "mountPath": "/hab/sup"}]}
        spec = {"volumes": [{"name": "own", "emptyDir": {}}]}
        pod = a_pod(with_redis(**options, **more, gateway_auth="none"), spec=spec, **volume, **fields)
        assert "habitat-launch-script" not in str(patched(pod))
        return [warning for warning in inject(pod).warnings if "erase newer data" in warning]

    assert warnings() == warnings(topology="leader", stateless="true") == []
    (warning,) = warnings(topology="leader")
    assert advice in warning
