"""Invariants of every pod that is injected (testbed/admission.md#responses)."""

import copy
import json
import re
from typing import Any

from hypothesis import assume, given
from jsonpath import JSONPatch

from testbed.samples.pods import left_open
from testbed.supervisor.startup import Ready, container_named, predict_verdict
from tests.support.pod_parts import TAME, Shape
from tests.support.pod_security import violations
from tests.support.pods import Case, Pod, cases, fill_in_defaults
from tests.support.preservation import losses
from webhook.inject.annotations.context import ONLY_DEFAULT_RING, InjectionContext
from webhook.inject.engine import inject
from webhook.inject.outcome import Outcome
from webhook.inject.patch import apply, injected_view
from webhook.inject.reasons import Reason
from webhook.inject.uninject import uninject

ALLOWED = [
    r"/metadata/annotations(/[^/]+)?",
    r"/metadata/labels(/[^/]+)?",
    r"/spec/containers/\d+/(args|env|ports|volumeMounts)(/(\d+|-))?",
    r"/spec/containers/\d+/(readiness|startup|liveness)Probe",
    r"/spec/containers/\d+/lifecycle(/preStop)?",
    r"/spec/(initContainers|volumes)(/(\d+|-))?",
    r"/spec/securityContext(/fsGroup|/fsGroupChangePolicy)?",
]
"""JSON Pointers that an operation may have; a native sidecar is never the target in these cases."""

ANY = Shape()


def result(case: Case) -> tuple[Outcome, Pod]:
    """Return the outcome and the patched pod. Cases that are not injected are discarded."""
    outcome = inject(case.pod)
    assume(outcome.reason is Reason.INJECTED)
    return outcome, apply(case.pod, outcome.operations)


@given(cases())
def test_tame_pod_whose_args_can_start_is_injected_into_the_container_that_was_meant(case: Case) -> None:
    assume(isinstance(predict_verdict(licensed(case), case.target, case.image), Ready))
    args = " ".join(container_named(case.pod, case.target).get("args") or [])
    annotations = case.pod["metadata"]["annotations"]
    is_alone = "--local-gossip-mode" in args or annotations.get("habitat.sh/discovery") == "none"
    assume(not (is_alone and "leader" in args))  # It starts, but waits for a quorum forever.
    context = InjectionContext(implicit_rings=ONLY_DEFAULT_RING)  # Some cases bind to a group.
    outcome = inject(case.pod, context)
    if {problem.where for problem in outcome.problems} == {"habitat.sh/gateway-auth"}:
        outcome = inject(left_open(case.pod), context)
    assert (outcome.reason, outcome.container) == (Reason.INJECTED, case.target), outcome.message()


@given(cases(ANY))
def test_injection_is_idempotent_and_reversible(case: Case) -> None:
    _, once = result(case)
    assert uninject(once) == case.pod
    again = inject(once)
    assert (again.reason, again.operations) == (Reason.ALREADY_CURRENT, [])
    fill_in_defaults(once)
    assert inject(once).operations == []


SIDECAR = {"name": "late-sidecar", "image": "example/sidecar:1"}
NOT_FORWARDED = " forwarded=\\n"


def _front(pod: Pod, key: str, item: dict[str, Any]) -> None:
    pod["spec"][key] = [copy.deepcopy(item), *(pod["spec"].get(key) or [])]


def _env_everywhere(pod: Pod) -> None:
    for container in pod["spec"]["containers"]:
        container["env"] = [{"name": "TRACE", "value": "1"}, *(container.get("env") or [])]


LATER_INJECTORS = {
    "a container in front": lambda pod: _front(pod, "containers", SIDECAR),
    "a well-known sidecar in front": lambda pod: _front(pod, "containers", SIDECAR | {"name": "kuma-sidecar"}),
    "an init container in front": lambda pod: _front(pod, "initContainers", SIDECAR),
    "a native sidecar in front": lambda pod: _front(pod, "initContainers", SIDECAR | {"restartPolicy": "Always"}),
    "a volume in front": lambda pod: _front(pod, "volumes", {"name": "late", "emptyDir": {}}),
    "a variable in front": _env_everywhere,
}


