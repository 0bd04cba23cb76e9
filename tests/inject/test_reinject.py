"""Pods that were injected before: changed by other webhooks, edited, or copied."""

import copy
import json
from collections.abc import Callable
from typing import Any

import pytest

from testbed.samples.pods import a_pod, env, in_shop, injected, mounts, patched, variable, with_redis
from tests.support.alike import alike
from tests.support.pods import fill_in_defaults
from tests.support.work import counted, steps
from webhook.common.names.keys import INJECTED, PEERS
from webhook.inject.engine import inject
from webhook.inject.patch import Pod
from webhook.inject.reasons import Reason
from webhook.inject.uninject import uninject

EVERYTHING = with_redis(
    group="blue", config="a = 1", config_map="c", files_secret="f", data_claim="d", ring_key="managed", org="o"
)
GREEN = "/services/redis/green/health"


def injected_pod(annotations: dict[str, str] | None = None, **container: Any) -> Pod:
    return patched(a_pod(annotations, **container))


def reinjected(pod: Pod, **annotations: str) -> Pod:
    """Return the pod injected again with other annotations. An empty annotation counts as removed."""
    pod = copy.deepcopy(pod)
    pod["metadata"]["annotations"] |= {f"habitat.sh/{k.replace('_', '-')}": v for k, v in annotations.items()}
    return patched(pod)


def app_of(pod: Pod) -> dict[str, Any]:
    """Return the container that runs the Supervisor, so that a test can modify it."""
    return next(c for c in pod["spec"]["containers"] if c["name"] == "app")


def volumes(pod: Pod) -> dict[str, Any]:
    return {volume["name"]: volume for volume in pod["spec"]["volumes"]}


def is_current(pod: Pod) -> bool:
    return inject(pod).reason is Reason.ALREADY_CURRENT


def test_reinjection_keeps_changes_of_other_webhooks() -> None:
    """A mesh rewrites probes, a mirror rewrites images, and the API server adds a token."""
    pod = injected_pod(EVERYTHING | {"gateway-auth": "none"})
    app = app_of(pod)
    app["readinessProbe"]["httpGet"] |= {"path": "/app-health/redis/readyz", "port": 15020}
    for init in pod["spec"]["initContainers"]:
        init["volumeMounts"].append({"name": "kube-api-access-x", "mountPath": "/var/run/secrets/kubernetes.io"})
        init |= {"image": "mirror.example.com/redis:7", "terminationMessagePath": "/dev/termination-log"}
    assert is_current(pod)
    app["image"] = "mirror.example.com/redis:7"
    assert is_current(pod)


def test_reinjection_puts_new_init_containers_before_a_native_sidecar() -> None:
    sidecar = {"name": "redis", "image": "i", "restartPolicy": "Always"}
    pod = reinjected(injected_pod(with_redis(container="redis"), spec={"initContainers": [sidecar]}), files_secret="f")
    assert [c["name"] for c in pod["spec"]["initContainers"]] == ["habitat-files", "habitat-image-files", "redis"]


def test_injection_is_current_and_reversible_after_the_api_server_has_added_defaults() -> None:
    pod = injected_pod(env=[], livenessProbe=None)
    fill_in_defaults(pod)
    assert is_current(pod)
    assert uninject(pod) == a_pod(env=[], livenessProbe=None)


def test_reinjection_keeps_the_first_target() -> None:
    pod = injected_pod(spec={"containers": [{"name": "fluent-bit", "image": "i"}, {"name": "redis", "image": "i"}]})
    pod["metadata"]["annotations"]["kubectl.kubernetes.io/default-container"] = "fluent-bit"
    assert is_current(pod)


def test_reinjection_into_another_target_restores_the_first() -> None:
    containers = [{"name": "a", "image": "i"}, {"name": "b", "image": "i", "args": ["-v"]}]
    first, second = reinjected(injected_pod(with_redis(container="b"), spec={"containers": containers}), container="a")[
        "spec"
    ]["containers"]
    assert env(first)["HABITAT_RING"] == "redis"
    assert alike(second, containers[1])


