"""Test which pods get fsGroup, and what the init container does that replaces it."""

import os
import subprocess

import pytest

from testbed.samples.pods import a_pod, mounts, patched, with_redis
from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.findings.warning import kinds_of
from webhook.inject.annotations.context import EngineSettings, InjectionContext
from webhook.inject.engine import inject
from webhook.inject.uninject import uninject

FS_GROUP = {"fsGroup": 42, "fsGroupChangePolicy": "OnRootMismatch"}
KEY = {"secret": {"secretName": "ssh", "defaultMode": 0o400}}
CLAIM = {"persistentVolumeClaim": {"claimName": "d"}}
USER = {"securityContext": {"runAsUser": 1000}}


def mounting(*names):
    return {"volumeMounts": [{"name": name, "mountPath": f"/{name}"} for name in names]}


def pod_with_key(volumes=(), sidecar=(), spec=(), place="containers", options=(), **container):
    """Return a pod with a data volume, and a sidecar that mounts a private key."""
    sources = {"data": CLAIM, "key": KEY} | dict(volumes)
    fields = {"volumes": [{"name": name, **source} for name, source in sources.items()]} | dict(spec)
    pod = a_pod(with_redis(container="app", data_volume="data") | dict(options), spec=fields, **container)
    pod["spec"].setdefault(place, []).append({"name": "sync", "image": "git", **mounting("key")} | dict(sidecar))
    return pod


def is_warned(pod, context=None):
    return PodWarning.KEY_OPENED_TO_GROUP in kinds_of(inject(pod, context).advice)


SHARED = {"volumes": {"site": {"emptyDir": {}}}, "sidecar": mounting("key", "site"), **mounting("site")}
ITEM = {"name": "ssh", "items": [{"key": "id", "path": "id", "mode": 0o600}]}
REPLACED = {
    "a sidecar": ({}, ["data"]),
    "a sidecar that names root": ({"sidecar": {"securityContext": {"runAsUser": 0}}}, ["data"]),
    "an init container": ({"place": "initContainers"}, ["data"]),
    "the mode of one item": ({"volumes": {"key": {"projected": {"sources": [{"secret": ITEM}]}}}}, ["data"]),
    "data-claim": ({"options": {"data-volume": "", "data-claim": "other"}}, ["habitat-data"]),
    "a sidecar that reads the data": ({"sidecar": mounting("key", "data")}, ["data"]),
    "a shared emptyDir": (SHARED, ["data", "site"]),
    "a read-only file system": ({"securityContext": {"readOnlyRootFilesystem": True}}, ["data"]),
    "the user's own group": ({"spec": {"securityContext": {"supplementalGroups": [42]}}}, ["data"]),
    "a volume that ignores fsGroup": ({"volumes": {"data": {"nfs": {"server": "a", "path": "/"}}}}, []),
}


@pytest.mark.parametrize(("difference", "prepared"), REPLACED.values(), ids=REPLACED)
def test_private_key_of_a_root_container_keeps_its_mode(difference, prepared):
    pod = pod_with_key(**difference)
    result = patched(pod)
    assert result["spec"]["securityContext"] == {"supplementalGroups": [42]}
    first = next(iter(result["spec"].get("initContainers", ())), {})
    assert list(mounts(first).values()) == prepared
    assert not prepared or first["securityContext"]["runAsUser"] == 0  # The image may have a USER.
    assert (patched(result), uninject(result), is_warned(pod)) == (result, pod, False)


def test_volumes_are_prepared_before_a_supervisor_in_a_native_sidecar():
    pod = pod_with_key(options={"files-secret": "f"}, restartPolicy="Always")
    pod["spec"]["initContainers"] = [{"name": "seed", "image": "a"}, pod["spec"]["containers"].pop(0)]
    names = [container["name"] for container in patched(pod)["spec"]["initContainers"]]
    assert (names[:3], names[-1]) == (["habitat-volumes", "seed", "habitat-files"], "app")