@given(cases(TAME))
def test_injection_stays_current_after_another_injector(case: Case) -> None:
    _, once = result(case)
    for name, change in LATER_INJECTORS.items():
        pod = copy.deepcopy(once)
        change(pod)
        again = inject(pod)
        if name in ("a container in front", "a native sidecar in front") and NOT_FORWARDED in json.dumps(pod["spec"]):
            # That container may be a tunnel, so a port on loopback now counts. Nothing else may change.
            expected = json.loads(json.dumps(pod["spec"]).replace(NOT_FORWARDED, " forwarded=1\\n"))
            pod = apply(pod, again.operations)
            assert pod["spec"] == expected
            again = inject(pod)
        assert (again.reason, again.operations) == (Reason.ALREADY_CURRENT, []), name


@given(cases(ANY))
def test_injection_loses_nothing_and_weakens_nothing(case: Case) -> None:
    _, after = result(case)
    assert list(losses(case.pod, after)) == []
    assert violations(after) <= violations(case.pod)
    for key in ("containers", "initContainers"):
        assert all(c in after["spec"][key] for c in case.pod["spec"].get(key) or [] if c["name"] != case.target)


@given(cases(ANY))
def test_patch_has_allowed_paths_and_one_meaning_for_three_implementations(case: Case) -> None:
    before = copy.deepcopy(case.pod)
    outcome, after = result(case)
    assert JSONPatch(json.dumps(outcome.operations)).apply(copy.deepcopy(case.pod)) == after
    assert injected_view(case.pod, outcome.operations) == after
    assert case.pod == before
    for operation in outcome.operations:
        assert operation.keys() == {"op", "path", "value"}
        assert operation["op"] in {"add", "replace"}
        assert any(re.fullmatch(pattern, operation["path"]) for pattern in ALLOWED), operation["path"]


def licensed(case: Case) -> Pod:
    """Return the user's pod with only the license added, to see whether it would start without the webhook."""
    pod = copy.deepcopy(case.pod)
    for container in pod["spec"]["containers"]:
        if container["name"] == case.target:
            env = container["env"] = list(container.get("env") or [])
            if not any(entry["name"] == "HAB_LICENSE" for entry in env):
                env.append({"name": "HAB_LICENSE", "value": "accept-no-persist"})
    return pod


@given(cases(ANY))
def test_pod_that_could_start_becomes_ready_after_injection(case: Case) -> None:
    """The model in testbed/supervisor is independent of the product's table of flags, so this compares the two."""
    assume(isinstance(predict_verdict(licensed(case), case.target, case.image), Ready))
    outcome, after = result(case)
    # The user's own probe can contradict an annotation, such as that for the gateway's token.
    assume(not any(re.match(r"the container's \w+Probe ", warning) for warning in outcome.warnings))
    verdict = predict_verdict(after, case.target, case.image)
    assert isinstance(verdict, Ready), (verdict, outcome.warnings)


def unique(items: list[Any]) -> bool:
    return len(set(items)) == len(items)


@given(cases(ANY))
def test_injected_parts_are_valid_and_collide_with_nothing(case: Case) -> None:
    outcome, after = result(case)
    assert all(0 < len(warning) <= 120 and warning.isprintable() for warning in outcome.warnings)
    old, new = (container_named(pod, case.target) for pod in (case.pod, after))

    own = old.get("env") or []
    assert new["env"][: len(own)] == own
    assert all(entry.get("value") or entry.get("valueFrom") for entry in new["env"][len(own) :])
    assert unique([entry["name"] for entry in new["env"]])

    added = set(new.get("args") or ()) - set(old.get("args") or ())
    assert all(word.startswith("--") for word in added if "/" not in word and word != "run"), added

    ports = new.get("ports") or []
    assert unique([(port["containerPort"], port.get("protocol", "TCP")) for port in ports])
    assert unique([port["name"] for port in ports if "name" in port])
    assert all(len(port.get("name", "")) <= 15 for port in ports)

    volumes = [volume["name"] for volume in after["spec"].get("volumes") or []]
    assert unique(volumes)
    for container in [*after["spec"]["containers"], *(after["spec"].get("initContainers") or [])]:
        mounts = container.get("volumeMounts") or []
        assert unique([mount["mountPath"] for mount in mounts])
        assert {mount["name"] for mount in mounts} <= set(volumes)
