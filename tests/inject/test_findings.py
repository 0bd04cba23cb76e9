"""What goes into a pod, part by part, and how the user's own settings win."""

from __future__ import annotations

from typing import Any

import pytest

from tests.unit.making import PEERS, a_pod, injected, problems, with_redis
from webhook.inject import Situation, apply, inject, uninject

# environment ----------------------------------------------------------------------------------------------------------


def test_users_listen_address_moves_ports_and_probes() -> None:
    container, _ = injected(a_pod(env=[{"name": "HAB_LISTEN_HTTP", "value": "0.0.0.0:8080"}]))
    assert container["readinessProbe"]["httpGet"]["port"] == 8080
    by_flag, outcome = injected(a_pod(with_redis(http_port="7000"), args=["--listen-http=0.0.0.0:8081"]))
    assert by_flag["livenessProbe"]["httpGet"]["port"] == 8081
    assert {p["containerPort"] for p in by_flag["ports"]} == {9638, 8081}
    assert any("overrides the annotation habitat.sh/http-port" in w for w in outcome.warnings)


@pytest.mark.parametrize("name", ["HAB_RING_KEY", "HAB_LISTEN_GOSSIP", "HAB_LISTEN_HTTP", "HAB_LISTEN_CTL"])
def test_empty_variable_that_stops_the_supervisor_is_refused(name: str) -> None:
    assert f"{name} is empty" in problems(a_pod(env=[{"name": name, "value": ""}]))[-1]


@pytest.mark.parametrize("value", ["", "yes", "deny"])
def test_variable_that_does_not_accept_the_license_is_warned_of(value: str) -> None:
    """The variable stays, so an annotation would not help."""
    for said in ({"service": "redis"}, with_redis()):
        _, outcome = injected(a_pod(said, env=[{"name": "HAB_LICENSE", "value": value}]))
        [warning] = [w for w in outcome.warnings if "exits with 1" in w]
        assert warning.startswith("env HAB_LICENSE does not accept Chef's license")
        _, corrected = injected(a_pod(said, env=[{"name": "HAB_LICENSE", "value": "accept-no-persist"}]))
        assert not corrected.warnings


def test_no_message_holds_the_value_of_a_variable() -> None:
    variables = [{"name": n, "value": v} for n, v in {"PW": "swordfish", "URL": "https://me:hunter2@b"}.items()]
    many = (
        ["--url=$(URL)", "--group=$(PW)", "--$(PW)"],
        ["run", "core/$(PW)"],
        ["$(PW)"],
        ["--group=a $(PW)"],
        ["--bind=$(PW)"],
    )
    for args in (*many, ["--listen-http=$(PW)"], ["--org=$(PW)", "core/$(PW)"]):
        outcome = inject(
            a_pod(with_redis(group="x", channel="stable", builder_url="https://b"), args=args, env=variables)
        )
        said = repr((outcome.warnings, outcome.message()))
        assert "swordfish" not in said
        assert "hunter2" not in said


# configuration, files, data -------------------------------------------------------------------------------------------


def test_data_volume_must_exist_or_come_from_a_claim_template() -> None:
    pod = a_pod(with_redis(data_volume="data"))
    [said] = problems(pod)
    assert 'no volume "data"' in said
    _, outcome = injected(pod, Situation(claim_templates=frozenset({"data"})))
    assert apply(pod, outcome.operations)["spec"]["securityContext"] == {"fsGroup": 42}


def test_users_mount_of_the_same_volume_may_end_with_a_slash() -> None:
    own = [{"name": "data", "mountPath": "/hab/svc/redis/data/"}]
    volumes = {"volumes": [{"name": "data", "emptyDir": {}}]}
    container, _ = injected(a_pod(with_redis(data_volume="data"), spec=volumes, volumeMounts=own))
    assert [m for m in container["volumeMounts"] if m["name"] == "data"] == own


# target ---------------------------------------------------------------------------------------------------------------


def many(*names: str) -> dict[str, Any]:
    return {"containers": [{"name": n, "image": "i"} for n in names]}


def test_target_by_annotation_then_by_kubectls_default() -> None:
    _, named = injected(a_pod(with_redis(container="b"), spec=many("a", "b")))
    assert named.container == "b"
    default = with_redis() | {"kubectl.kubernetes.io/default-container": "a"}
    assert injected(a_pod(default, spec=many("a", "b")))[1].container == "a"


def test_ambiguous_target_lists_the_containers() -> None:
    [said] = problems(a_pod(spec=many("a", "b")))
    assert said.endswith("set it to one of: a, b")
    assert "no container" in problems(a_pod(with_redis(container="c"), spec=many("a", "b")))[0]


def test_plain_init_container_is_never_the_target() -> None:
    spec = {"initContainers": [{"name": "setup", "image": "i"}]}
    [said] = problems(a_pod(with_redis(container="setup"), spec=spec))
    assert "must end before the pod starts" in said


# membership, record, again --------------------------------------------------------------------------------------------


