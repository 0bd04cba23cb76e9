"""Test the warnings about claims, and about updates after which the new pods would not have the data."""

import copy
import re
from types import SimpleNamespace
from typing import Any

import pytest

from testbed.processes.command_line import inject_with_engine
from testbed.samples.reviews import encode_json, review
from tests.admission.policy.helpers import policy
from tests.admission.workloads import CASES, ENABLED, SERVICE, STATEFUL_LEADER, stateful_set, workload
from webhook.admission.context import ContextBuilder
from webhook.admission.edits import EDIT_CHECKS
from webhook.admission.request import parse_workload_review
from webhook.admission.storage import STORAGE_CHECKS
from webhook.admission.workloads import validate_workload
from webhook.inject.annotations.context import EngineSettings
from webhook.inject.namespaces import Namespace

Manifest = dict[str, Any]

GROUP = stateful_set()
STANDALONE = {"topology": "standalone"}
DELETE = {"persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}}
RECREATE = {"strategy": {"type": "Recreate"}, "replicas": 1}
DATA_FOLDER = "/hab/svc/web/data"


def warnings(new: Manifest, old: Manifest | None = None, *, rules: str = "", **defaults: str) -> list[str]:
    """Return the warnings and refusals of these two modules, under a policy with `rules`, and with `defaults`."""
    request = parse_workload_review(encode_json(review(new, operation="UPDATE" if old else "CREATE", oldObject=old)))
    annotations = {f"default.habitat.sh/{name}": value for name, value in defaults.items()}
    namespace = Namespace.from_object({"metadata": {"name": "shop", "labels": ENABLED, "annotations": annotations}})
    loaded = SimpleNamespace(current=policy(rules)) if rules else None
    context = ContextBuilder(EngineSettings(), {request.namespace: namespace}, loaded).build(request)
    result = validate_workload(request, context)
    decision, refusals = result.decision, re.findall(r"spec\.template: \w+: (.+?)\. [A-Z]", result.body.decode())
    ours = {check.code for check in (*EDIT_CHECKS, *STORAGE_CHECKS)}.intersection(decision.warning_codes)
    patterns = [re.escape(c.outline).replace("…", ".+") for c in (*EDIT_CHECKS, *STORAGE_CHECKS) if c.code in ours]
    texts = [
        text for text in (*refusals, *decision.warnings) if any(re.fullmatch(pattern, text) for pattern in patterns)
    ]
    assert len(texts) >= len(ours)
    assert not any(text.endswith("…") for text in texts), "a warning was cut off"
    return texts


def deployment(changes: dict[str, str] | None = None, **spec: Any) -> Manifest:
    """Return a leader group that keeps its data in memory. `changes` has annotations without their prefix."""
    settings = {f"habitat.sh/{k}": v for k, v in {"checks-replication": "true", **(changes or {})}.items() if v}
    return workload("Deployment", STATEFUL_LEADER | settings, **{"replicas": 3, **spec})


def with_container(manifest: Manifest, **fields: Any) -> Manifest:
    result = copy.deepcopy(manifest)
    result["spec"]["template"]["spec"]["containers"][0] |= fields
    return result


def mounted(path: str, changes: dict[str, str] | None = None, **mount: str) -> Manifest:
    """Return the StatefulSet with a mount of its own instead of habitat.sh/data-volume."""
    manifest = stateful_set({"data-volume": "", **(changes or {})})
    return with_container(manifest, volumeMounts=[{"name": "data", "mountPath": path, **mount}])


def on_claim(name: str, **spec: Any) -> Manifest:
    return workload(annotations=SERVICE | {"habitat.sh/data-claim": name}, **(RECREATE | spec))


def injected(manifest: Manifest) -> Manifest:
    template = inject_with_engine(manifest["spec"]["template"], claims=frozenset({"data"}))
    return manifest | {"spec": manifest["spec"] | {"template": template}}


def key_from(secret: str) -> list[dict[str, Any]]:
    return [{"name": "HAB_RING_KEY", "valueFrom": {"secretKeyRef": {"name": secret, "key": "ring-key"}}}]


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("ring", "payments"),
        ("group", "green"),
        ("service", "shop"),
        ("package", "acme/shop"),
        ("org", "acme"),
        ("ring-key", "ours"),
        ("ring-key", "none"),
    ],
)
def test_leader_group_is_warned_about_each_setting_that_splits_it(name: str, value: str) -> None:
    changes = {name: value} | ({"service": "shop"} if name == "package" else {})
    risk = f"habitat.sh/{name} changes, so new pods cannot join the group that has the data"
    assert warnings(stateful_set(changes), GROUP) == [f"{risk}: scale to 0 and back, or undo it"]
    assert warnings(deployment(changes), deployment()) == [f"{risk}: back it up, or undo the edit"]


