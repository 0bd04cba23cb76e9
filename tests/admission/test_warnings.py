"""Test each warning about workloads, without a cluster."""

import json
from typing import Any

import pytest

from testbed.samples.pods import patched
from tests.admission.workloads import (
    CASES,
    LEADER,
    MYSQL,
    SERVICE,
    STATEFUL_LEADER,
    review_workload,
    workload,
)
from webhook.common.findings.pod_warnings import PodWarning


def with_image(image: str, annotations: dict[str, str] = SERVICE) -> dict[str, Any]:
    return workload(annotations=annotations, pod={"containers": [{"name": "web", "image": image}]})


def with_update_strategy(kind: str, replicas: int, **strategy: Any) -> dict[str, Any]:
    strategy = strategy if "type" in strategy else {"rollingUpdate": strategy}
    field = "strategy" if kind == "Deployment" else "updateStrategy"
    return workload(kind, LEADER, replicas=replicas, **{field: strategy})


DATA = {"habitat.sh/data-volume": "data"}
CLAIMS = [{"metadata": {"name": "data"}}]
VOUCHED = {"habitat.sh/checks-replication": "true"}


def stateful(annotations: dict[str, str] | None = None, kind: str = "Deployment", **spec: Any) -> dict[str, Any]:
    return workload(kind, STATEFUL_LEADER | (annotations or {}), replicas=3, **spec)


def already_injected(manifest: dict[str, Any]) -> dict[str, Any]:
    return manifest | {"spec": manifest["spec"] | {"template": patched(manifest["spec"]["template"])}}


@pytest.mark.parametrize(
    ("code", "manifest"),
    [
        ("MisplacedAnnotation", CASES["annotated on the workload"]),
        ("NotAnnotated", CASES["no service named"]),
        ("LeaderLosesQuorum", with_update_strategy("Deployment", 3, maxUnavailable=2)),
        ("LeaderLosesQuorum", with_update_strategy("Deployment", 5, maxUnavailable="60%")),
        ("LeaderLosesQuorum", with_update_strategy("StatefulSet", 3, maxUnavailable=2)),
        ("LeaderCanLoseData", CASES["a leader that can lose data"]),
        ("LeaderCanLoseData", stateful(DATA, pod={"volumes": [{"name": "data", "emptyDir": {}}]})),
        ("LeaderCanLoseData", already_injected(stateful())),
        ("LeaderCanLoseData", stateful(minReadySeconds=10)),
        ("LeaderCanLoseData", stateful(DATA, "StatefulSet", volumeClaimTemplates=CLAIMS)),
        ("LeaderPlanFails", CASES["a plan that fails as a leader group"]),
        ("DataNotOnClaim", CASES["a claim that is not mounted"]),
        ("DataNotOnClaim", stateful(VOUCHED, "StatefulSet", volumeClaimTemplates=CLAIMS)),
        ("LeaderWithGatewayToken", CASES["a leader with a gateway token"]),
        ("LeaderWithOwnKey", CASES["a leader with its own key"]),
        ("JobNeverCompletes", CASES["a job"]),
        ("OtherPackage", CASES["an image of another package"]),
        ("ConfigNeedsSupervisor2", CASES["configuration in toml 1 1"]),
        ("GraceTooShort", CASES["too little time to stop"]),
        ("RunHookWithoutExec", CASES["a run hook without exec"]),
    ],
)
def test_check_detects_its_case(code: str, manifest: dict[str, Any]) -> None:
    assert set(review_workload(manifest).decision.warning_codes) - {kind.code for kind in PodWarning} == {code}


def test_template_without_labels_is_checked() -> None:
    manifest = workload("Job", STATEFUL_LEADER)
    manifest["spec"]["template"]["metadata"].pop("labels", None)
    assert "LeaderCanLoseData" in review_workload(manifest).decision.warning_codes


@pytest.mark.parametrize(
    ("on_template", "on_workload", "is_warned"),
    [
        ({"habitat.sh/config-map": "web"}, {}, True),
        ({"habitat.sh/inject": "false"}, {}, True),
        ({"habitat.sh/discovery": "services"}, {}, True),
        ({}, {"habitat.sh/follow": "stable"}, True),
        ({}, {"habitat.sh/topology": "leader"}, True),
        ({"habitat.sh/config-map": "web"}, {"habitat.sh/config-map": "web"}, True),
        ({"habitat.sh/license": "accept"}, {}, False),  # The annotation is there, too.
        ({"habitat.sh/group": "default"}, {"habitat.sh/group": "default"}, False),  # A selector may need it.
        ({}, {"habitat.sh/followed": "1"}, False),
    ],
    ids=str,
)
def test_check_detects_a_setting_that_is_a_label(on_template, on_workload, is_warned) -> None:
    manifest = workload()
    manifest["metadata"]["labels"] = on_workload
    manifest["spec"]["template"]["metadata"]["labels"] |= on_template
    assert review_workload(manifest).decision.warning_codes == ("UnreadAnnotation",) * is_warned


def test_check_detects_a_namespace_that_is_not_enabled() -> None:
    assert review_workload(workload(), team="a").decision.warning_codes == ("NamespaceNotEnabled",)


