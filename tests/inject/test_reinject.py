"""Injecting into a pod that was edited after it had been injected."""

from __future__ import annotations

import json
from collections.abc import Callable

import pytest

from tests.support.alike import alike
from tests.support.work import counted, steps
from tests.unit.making import a_pod, app_of, changed, env, live, mounts, with_redis
from webhook.annotations.situation import Layer
from webhook.inject import Pod, Rules, Situation, apply, inject, uninject

ELSEWHERE = Situation(namespace="shop")
OTHER_DEFAULT = Situation(rules=Rules(defaults=(Layer("namespace default", {"ring": "other"}),)))


def mount_scratch(pod: Pod) -> None:
    """The user's own volume at /tmp, in the place of what is mounted there."""
    pod["spec"].setdefault("volumes", []).append({"name": "mine", "emptyDir": {"medium": "Memory"}})
    others = [m for m in app_of(pod).get("volumeMounts", []) if m["mountPath"] != "/tmp"]
    app_of(pod)["volumeMounts"] = [*others, {"name": "mine", "mountPath": "/tmp"}]


@pytest.mark.parametrize("situation", [ELSEWHERE, OTHER_DEFAULT], ids=["namespace", "default"])
def test_variable_that_uses_one_of_ours_stays_behind_it(situation: Situation) -> None:
    pod = live()
    app = app_of(pod)
    app["env"].append({"name": "ADVERTISED", "value": "$(POD_IP):80"})
    before = [v["name"] for v in app["env"]]
    outcome = inject(pod, situation)
    assert outcome.reason.code == "Injected"
    assert [v["name"] for v in app_of(apply(pod, outcome.operations))["env"]] == before


def test_new_variables_stand_before_what_the_user_has_added_since() -> None:
    pod = live(with_redis(discovery="none"))
    app_of(pod)["env"].append({"name": "RING", "value": "$(HABITAT_RING)"})
    names = [v["name"] for v in app_of(changed(pod, discovery=None))["env"]]
    assert names.index("HABITAT_RING") < names.index("RING")


def test_changed_timing_of_a_probe_stays_and_its_question_follows_the_settings() -> None:
    pod = live()
    app_of(pod)["readinessProbe"]["periodSeconds"] = 30
    probe = app_of(changed(pod, group="green"))["readinessProbe"]
    assert probe["httpGet"]["path"] == "/services/redis/green/health"
    assert (probe["periodSeconds"], probe["timeoutSeconds"]) == (30, 5)


def test_probe_that_asks_something_else_by_now_stays() -> None:
    pod = live()
    app_of(pod)["readinessProbe"] = own = {"tcpSocket": {"port": 6379}, "periodSeconds": 1}
    after = changed(pod, group="green")
    assert app_of(after)["readinessProbe"] == own
    assert app_of(after)["startupProbe"] == app_of(pod)["startupProbe"]
    assert app_of(uninject(after))["readinessProbe"] == own


def test_changed_probe_that_cannot_work_any_more_is_warned_of() -> None:
    pod = live()
    app_of(pod)["readinessProbe"]["httpGet"]["httpHeaders"] = [{"name": "X-Mine", "value": "1"}]
    pod["metadata"]["annotations"]["habitat.sh/group"] = "green"
    assert any("readinessProbe" in w and "/services/redis/green/health" in w for w in inject(pod).warnings)


def test_changed_variable_is_the_users_and_probes_follow_it() -> None:
    pod = live()
    next(v for v in app_of(pod)["env"] if v["name"] == "HAB_LISTEN_HTTP")["value"] = "0.0.0.0:7001"
    after = changed(pod)
    assert env(app_of(after))["HAB_LISTEN_HTTP"] == "0.0.0.0:7001"
    assert app_of(after)["readinessProbe"]["httpGet"]["port"] == 7001


def test_changed_label_is_refused_as_on_any_other_pod() -> None:
    pod = live()
    pod["metadata"]["labels"]["habitat.sh/group"] = "green"
    [problem] = inject(pod).problems
    assert problem.where == "metadata.labels[habitat.sh/group]"


def test_volume_of_ours_stays_while_another_container_mounts_it() -> None:
    pod = live(with_redis(config_map="c"))
    mount = {"name": "habitat-config", "mountPath": "/conf"}
    pod["spec"]["containers"].append({"name": "istio-proxy", "image": "i", "volumeMounts": [mount]})
    after = changed(pod, config_map=None)
    assert "habitat-config" in {v["name"] for v in after["spec"]["volumes"]}
    assert "habitat-config" not in mounts(app_of(after)).values()
    other = changed(pod, config_map="d")
    assert {"name": "d", "items": [{"key": "user.toml", "path": "user.toml"}]} in [
        v.get("configMap") for v in other["spec"]["volumes"]
    ]