WARNED = {
    "a flag in args": (GROUP, with_container(GROUP, args=["--group=green"]), "habitat.sh/group changes"),
    "a peer": (GROUP, stateful_set({"peer": "bastion.example.com"}), "habitat.sh/discovery changes"),
    "a key in env": (*(with_container(GROUP, env=key_from(name)) for name in "ab"), "habitat.sh/ring-key changes"),
    "injected templates": (injected(GROUP), injected(stateful_set({"ring": "a"})), "habitat.sh/ring changes"),
    "a known package": (
        *(
            deployment({"checks-replication": "", "service": "redis", "package": "core/redis", "group": g})
            for g in "ab"
        ),
        "habitat.sh/group changes",
    ),
    "one pod becomes a group of three": (stateful_set(STANDALONE, replicas=1), GROUP, "stalls until you delete"),
    "an unfinished rollout": (
        stateful_set({"ring": "a"}) | {"status": {"currentRevision": "1", "updateRevision": "2"}},
        GROUP,
        "safe only if this undoes an edit",
    ),
    "a stalled Deployment": (
        deployment({"ring": "a"}) | {"status": {"replicas": 4, "updatedReplicas": 1}},
        deployment(),
        "safe only if this undoes an edit",
    ),
    "a group becomes standalone": (GROUP, stateful_set(STANDALONE), "the pods no longer share their data"),
    "several pods become a group": (stateful_set(STANDALONE), GROUP, "the data of one pod replaces that of the others"),
    "a pod without a volume becomes a group": (
        deployment({**STANDALONE, "service": "redis", "package": "core/redis"}, replicas=1),
        deployment({"service": "redis", "package": "core/redis"}),
        "the data is lost with the old pods",
    ),
    "another claim": (on_claim("a"), on_claim("b"), "habitat.sh/data-claim changes"),
    "no more volume": (GROUP, stateful_set({"data-volume": ""}), "habitat.sh/data-volume changes"),
    "another volume at 0 replicas": (stateful_set(replicas=0), stateful_set({"data-volume": "other"}), "old volume"),
    "another subPath": (mounted(DATA_FOLDER), mounted(DATA_FOLDER, subPath="a"), "the data folder's mount changes"),
    "no more var": (
        with_container(
            stateful_set(), volumeMounts=[{"name": "data", "mountPath": "/hab/svc/web/var", "subPath": "var"}]
        ),
        GROUP,
        "the mount of var changes",
    ),
    "another subPath for var": (
        *(
            with_container(stateful_set(), volumeMounts=[{"name": "data", "mountPath": "/hab/svc/web/var", **sub_path}])
            for sub_path in ({"subPath": "var/service"}, {"subPath": "var"})
        ),
        "the mount of var changes",
    ),
    "a mount further up": (mounted(DATA_FOLDER), mounted("/hab/svc"), "the data folder's mount changes"),
    "another folder in the volume": (
        mounted("/hab/svc", STANDALONE),
        mounted("/hab/svc", {**STANDALONE, "service": "shop"}),
        "habitat.sh/service changes, so new pods do not get the data on the old volume",
    ),
    "other ordinals": (GROUP, stateful_set(ordinals={"start": 3}), "ordinals.start changes"),
    "no more injection": (deployment(), deployment({"inject": "false"}), "new pods are not injected"),
}


@pytest.mark.parametrize(("old", "new", "text"), WARNED.values(), ids=WARNED)
def test_edit_that_loses_data_gets_one_warning(old: Manifest, new: Manifest, text: str) -> None:
    [warning] = warnings(new, old)
    assert text in warning


OWN_CLAIM = {"volumes": [{"name": "own", "persistentVolumeClaim": {"claimName": "a", "readOnly": False}}]}
QUIET = {
    "defaults written out": (GROUP, stateful_set({"ring": "web", "group": "default", "ring-key": "managed"})),
    "the full name of the ring": (GROUP, stateful_set({"ring": "web.shop"})),
    "an annotation becomes a flag": (stateful_set({"group": "a"}), with_container(GROUP, args=["--group", "a"])),
    "an annotation becomes a variable": (stateful_set({"ring-key": "a"}), with_container(GROUP, env=key_from("a"))),
    "an annotation becomes a mount": (GROUP, mounted(DATA_FOLDER + "/")),
    "a claim becomes a volume": (
        on_claim("a"),
        workload(annotations=SERVICE | {"habitat.sh/data-volume": "own"}, pod=OWN_CLAIM, **RECREATE),
    ),
    "the same folder in the volume": (mounted("/hab/svc"), mounted(DATA_FOLDER, subPath="web/data")),
    "the template gets injected": (GROUP, injected(GROUP)),
    "discovery by DNS": (GROUP, stateful_set({"discovery": "dns", "ring": "web"})),
    "a package of the same name": (GROUP, stateful_set({"package": "acme/web/2.0"})),
    "a setting": (GROUP, stateful_set({"config": "port = 1"})),
    "no evidence of data": tuple(deployment({"checks-replication": "", "ring": name}) for name in "ab"),
    "a stateless group": tuple(stateful_set({"stateless": "true", "ring": name}) for name in "ab"),
    "an empty start on request": (GROUP, stateful_set({"stateless": "true", "ring": "a"})),
    "standalone pods": tuple(stateful_set({**STANDALONE, "ring": name, "service": name}) for name in "ab"),
    "one pod with a volume becomes a group of one": (
        stateful_set(STANDALONE, replicas=1),
        stateful_set({"ring": "a"}, replicas=1),
    ),
    "a stopped pod becomes a group": (stateful_set(STANDALONE, replicas=0), GROUP),
    "a group of one becomes standalone": (stateful_set(replicas=1), stateful_set(STANDALONE, replicas=1)),
    "a group that was scaled to 0": (stateful_set(replicas=0), stateful_set({"ring": "a"})),
    "a group that is scaled to 0": (GROUP, stateful_set({"ring": "a"}, replicas=0)),
    "no pods and no volume": (deployment(replicas=0), deployment({"ring": "a"})),
    "a first volume": (stateful_set({"data-volume": ""}), GROUP),
}