def test_sidecar_that_another_webhook_adds_later_keeps_its_key_private():
    pod = pod_with_key()
    sidecar = pod["spec"]["containers"].pop()
    earlier = patched(pod)
    earlier["spec"]["containers"].append(sidecar)
    assert patched(earlier)["spec"]["securityContext"] == {"supplementalGroups": [42]}


NEEDED = {
    "a Supervisor without root": {"securityContext": {"runAsUser": 1000}},
    "a Supervisor without CHOWN": {"securityContext": {"capabilities": {"drop": ["CHOWN"]}}},
    "a service that reads the key, too": mounting("key"),
    "another claim": {"volumes": {"logs": CLAIM}, **mounting("logs")},
    "a file for the group": {"volumes": {"b": {"secret": {"defaultMode": 0o440}}}, "sidecar": mounting("key", "b")},
    "a token that belongs to root": {"spec": {"securityContext": {"runAsUser": 0}}},
    "other supplemental groups": {"spec": {"securityContext": {"supplementalGroups": [7]}}},
    "no shell": {"command": ["/start"], "options": {"entrypoint": "custom", "gateway-auth": "none"}},
}


@pytest.mark.parametrize("difference", NEEDED.values(), ids=NEEDED)
def test_pod_that_needs_fs_group_is_told_about_the_key(difference):
    pod = pod_with_key(**difference)
    assert patched(pod)["spec"]["securityContext"].items() >= FS_GROUP.items()
    assert is_warned(pod)


def test_governed_cluster_gets_no_init_container_that_names_root():
    context = InjectionContext(settings=EngineSettings(inherits_security_context=True))
    assert patched(pod_with_key(), context)["spec"]["securityContext"] == FS_GROUP
    assert is_warned(pod_with_key(), context)


UNHARMED = {
    "a readable file": {"volumes": {"key": {"secret": {"defaultMode": 0o644}}}},
    "a key for the group": {"volumes": {"key": {"secret": {"defaultMode": 0o440}}}},
    "a sidecar without root": {"sidecar": USER},
    "a key of the service": {"sidecar": mounting(), **mounting("key")},
    "the user's own fsGroup": {"spec": {"securityContext": FS_GROUP}},
}


@pytest.mark.parametrize("difference", UNHARMED.values(), ids=UNHARMED)
def test_other_pods_have_fs_group_and_no_warning(difference):
    pod = pod_with_key(**difference)
    spec = patched(pod)["spec"]
    assert (spec["securityContext"], spec.get("initContainers"), is_warned(pod)) == (FS_GROUP, None, False)


@pytest.mark.parametrize(
    ("mode", "expected"),
    [(0o755, [0o2775, 0o2770, 0o664, 0o600]), (0o2775, [0o2775, 0o700, 0o644, 0o600])],
    ids=["a new volume", "a volume that the kubelet has prepared"],
)
def test_script_opens_the_files_of_other_users_to_the_group(mode, expected, tmp_path):
    volume, outside = tmp_path / "volume", tmp_path / "outside"
    (volume / "folder").mkdir(parents=True)
    for path, bits in {volume / "a b": 0o644, volume / "own": 0o600, outside: 0o600}.items():
        path.touch()
        path.chmod(bits)
    (volume / "link").symlink_to(outside)
    (volume / "folder").chmod(0o700)
    volume.chmod(mode)
    shell, flag, text, name, _ = patched(pod_with_key())["spec"]["initContainers"][0]["command"]
    # Only root could change an owner, so the name stands for it.
    text = text.replace("-user 42", "-name own").replace(" 42", f" {os.getgid()}")
    subprocess.run([shell, flag, text, name, volume, tmp_path / "missing"], check=True)
    modes = [(volume / path).stat().st_mode & 0o7777 for path in (".", "folder", "a b", "own", "link")]
    assert modes == [*expected, 0o600]