def test_volume_of_ours_follows_its_annotation_and_keeps_what_was_added_to_it() -> None:
    """A record that was written by hand must not carry a volume past a policy."""
    pod = live(with_redis(data_claim="d", config_map="c"))
    volumes = {v["name"]: v for v in pod["spec"]["volumes"]}
    volumes["habitat-config"]["configMap"]["optional"] = True
    assert inject(pod).reason.code == "AlreadyCurrent"
    volumes["habitat-data"]["persistentVolumeClaim"]["claimName"] = "other"
    outcome = inject(pod)
    assert any("habitat-data was edited" in w for w in outcome.warnings)
    after = {v["name"]: v for v in apply(pod, outcome.operations)["spec"]["volumes"]}
    assert after["habitat-data"]["persistentVolumeClaim"]["claimName"] == "d"
    assert after["habitat-config"]["configMap"]["optional"] is True


def test_mount_of_the_users_own_volume_in_the_place_of_ours_stays() -> None:
    pod = live(with_redis(), securityContext={"readOnlyRootFilesystem": True})
    mount_scratch(pod)
    after = changed(pod, group="green")
    assert mounts(app_of(after))["/tmp"] == "mine"
    assert mounts(app_of(uninject(after))) == {"/tmp": "mine"}


@pytest.mark.parametrize(
    ("command", "args"),
    [
        ([], ["--group", "run"]),
        ([], ["--event-stream-application", "core/redis"]),
        ([], ["run", "--event-stream-application", "core/redis"]),
        (["/launch"], ["core/redis", "run"]),
        (["/launch"], ["core/redis", "run", "--event-stream-application", "core/redis"]),
        (["/launch", "run"], ["--event-stream-application", "core/redis"]),
    ],
)
def test_args_that_equal_ours_stay_the_users(command: list[str], args: list[str]) -> None:
    said = {"package": "core/redis"} | ({"entrypoint": "custom"} if command else {})
    pod = a_pod(said, args=args, **({"command": command} if command else {}))
    after = apply(pod, inject(pod).operations)
    assert inject(after).reason.code == "AlreadyCurrent"
    assert uninject(after) == pod


def test_uninject_takes_out_args_in_linear_time() -> None:
    """A tenant can write the record."""
    pod, args = live(), [f"--x={n}" for n in range(500)]
    record = json.loads(pod["metadata"]["annotations"]["habitat.sh/injected"])
    record["added"]["args"] = args
    pod["metadata"]["annotations"]["habitat.sh/injected"] = json.dumps(record)
    app_of(pod)["args"] = counted(args)
    assert "args" not in app_of(uninject(pod))
    assert steps(lambda: uninject(pod)) <= 100 * len(args)


def run_as_user(pod: Pod) -> None:
    pod["spec"]["securityContext"] = {"runAsUser": 1000}


@pytest.mark.parametrize(
    "change",
    [
        lambda pod: app_of(pod).pop("resources"),
        lambda pod: app_of(pod).pop("imagePullPolicy"),
        lambda pod: app_of(pod).pop("securityContext"),
        run_as_user,
    ],
    ids=["resources", "pull policy", "container's user", "pod's user"],
)
@pytest.mark.parametrize("user", [{}, {"runAsUser": 2000, "runAsGroup": 2000}], ids=["root", "a user"])
def test_init_container_loses_what_the_target_has_lost(change: Callable[[Pod], None], user: dict[str, int]) -> None:
    resources = {"limits": {"cpu": "1"}}
    original = a_pod(with_redis(files_secret="f"), resources=resources, imagePullPolicy="Always", securityContext=user)
    after = apply(original, inject(original).operations)
    assert after["spec"]["initContainers"][0]["imagePullPolicy"] == "Always"
    after["spec"]["initContainers"][0]["securityContext"]["privileged"] = False
    change(original)
    change(after)
    mended = apply(after, inject(after).operations)
    [init] = mended["spec"]["initContainers"]
    assert init["securityContext"].pop("privileged") is False, "what another webhook has added stays"
    assert alike(mended, apply(original, inject(original).operations))


def test_renamed_container_is_recognized() -> None:
    pod = live(with_redis(group="blue"))
    pod["spec"]["containers"][0]["name"] = "redis"
    after = changed(pod, group="green")
    [container] = after["spec"]["containers"]
    assert "--group=green" in container["args"]
    assert "--group=blue" not in container["args"]
    assert container["readinessProbe"]["httpGet"]["path"] == "/services/redis/green/health"
    assert '"container":"redis"' in changed(pod)["metadata"]["annotations"]["habitat.sh/injected"]


def test_container_without_a_name_is_the_same_the_second_time() -> None:
    """The template of a Knative Service may have one."""
    pod = a_pod()
    del pod["spec"]["containers"][0]["name"]
    after = apply(pod, inject(pod).operations)
    assert inject(after).reason.code == "AlreadyCurrent"
    assert uninject(after) == pod


def test_record_without_checksums_is_read() -> None:
    """Then what goes by our names is ours."""
    pod = live()
    record = json.loads(pod["metadata"]["annotations"]["habitat.sh/injected"])
    del record["sums"]
    pod["metadata"]["annotations"]["habitat.sh/injected"] = json.dumps(record)
    assert inject(pod).reason.code == "AlreadyCurrent"
    after = changed(pod, group="green")
    assert app_of(after)["readinessProbe"]["httpGet"]["path"] == "/services/redis/green/health"
    assert uninject(after) == a_pod(with_redis(group="green"))