@pytest.mark.parametrize(
    "manifest",
    [
        *map(workload, ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet")),
        *(workload(annotations=LEADER, replicas=count) for count in (0, 1, 2, 3, 5)),
        *(workload(own={f"habitat.sh/{name}": "x"}) for name in ("injected", "peers", "unrelated-to-anything")),
        workload(own=SERVICE),
        workload(annotations=MYSQL, pod={"terminationGracePeriodSeconds": 60}),
        already_injected(workload("StatefulSet", LEADER, replicas=3)),
        stateful(DATA | VOUCHED, "StatefulSet", volumeClaimTemplates=CLAIMS),
        workload("StatefulSet", volumeClaimTemplates=CLAIMS),
        workload(annotations=SERVICE | {"habitat.sh/gateway-auth-secret": "token"}),
        with_image("acme/web:1.3.2-20261020083000"),
        with_image("acme/billing:1.3.2"),
        with_image("acme/web-mirror:1.3.2-20261020083000", SERVICE | {"habitat.sh/package": "acme/web"}),
        with_update_strategy("Deployment", 3, type="Recreate"),
        with_update_strategy("Deployment", 3, maxUnavailable=1),
        with_update_strategy("Deployment", 5, maxUnavailable="59%"),
        with_update_strategy("StatefulSet", 3, type="OnDelete"),
    ],
)
def test_valid_workload_gets_neither_a_warning_nor_a_patch(manifest: dict[str, Any]) -> None:
    response = json.loads(review_workload(manifest).body)["response"]
    assert (response["allowed"], response.keys()) == (True, {"uid", "allowed", "auditAnnotations"})


@pytest.mark.parametrize(("channel", "warned"), [({}, True), ({"habitat.sh/channel": "stable"}, False)])
def test_update_strategy_without_a_channel_names_both_defaults(channel: dict[str, str], warned: bool) -> None:
    manifest = workload(annotations=SERVICE | {"habitat.sh/update-strategy": "rolling"} | channel)
    assert any("follows base" in text for text in review_workload(manifest).decision.warnings) is warned


def test_misspelled_annotation_on_the_workload_gets_a_suggestion() -> None:
    package = {"habitat.sh/package": "core/web", "habitat.sh/license": "accept-no-persist"}
    [result] = review_workload(workload(annotations=package, own={"habitat.sh/servce": "web"})).decision.warnings
    assert result.endswith("move it to the pod template, as habitat.sh/service")


def test_suggestions_for_unknown_annotations_are_limited(monkeypatch: pytest.MonkeyPatch) -> None:
    looked_up: list[str] = []
    monkeypatch.setattr("webhook.admission.warnings.closest_match", lambda name, _: looked_up.append(name) or "service")
    names = {f"habitat.sh/servic{number}": "x" for number in range(100)}
    result = review_workload(workload(own=names | {"habitat.sh/topology": "leader"}))
    assert len(looked_up) <= 5
    assert any("habitat.sh/topology has no effect" in text for text in result.decision.warnings)


TOKEN = {"habitat.sh/gateway-auth-secret": "gateway"}
KEY = {"habitat.sh/ring-key": "our-key"}
PARALLEL, TWO = ["set podManagementPolicy: Parallel"], ["run two or more"]


@pytest.mark.parametrize(
    ("annotations", "container", "advice"),
    [
        ({}, {}, []),
        ({"habitat.sh/ring-key": "none"}, {}, []),
        ({"habitat.sh/discovery": "dns"}, {}, []),
        (KEY, {}, PARALLEL),
        (TOKEN, {}, PARALLEL),
        (TOKEN, {"readinessProbe": {"exec": {"command": ["/ready"]}}}, []),
        ({}, {"env": [{"name": "HAB_RING_KEY", "value": "SYM-SEC-1"}]}, PARALLEL),
        ({}, {"env": [{"name": "HAB_SUP_GATEWAY_AUTH_TOKEN", "value": "t"}]}, PARALLEL),
        ({}, {"args": ["--ring=ours"]}, PARALLEL),
        ({}, {"args": ["--peer", "web-0.web"]}, PARALLEL),
        ({"habitat.sh/peer": "web.shop.svc:9638"}, {}, PARALLEL),
        ({"habitat.sh/peer": "hab-bastion"}, {}, []),
        ({}, {"args": ["--peer=web-0.web", "--peer=192.0.2.1"]}, []),
    ],
)
def test_first_pod_waits_if_the_controller_cannot_appoint_it(
    annotations: dict[str, str], container: dict[str, Any], advice: list[str]
) -> None:
    pods = {"containers": [{"name": "web", "image": "i", **container}]}
    manifest = workload("StatefulSet", LEADER | annotations, pod=pods, replicas=3)
    assert single_pod_advice(manifest) == advice
    manifest["spec"]["podManagementPolicy"] = "Parallel"
    assert single_pod_advice(manifest) == []


@pytest.mark.parametrize(("replicas", "advice"), [(0, []), (1, TWO), (2, [])])
def test_group_of_one_needs_the_controller(replicas: int, advice: list[str]) -> None:
    assert single_pod_advice(workload(annotations=LEADER | KEY, replicas=replicas)) == advice


def single_pod_advice(manifest: dict[str, Any]) -> list[str]:
    """Return the advice of each FirstPodWaits warning."""
    parts = (text.partition(" cannot become the leader here: ") for text in review_workload(manifest).decision.warnings)
    return [advice for _, separator, advice in parts if separator]


def test_warning_of_the_engine_is_counted_by_its_code() -> None:
    manifest = workload()
    manifest["spec"]["template"]["spec"]["hostNetwork"] = True
    assert "HostNetwork" in review_workload(manifest).decision.warning_codes


def test_job_whose_supervisor_is_a_native_sidecar_completes() -> None:
    sidecar = {"name": "cache", "image": "registry.example.com/acme/web:1", "restartPolicy": "Always"}
    manifest = workload("Job", SERVICE | {"habitat.sh/container": "cache"}, pod={"initContainers": [sidecar]})
    decision = review_workload(manifest).decision
    assert {"JobNeverCompletes", "ContainerNeverExits"}.isdisjoint(decision.warning_codes)
    assert "JobNeverCompletes" in review_workload(workload("Job")).decision.warning_codes