@pytest.mark.parametrize(
    "change",
    [
        {"discovery": "none", "ring-key": ""},
        {"peer": "10.0.0.1", "ring-key": ""},
        {"gossip-port": "7000", "http-port": "7001"},
        {"config-map": "", "config-secret": "s"},
        {"group": "green", "topology": "leader", "ring": "other", "org": ""},
        *({name: ""} for name in ("license", "config", "files-secret", "data-claim", "ring-key")),
        {"service": "web"},
        {"probes": "none"},
        {"gateway-auth-secret": "gw"},
        {"gateway-auth": "managed"},
        {"package": "core/redis"},
    ],
    ids=str,
)
def test_reinjection_of_a_changed_copy_equals_a_fresh_injection(change: dict[str, str]) -> None:
    for container in ({}, {"args": ["-v"], "env": [variable("A", "1")], "ports": [{"containerPort": 80}]}):
        pod = injected_pod(EVERYTHING, **container)
        pod["metadata"]["labels"]["habitat.sh/leader"] = "true"
        after = reinjected(pod, **change)
        assert alike(after, injected_pod(EVERYTHING | change, **container))
        assert is_current(after)


def test_reinjection_clears_copied_peers_and_nothing_else() -> None:
    pod = injected_pod()
    pod["metadata"]["annotations"][PEERS] = "10.0.0.9\n"
    assert inject(pod).operations == [{"op": "replace", "path": "/metadata/annotations/habitat.sh~1peers", "value": ""}]


@pytest.mark.parametrize("changes", [{}, {"command": ["sh"], "args": None}], ids=["as it is", "shell"])
@pytest.mark.parametrize(
    "annotations",
    [{"topology": "leader"}, {"discovery": "dns", "ring": "shop"}, {"peer": "10.0.0.9", "entrypoint": "custom"}],
)
def test_debug_copy_starts_outside_the_ring(changes: dict[str, Any], annotations: dict[str, str]) -> None:
    pod = injected_pod(with_redis() | annotations)
    pod["metadata"]["annotations"][PEERS] = "10.0.0.9\n"
    del pod["metadata"]["labels"]
    app_of(pod).update(changes)
    after = patched(pod)
    assert (inject(pod).reason, inject(after).reason) == (Reason.DEBUG_COPY, Reason.OPTED_OUT)
    assert app_of(after)["args"] == (None if changes else ["--sys-ip-address=$(POD_IP)"])
    assert not any(app_of(after).get(f"{name}Probe") for name in ("readiness", "startup", "liveness"))
    assert after["metadata"]["annotations"][PEERS] == ""
    assert "labels" not in after["metadata"]


# edited parts


def test_variables_that_the_user_added_stay_behind_injected_ones() -> None:
    pod = injected_pod(with_redis(discovery="none"))
    app_of(pod)["env"].append(variable("ADVERTISED", "$(POD_IP):80 $(HABITAT_RING)"))
    after = reinjected(pod, discovery="")
    names = list(env(app_of(after)))
    assert ("HABITAT_RING" in names, names[-1]) == (True, "ADVERTISED")
    assert list(env(injected(after, in_shop(ring="other"))[0])) == names


def test_probe_keeps_its_edited_timing_and_follows_the_settings() -> None:
    pod = injected_pod(with_redis(gateway_auth="none"))
    app_of(pod)["readinessProbe"]["periodSeconds"] = 30
    probe = app_of(reinjected(pod, group="green"))["readinessProbe"]
    assert (probe["httpGet"]["path"], probe["periodSeconds"], probe["timeoutSeconds"]) == (GREEN, 30, 5)


def test_probe_with_an_edited_action_is_the_users() -> None:
    pod = injected_pod(with_redis(gateway_auth="none"))
    own = app_of(pod)["readinessProbe"]
    own["httpGet"]["httpHeaders"] = [{"name": "X-Mine", "value": "1"}]
    after = reinjected(pod, group="green")
    assert app_of(after)["readinessProbe"] == app_of(uninject(after))["readinessProbe"] == own
    assert app_of(after)["startupProbe"] == app_of(pod)["startupProbe"]
    assert any("readinessProbe" in warning and GREEN in warning for warning in inject(after).warnings)


def test_edited_label_is_refused() -> None:
    pod = injected_pod()
    pod["metadata"]["labels"]["habitat.sh/group"] = "green"
    assert [problem.where for problem in inject(pod).problems] == ["metadata.labels[habitat.sh/group]"]


def test_volume_stays_while_another_container_mounts_it() -> None:
    pod = injected_pod(with_redis(config_map="c"))
    mount = {"name": "habitat-config", "mountPath": "/conf"}
    pod["spec"]["containers"].append({"name": "istio-proxy", "image": "i", "volumeMounts": [mount]})
    after = reinjected(pod, config_map="")
    assert "habitat-config" in volumes(after)
    assert "habitat-config" not in mounts(app_of(after)).values()
    assert volumes(reinjected(pod, config_map="d"))["habitat-config"]["configMap"]["name"] == "d"


