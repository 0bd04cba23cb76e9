"""Test which pods wait for their ring, and the scripts with which they do."""

import re
import shutil
import struct
import subprocess
import tomllib
from dataclasses import replace

import pytest

from testbed.samples.pods import a_pod, patched, with_redis
from tests.inject.test_image_files import SHELLS, mounted_at
from tests.support.platforms import needs_linux
from webhook.common.names.keys import LAUNCH_SCRIPT
from webhook.common.objects import applied_groups
from webhook.inject.annotations.context import InjectionContext, Layer, Rules
from webhook.inject.engine import inject
from webhook.rings.core.pod_parser import ring_pod

DEFAULT = InjectionContext(rules=Rules(defaults=(Layer("namespace", {"wait-for-ring": "true"}),)))
SPEC = "hab/sup/default/specs/redis.spec"


def outcome_of(pod, context):
    outcome = inject(pod, context)
    return ring_pod(patched(pod, context)).waits_for_ring, "wait-for-ring has no effect" in str(outcome.advice)


WAITS, WARNED, IGNORED = (True, False), (False, True), (False, False)


@pytest.mark.parametrize(
    ("annotations", "container", "annotated", "by_default"),
    [
        ({}, {}, WAITS, WAITS),
        ({"ready_port": "80", "discovery": "dns", "ring": "shop"}, {}, WAITS, WAITS),
        ({}, {"args": ["run", "core/redis"]}, WAITS, WAITS),
        ({"ready_port": "none"}, {}, WAITS, WAITS),
        ({"topology": "leader"}, {}, WARNED, IGNORED),
        ({"discovery": "services"}, {}, WARNED, IGNORED),
        ({"probes": "none"}, {"args": ["run"]}, WARNED, IGNORED),
        ({"peer": "vm.example.com"}, {}, WARNED, WARNED),
        ({}, {"args": ["--http-disable"]}, WARNED, WARNED),
        ({}, mounted_at("/hab/sup"), WARNED, WARNED),
        (
            {"entrypoint": "custom", "gateway_auth": "none"},
            {"command": ["hab", "sup", "run", "core/redis"]},
            WARNED,
            WARNED,
        ),
    ],
)
def test_pod_waits_or_is_told_why_not(annotations, container, annotated, by_default):
    pod = a_pod(with_redis(wait_for_ring="true", **annotations), **container)
    assert outcome_of(pod, InjectionContext()) == annotated
    assert outcome_of(a_pod(with_redis(**annotations), **container), DEFAULT) == by_default


@pytest.fixture(params=SHELLS)
def launch(request, tmp_path):
    """Run the script below a folder, in which each `sleep` takes no time, and stands for five seconds."""

    def run(members="none", census="true", package="core/redis/7"):
        for folder in ("habitat-launch-script", "dev/shm", "proc"):
            (tmp_path / folder).mkdir(parents=True, exist_ok=True)
        (tmp_path / "habitat-launch-script/awaited-members").write_text(members)
        steps = patched(a_pod(with_redis(wait_for_ring="true")))["metadata"]["annotations"][LAUNCH_SCRIPT]
        script = f"""echo 0.0 >/proc/uptime
            sleep() {{ IFS=. read -r t _ </proc/uptime; echo $((t + 5)).0 >/proc/uptime; grep -o '"down"' /{SPEC}; }}
            timeout() {{ IFS=. read -r t _ </proc/uptime; {census} && echo '"local_member_id"'; }}
            {steps.partition("for hab in")[0]}"""
        script = re.sub(r"(?<![\w$}./*])/(?=hab|dev/shm|proc/uptime)", f"{tmp_path}/", script)
        command = ["sh", "-c", script, "launch", "run", package, "--bind=a:b/redis"]
        result = subprocess.run(
            command, executable=shutil.which(request.param), capture_output=True, text=True, timeout=60
        )
        return result.stdout

    return run


def spec_in(folder):
    return tomllib.loads((folder / SPEC).read_text())


