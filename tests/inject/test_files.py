"""Test the init container that copies the configuration and the files, by running its script."""

import subprocess

import pytest

from testbed.samples.ring_pods import injected_pod
from webhook.inject import copy_script
from webhook.inject.engine import inject
from webhook.inject.files import CONFIG_VOLUME, FILES_VOLUME
from webhook.inject.patch import apply

BOTH = {"config_map": "settings", "files_secret": "files"}


def fill_volumes(pod, root, content, second=1):
    """Write a version of each source as the kubelet does, at this second after the epoch."""
    for mount in pod["spec"]["initContainers"][0]["volumeMounts"]:
        volume = root / mount["name"]
        volume.mkdir(exist_ok=True)
        if mount.get("readOnly"):
            dated = volume / f"..1970_01_01_00_00_{second:02}.123"
            dated.mkdir()
            (dated / "user.toml").write_bytes(content)
            for link, target in ("..data", dated.name), ("user.toml", "..data/user.toml"):
                (volume / link).unlink(missing_ok=True)
                (volume / link).symlink_to(target)


def run_copier(pod, root):
    """Run the script below a folder, and return its exit code and its termination message."""
    message = root / "message"
    message.write_text("")
    words = (word.replace("/habitat-", f"{root}/habitat-") for word in pod["spec"]["initContainers"][0]["command"])
    done = subprocess.run([word.replace("/dev/termination-log", str(message)) for word in words], check=False)
    return done.returncode, message.read_text().strip()


def service_files(pod, root):
    return {
        f"{mount['mountPath']}/{file.name}": file.read_text()
        for mount in pod["spec"]["containers"][0]["volumeMounts"]
        for file in (root / mount["name"]).glob("[!.]*")
    }


@pytest.mark.parametrize("sources", [BOTH, {"config_secret": "settings"}, {"files_secret": "files"}])
def test_copies_and_their_times_stay_when_the_init_container_runs_again(tmp_path, sources):
    pod = injected_pod("web", "shop", config_update="rollout", **sources)
    paths = {FILES_VOLUME: "/hab/svc/web/files/user.toml"} if "files_secret" in sources else {}
    paths |= {CONFIG_VOLUME: "/hab/user/web/config/user.toml"} if sources.keys() - {"files_secret"} else {}
    for second, content in enumerate((b"first", b"second"), start=1):
        fill_volumes(pod, tmp_path, content, second)
        code, message = run_copier(pod, tmp_path)
        assert (code, service_files(pod, tmp_path)) == (0, dict.fromkeys(paths.values(), "first"))
        assert {copy_script.filled_at(message, volume) for volume in paths} == {"1970-01-01T00:00:01Z"}


@pytest.mark.parametrize(
    "content", [b"a = 1\n# caf\xe9\n", b"\xc3", b"\xc0\xaf", b"\xed\xa0\x80", b"\xf4\x90\x80\x80", "a".encode("utf-16")]
)
def test_pod_does_not_start_until_its_user_toml_is_utf8(tmp_path, content):
    pod = injected_pod("web", "shop", config_update="rollout", config_map="settings")
    fill_volumes(pod, tmp_path, content)
    assert run_copier(pod, tmp_path) == (1, copy_script.NOT_UTF8)
    fill_volumes(pod, tmp_path, "\ufeff# \x80\u07ff\u0800\ud7ff\uffff\U00010000\U0010ffff\r\n\na = 1".encode(), 2)
    assert run_copier(pod, tmp_path)[0] == 0


def test_pod_without_configuration_gets_nothing_for_the_mode():
    assert injected_pod("web", "shop", config_update="rollout")["spec"] == injected_pod("web", "shop")["spec"]


@pytest.mark.parametrize(("before", "after"), [("live", "rollout"), ("rollout", "live")])
def test_second_injection_changes_the_mode(before, after):
    pod = injected_pod("web", "shop", config_update=before, **BOTH)
    pod["metadata"]["annotations"]["habitat.sh/config-update"] = after
    spec = apply(pod, inject(pod).operations)["spec"]
    expected = injected_pod("web", "shop", config_update=after, **BOTH)["spec"]
    assert spec["initContainers"] == expected["initContainers"]
    assert sorted(map(str, spec["volumes"])) == sorted(map(str, expected["volumes"]))