def test_volume_follows_its_annotation_and_keeps_added_fields() -> None:
    """A record that was written by hand must not carry a volume past a policy."""
    pod = injected_pod(with_redis(data_claim="d", config_map="c"))
    volumes(pod)["habitat-config"]["configMap"]["optional"] = True
    assert is_current(pod)
    volumes(pod)["habitat-data"]["persistentVolumeClaim"]["claimName"] = "other"
    assert any("habitat-data was edited" in warning for warning in inject(pod).warnings)
    assert volumes(patched(pod))["habitat-data"]["persistentVolumeClaim"]["claimName"] == "d"
    assert volumes(patched(pod))["habitat-config"]["configMap"]["optional"] is True


def test_volume_of_the_user_stays_in_the_place_of_an_injected_one() -> None:
    pod = injected_pod(securityContext={"readOnlyRootFilesystem": True})
    pod["spec"]["volumes"].append({"name": "habitat-mine", "emptyDir": {"medium": "Memory"}})
    next(mount for mount in app_of(pod)["volumeMounts"] if mount["mountPath"] == "/tmp")["name"] = "habitat-mine"
    after = reinjected(pod, group="green")
    assert mounts(app_of(after))["/tmp"] == "habitat-mine"
    assert mounts(app_of(uninject(after))) == {"/tmp": "habitat-mine"}
    assert list(volumes(uninject(after))) == ["habitat-mine"]


@pytest.mark.parametrize(
    "change",
    [
        lambda pod: app_of(pod).pop("resources"),
        lambda pod: app_of(pod).pop("imagePullPolicy"),
        lambda pod: app_of(pod).pop("securityContext"),
        lambda pod: pod["spec"].update(securityContext={"runAsUser": 1000}),
    ],
    ids=["resources", "pull policy", "container's user", "pod's user"],
)
@pytest.mark.parametrize("user", [{}, {"runAsUser": 2000, "runAsGroup": 2000}], ids=["root", "a user"])
def test_init_container_loses_what_the_target_has_lost(change: Callable[[Pod], None], user: dict[str, int]) -> None:
    resources = {"limits": {"cpu": "1"}}
    original = a_pod(with_redis(files_secret="f"), resources=resources, imagePullPolicy="Always", securityContext=user)
    edited = patched(original)
    assert edited["spec"]["initContainers"][0]["imagePullPolicy"] == "Always"
    edited["spec"]["initContainers"][0]["securityContext"]["privileged"] = False
    change(original)
    change(edited)
    after = patched(edited)
    assert after["spec"]["initContainers"][0]["securityContext"].pop("privileged") is False, "another webhook added it"
    assert alike(after, patched(original))


# the record


def test_record_finds_a_renamed_container() -> None:
    pod = injected_pod(with_redis(group="blue"))
    app_of(pod)["name"] = "redis"
    assert alike(reinjected(pod, group="green"), injected_pod(with_redis(group="green"), name="redis"))
    assert '"container":"redis"' in patched(pod)["metadata"]["annotations"][INJECTED]


def test_record_finds_a_container_without_a_name() -> None:
    """The template of a Knative Service may have one."""
    pod = a_pod()
    del app_of(pod)["name"]
    assert is_current(patched(pod))
    assert uninject(patched(pod)) == pod


def test_record_without_its_parts_does_not_count_as_an_injection() -> None:
    assert alike(injected_pod(injected_pod()["metadata"]["annotations"]), injected_pod())


@pytest.mark.parametrize(
    "text", ["{}", "not json", '{"version":1}', "null", '{"version":"9","container":"app","digest":"0"}']
)
def test_record_that_is_invalid_is_ignored(text: str) -> None:
    assert injected_pod(with_redis(injected=text)) == injected_pod()


def test_record_that_is_lost_leaves_the_pod_in_its_ring() -> None:
    pod = injected_pod()
    del pod["metadata"]["annotations"][INJECTED], pod["metadata"]["labels"]
    assert alike(patched(pod), injected_pod())


def test_uninject_removes_args_in_linear_time() -> None:
    """A tenant can write the record."""
    pod, args = injected_pod(), [f"--x={n}" for n in range(500)]
    record = json.loads(pod["metadata"]["annotations"][INJECTED])
    record["added"]["args"] = args
    pod["metadata"]["annotations"][INJECTED] = json.dumps(record)
    app_of(pod)["args"] = counted(args)
    assert "args" not in app_of(uninject(pod))
    assert steps(lambda: uninject(pod)) <= 100 * len(args)