LATE = """echo '"gossip_ip":"10.0.0.11"'; [ $t -lt 10 ] || echo '"gossip_ip":"10.0.0.1"'"""


@pytest.mark.parametrize(
    ("members", "seconds", "reason"),
    [
        ("none", 0, None),
        ("10.0.0.11 10.0.0.1", 10, None),
        ("", 30, "no controller has listed the running members"),
        ("10.0.0.2", 30, "the Supervisor has not heard of the service at 10.0.0.2"),
    ],
)
@needs_linux("sed -i")
def test_service_stays_down_until_the_census_has_the_members(launch, tmp_path, members, seconds, reason):
    log = launch(members, LATE)
    assert (5 * log.count('"down"'), re.findall("after 30 s: (.*)", log)) == (seconds, [reason] if reason else [])
    assert spec_in(tmp_path) == {"ident": "core/redis/7", "desired_state": "up"}


@needs_linux("sed -i")
def test_service_starts_if_the_supervisor_writes_its_spec_after_the_deadline(launch, tmp_path):
    assert "cannot read" in launch(census=f"[ $t -ge 50 ] && sed -i s/up/down/ /{SPEC}")
    assert spec_in(tmp_path)["desired_state"] == "up"


@needs_linux("sed -i")
def test_saved_spec_keeps_its_settings(launch, tmp_path):
    (tmp_path / SPEC).parent.mkdir(parents=True)
    (tmp_path / SPEC).write_text('ident = "a/redis"\ndesired_state = "up"\n[health_check_interval]\nsecs = 5\n')
    saved = spec_in(tmp_path)
    assert ('"down"' in launch("10.0.0.1", LATE), spec_in(tmp_path)) == (True, saved)


@pytest.mark.parametrize("options", [{"package": "core/other"}, {"census": f"rm -f /{SPEC}"}])
@needs_linux("sed -i")
def test_service_that_is_not_named_or_was_unloaded_gets_no_spec(launch, tmp_path, options):
    launch(**options)
    assert not (tmp_path / SPEC).exists()


@pytest.mark.parametrize(("version", "config", "is_kept"), [(2, b"c" * 300, True), (2, b"", False), (3, b"c", False)])
@needs_linux("/proc")
def test_next_container_is_a_new_member_with_only_the_applied_rumors(launch, tmp_path, version, config, is_kept):
    launch()
    folder, sections = tmp_path / "hab/sup/default", [b"members", b"services", config, config[:9], b"vote", b"", b""]
    (folder / "data/old.rst").write_bytes(struct.pack("<B8Q", version, 64, *map(len, sections)) + b"".join(sections))
    shutil.rmtree(folder)
    launch()
    kept = {file.stem: file.read_bytes().removesuffix(b"vote") for file in folder.glob("data/*.rst")}
    expected = struct.pack("<B8Q", 2, 64, 0, 0, 300, 9, 0, 0, 0) + b"c" * 309
    assert kept == ({(folder / "MEMBER_ID").read_text(): expected} if is_kept else {})


APPLIED = InjectionContext("shop", applied_groups=frozenset({applied_groups.entry("redis.shop", "redis.default")}))


@pytest.mark.parametrize(
    ("annotations", "container", "expected"),
    [
        ({}, {}, WAITS),
        ({"group": "blue"}, {}, IGNORED),
        ({"ring": "other"}, {}, IGNORED),
        ({"wait_for_ring": "false"}, {}, IGNORED),
        ({"peer": "vm.example.com"}, {}, IGNORED),
        ({}, mounted_at("/hab/sup"), IGNORED),
    ],
)
def test_only_pods_of_a_group_with_applied_values_wait_by_default(annotations, container, expected):
    assert outcome_of(a_pod(with_redis(**annotations), **container), APPLIED) == expected


@pytest.mark.parametrize(("then", "now"), [(APPLIED, InjectionContext("shop")), (InjectionContext("shop"), APPLIED)])
def test_running_pod_is_not_outdated_by_applied_values(then, now):
    assert inject(patched(a_pod(), then), replace(now, pod_exists=True)).operations == []