def test_labels_are_complete_and_a_foreign_value_is_a_problem() -> None:
    pod = a_pod(with_redis(topology="leader", ring="r", group="g"))
    _, outcome = injected(pod)
    labels = apply(pod, outcome.operations)["metadata"]["labels"]
    said = {"ring": "r", "service": "redis", "group": "g", "topology": "leader"}
    assert labels == {f"habitat.sh/{name}": value for name, value in said.items()}
    pod["metadata"]["labels"] = {"habitat.sh/ring": "other"}
    assert problems(pod)[0].startswith("metadata.labels[habitat.sh/ring]:")


def test_new_pod_must_not_have_the_label_of_a_leader() -> None:
    """A Service that selects the label would lead to all pods of such a template."""
    pod = a_pod(with_redis(topology="leader"))
    pod["metadata"]["labels"] = {"habitat.sh/leader": "true"}
    assert problems(pod)[0].startswith("metadata.labels[habitat.sh/leader]: the controller sets this label")


def test_template_copied_from_a_live_pod_is_injected_anew() -> None:
    pod = a_pod(with_redis(group="old"))
    live = apply(pod, inject(pod).operations)
    live["metadata"]["labels"]["habitat.sh/leader"] = "true"
    live["metadata"]["annotations"] |= {"habitat.sh/group": "new", "habitat.sh/peers": "10.0.0.9\n"}
    container, outcome = injected(live)
    assert container["args"].count("--group=new") == 1
    assert "--group=old" not in container["args"]
    assert container["readinessProbe"]["httpGet"]["path"] == "/services/redis/new/health"
    after = apply(live, outcome.operations)
    assert after["metadata"]["annotations"]["habitat.sh/peers"] == ""
    assert after["metadata"]["labels"]["habitat.sh/group"] == "new"
    assert any("was set on a new pod" in w for w in outcome.warnings)
    assert inject(after).reason.code == "AlreadyCurrent"


def test_defaults_filled_in_between_do_not_cause_a_second_patch() -> None:
    pod = a_pod()
    live = apply(pod, inject(pod).operations)
    app = live["spec"]["containers"][0]
    for variable in app["env"]:
        if "fieldRef" in variable.get("valueFrom", {}):
            variable["valueFrom"]["fieldRef"]["apiVersion"] = "v1"
    app["livenessProbe"]["successThreshold"] = 1
    live["spec"]["volumes"][0]["downwardAPI"]["defaultMode"] = 420
    assert inject(live).reason.code == "AlreadyCurrent"


def test_uninject_gives_back_what_was_there() -> None:
    every = with_redis(ring_key="k", config="a = 1", config_map="c", files_secret="f", data_volume="v", org="o")
    pod = a_pod(
        every,
        spec={"volumes": [{"name": "v", "emptyDir": {}}], "securityContext": {}},
        args=["-v"],
        env=[],
        livenessProbe=None,
    )
    assert uninject(apply(pod, inject(pod).operations)) == pod
    bare = a_pod()
    assert uninject(bare) is bare


def test_forged_record_does_not_stop_an_injection() -> None:
    for text in ("{}", "not json", '{"version":1}', "null", '{"version":"9","container":"app","digest":"0"}'):
        container, _ = injected(a_pod(with_redis() | {"injected": text}))
        assert PEERS in container["args"]


# surroundings ---------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("spec", "said"),
    [
        ({"hostNetwork": True}, "hostNetwork"),
        ({"restartPolicy": "Never"}, "restartPolicy Never"),
        ({"shareProcessNamespace": True}, "process namespace"),
    ],
)
def test_pods_that_work_otherwise_than_expected_are_warned_of(spec: dict[str, Any], said: str) -> None:
    _, outcome = injected(a_pod(spec=spec))
    assert any(said in w for w in outcome.warnings)


@pytest.mark.parametrize(
    ("spec", "warned"),
    [
        ({"hostNetwork": True}, True),
        ({"hostNetwork": True, "dnsPolicy": "ClusterFirst"}, True),
        ({"hostNetwork": True, "dnsPolicy": "ClusterFirstWithHostNet"}, False),
        ({"dnsPolicy": "Default"}, True),
        ({"dnsPolicy": "ClusterFirst"}, False),
        ({}, False),
    ],
)
def test_pod_that_needs_the_clusters_dns_and_does_not_use_it_is_warned_of(spec: dict[str, Any], warned: bool) -> None:
    _, outcome = injected(a_pod(with_redis(discovery="dns"), spec=spec))
    assert any("dnsPolicy: ClusterFirstWithHostNet" in w for w in outcome.warnings) is warned
    _, managed = injected(a_pod(spec=spec))
    assert not any("dnsPolicy" in w for w in managed.warnings)


def test_warnings_fit_into_120_characters() -> None:
    odd = with_redis(ring="r" * 50, update_strategy="rolling", shutdown_timeout="100", discovery="none")
    pod = a_pod(odd | {"x" * 300: "y"}, args=["--" + "z" * 300, "--event-stream-site=a b"], spec={"hostNetwork": True})
    outcome = inject(pod)
    assert max(map(len, outcome.warnings)) == 120
