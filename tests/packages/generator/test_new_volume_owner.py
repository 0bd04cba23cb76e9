"""When `new` prints the init container that gives a new volume to the service, and what its script does."""

import os
import subprocess

import pytest

from testbed.processes.command_line import inject
from tests.packages.generator.test_new_clustered import VAR, api, new
from webhook.common.manifests.substitution import count_variables
from webhook.common.objects.owner_patches import subfolder_patch
from webhook.packages.generator.volume_owner import CONTAINER, SCRIPT

__all__ = ["api", "new"]

STORAGE = "--storage=1Gi"


def preparer(printed):
    return next((init for init in printed.spec.get("initContainers", ()) if init["name"] == CONTAINER), None)


@pytest.mark.parametrize(
    ("line", "is_printed"),
    [
        (("acme/ledger", STORAGE), True),
        (("acme/ledger", "--clustered"), True),
        (("core/mariadb", STORAGE), True),
        (("acme/ledger", STORAGE, "--offline", "--recommended"), True),
        (("acme/ledger", STORAGE, "--offline"), False),
        (("acme/ledger", STORAGE, "--no-recommended"), False),
        (("acme/ledger", STORAGE, "--restricted"), False),
        (("acme/ledger",), False),
        (("core/redis", STORAGE), False),
        (("core/dex", STORAGE), False),
    ],
    ids=str,
)
def test_only_a_new_volume_of_an_untried_package_is_prepared(line, is_printed, new, api):
    first = new(*line).apply(api)
    assert bool(preparer(first)) is is_printed
    assert inject(first.text, "--strict").exit_code == 0
    assert new(*line).text == first.text


@pytest.mark.parametrize("flags", [(), ("--recommended",)])
def test_running_pods_do_not_get_the_container(flags, new, api):
    new("acme/ledger", STORAGE, "--offline").apply(api)
    assert preparer(new("acme/ledger", STORAGE, *flags)) is None


@pytest.mark.parametrize("before", [(), (STORAGE, "--offline")], ids=["a Deployment", "no var"])
@pytest.mark.parametrize("is_hardened", [False, True])
def test_new_mount_is_prepared_unless_the_namespace_may_refuse_the_container(before, is_hardened, new, api):
    running = new("acme/ledger", *before, template=VAR).apply(api)
    running.container["resources"] = resources = {"limits": {"memory": "1Gi"}}
    running.container |= {"securityContext": {"allowPrivilegeEscalation": False}} if is_hardened else {}
    container = preparer(new("acme/ledger", STORAGE, "--keep-var", template=VAR))
    assert (container and container["resources"]) == (None if is_hardened else resources)


def test_container_follows_the_release_keeps_edits_and_goes_with_restricted(new, api):
    preparer(new("acme/ledger", STORAGE).apply(api))["resources"] = resources = {"requests": {"cpu": "1"}}
    printed = new("acme/ledger", STORAGE, version="6.9.0")
    assert (preparer(printed)["image"], preparer(printed)["resources"]) == (printed.container["image"], resources)
    assert "initContainers" not in new("acme/ledger", STORAGE, "--restricted").spec


@pytest.mark.parametrize("flags", [(), ("--keep-var",), ("--no-keep-var",)], ids=str)
def test_patch_with_subfolders_stays_and_follows_the_release(flags, new, api):
    running = new("acme/ledger", STORAGE, "--restricted", template=VAR).apply(api)
    mounts = [{"name": "data", "mountPath": "/hab/svc/ledger/data"}, *running.container["volumeMounts"]]
    patch = subfolder_patch(running.container, mounts)
    running.container["volumeMounts"] = patched = patch["containers"][0]["volumeMounts"]
    running.spec["initContainers"] = patch["initContainers"]
    printed = new("acme/ledger", STORAGE, "--restricted", *flags, template=VAR, version="6.9.0")
    assert printed.container["volumeMounts"] == patched
    image = {"image": printed.container["image"]}
    assert printed.spec["initContainers"] == [container | image for container in patch["initContainers"]]
    assert inject(printed.text, "--strict").exit_code == 0


def test_package_that_is_known_to_fail_gets_a_note_until_its_volume_is_prepared(new):
    def note(*flags):
        return "does not start on a new volume" in new("core/mariadb", STORAGE, *flags).notes

    assert [note(), note("--offline"), note("--offline", "--recommended"), note("--restricted")] == [0, 1, 0, 1]


@pytest.mark.parametrize(
    ("files", "changed"),
    [
        ([], ["data", "var"]),
        (["data/lost+found/"], ["data", "var"]),
        (["data/lost+found/#12"], ["var"]),
        (["data/.hidden"], ["var"]),
        (["data/empty directory/"], ["var"]),
        (["data/var/db", "var/db"], []),
    ],
    ids=str,
)
@pytest.mark.parametrize("broken", ["", "chown", "find"])
def test_script_changes_only_empty_directories_and_never_fails(files, changed, broken, tmp_path):
    volume, programs = tmp_path / "volume", tmp_path / "bin"
    for path in ("data/var/", "var/", *files):
        (volume / path).parent.mkdir(parents=True, exist_ok=True)
        (volume / path).mkdir() if path.endswith("/") else (volume / path).touch()
    programs.mkdir()
    for name in {"chown", broken} - {""}:
        (programs / name).write_text(f"#!/bin/sh\n{'basename $3' * (name == 'chown')}\nexit {int(name == broken)}")
        (programs / name).chmod(0o755)
    command, path = ["/bin/sh", "-c", SCRIPT.replace("/volume", str(volume))], f"{programs}:{os.environ['PATH']}"
    output = subprocess.check_output(command, env={"PATH": path}, text=True)
    assert output.split() == ([] if broken == "find" else changed)


def test_script_has_nothing_that_the_kubelet_or_flux_would_replace():
    assert ("$(" in SCRIPT, count_variables(SCRIPT)) == (False, 0)