@pytest.mark.parametrize(("old", "new"), QUIET.values(), ids=QUIET)
def test_edit_that_keeps_the_data_is_quiet(old: Manifest, new: Manifest) -> None:
    assert warnings(new, old) == []


def test_edit_is_judged_with_the_defaults_of_the_namespace() -> None:
    assert warnings(GROUP, stateful_set({"ring": "a"}), ring="a") == []
    [warning] = warnings(stateful_set({"ring": "default"}), GROUP, ring="a")
    assert warning.startswith("habitat.sh/ring changes")


def test_each_version_is_judged_with_the_rules_that_match_it() -> None:
    assert warnings(stateful_set({"group": "b"}), GROUP, rules="- {name: a, force: {group: a}}") == []
    labeled = copy.deepcopy(GROUP)
    labeled["spec"]["template"]["metadata"]["labels"]["tier"] = "gold"
    rules = "- {name: a, match: {podSelector: {matchLabels: {tier: gold}}}, force: {group: gold}}"
    [warning] = warnings(labeled, GROUP, rules=rules)
    assert warning.startswith("habitat.sh/group changes")


def test_scaling_to_0_is_not_advised_if_it_deletes_the_claims() -> None:
    moved, deleted = warnings(stateful_set({"ring": "a"}, **DELETE), stateful_set(**DELETE))
    assert moved.endswith("back it up, or undo the edit")
    assert deleted.startswith("whenScaled: Delete")


@pytest.mark.parametrize(
    ("manifest", "is_warned"),
    [
        (CASES["a claim in a rolling update"], True),
        (on_claim("a", strategy={"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}), True),
        (on_claim("a", replicas=2), True),
        (stateful_set({"data-volume": "", "data-claim": "a"}), True),
        (workload(annotations=SERVICE | {"habitat.sh/data-volume": "own"}, pod=OWN_CLAIM), True),
        (on_claim("a"), False),
        (stateful_set({"data-volume": "", "data-claim": "a"}, replicas=1), False),
        (workload(annotations=SERVICE | {"habitat.sh/data-claim": "a", "habitat.sh/stateless": "true"}), False),
        (
            with_container(
                workload(pod=OWN_CLAIM),
                volumeMounts=[{"name": "own", "mountPath": DATA_FOLDER, "subPathExpr": "$(POD_NAME)"}],
            ),
            False,
        ),
    ],
)
def test_claim_that_two_pods_can_use_at_once_gets_a_warning(manifest: Manifest, is_warned: bool) -> None:
    assert ["Recreate" in text for text in warnings(manifest)] == [True] * is_warned


@pytest.mark.parametrize(
    ("changes", "is_warned"),
    [({}, True), (STANDALONE, True), ({"stateless": "true"}, False), ({"data-volume": ""}, False)],
)
def test_claims_with_data_that_scaling_deletes_get_a_warning(changes: dict[str, str], is_warned: bool) -> None:
    assert ["Retain" in text for text in warnings(stateful_set(changes, **DELETE))] == [True] * is_warned


@pytest.mark.parametrize(
    ("manifest", "advice"),
    [
        (deployment(strategy={"type": "Recreate"}), "RollingUpdate"),
        (stateful_set({"data-volume": ""}, updateStrategy={"type": "Recreate"}), "RollingUpdate"),
        (stateful_set(updateStrategy={"type": "Recreate"}), None),
        (deployment(strategy={"rollingUpdate": {"maxUnavailable": "100%"}}), "lower maxUnavailable"),
        (deployment(replicas=1, strategy={"rollingUpdate": {"maxUnavailable": 1}}), "run more pods"),
        (deployment(replicas=1), None),
        (deployment({"stateless": "true"}, **RECREATE), None),
        (deployment({"data-claim": "a"}, **RECREATE), None),
    ],
)
def test_rollout_that_stops_all_copies_gets_a_warning(manifest: Manifest, advice: str | None) -> None:
    assert [advice in text for text in warnings(manifest)] == [True] * bool(advice)


def test_recreate_does_not_move_data_without_a_volume() -> None:
    assert "back it up" in warnings(deployment({"group": "a"}, **RECREATE), deployment())[0]
