"""Test the init container of a pod with `config-update: rollout`, by running its script."""

from __future__ import annotations

import subprocess

import pytest

from testbed.samples.ring_pods import injected_pod
from webhook.inject import apply, inject

BOTH = {"config_map": "settings", "files_secret": "files"}


def run_copier(pod, root):
    """Run the script below a folder, and return what the service then finds in its mounts."""
    [copier] = pod["spec"]["initContainers"]
    subprocess.run([word.replace("/habitat-", f"{root}/habitat-") for word in copier["command"]], check=True)
    return {
        f"{mount['mountPath']}/{file.name}": file.read_text()
        for mount in pod["spec"]["containers"][0]["volumeMounts"]
        for file in (root / mount["name"]).glob("[!.]*")
    }


@pytest.mark.parametrize("sources", [BOTH, {"config_secret": "settings"}, {"files_secret": "files"}])
def test_copies_stay_when_the_init_container_runs_again(tmp_path, sources):
    pod = injected_pod("web", "shop", config_update="rollout", **sources)
    mounts = pod["spec"]["initContainers"][0]["volumeMounts"]
    expected = {"/hab/svc/web/files/user.toml": "first"} if "files_secret" in sources else {}
    expected |= {"/hab/user/web/config/user.toml": "first"} if sources.keys() - {"files_secret"} else {}
    for text in ("first", "second"):
        for mount in mounts:
            (tmp_path / mount["name"]).mkdir(exist_ok=True)
            if mount.get("readOnly"):
                (tmp_path / mount["name"] / "user.toml").write_text(text)
        assert run_copier(pod, tmp_path) == expected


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
