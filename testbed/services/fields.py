"""Run one script as a `run` hook and as an ordinary program, in pods with the same fields, and compare the results."""

import contextlib
import functools
import json
import re
from collections.abc import Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

from testbed.manual.page import log_prefix
from testbed.node.pods import Manifest, Pods, deployment, secret
from testbed.services.field_cases import BASELINE, CASES, EXITS, NOT_COMPARED, RESTRICTED, ROOT, Case
from testbed.services.packages import WEB
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import WAIT_SECONDS, Pod, until
from webhook.common.findings.apply_warnings import ApplyWarning

SERVICE, PROGRAM = "service", "program"
CASES_AT_ONCE = 3

_PACKAGE = f"/hab/pkgs/{WEB['healthy']}"
_FILES = {"run": Path(__file__).with_suffix(".sh").read_text(), "environment": "OF_THE_PACKAGE=package\n"}
_FACT = re.compile(r"fact ([\w-]+) ?([^\x1b\r\n]*)")
_SCHEMAS = ("PodSpec", "Container", "PodSecurityContext", "SecurityContext", "Lifecycle")
_POD_SECURITY = {"runAsNonRoot": True, "runAsUser": 42, "runAsGroup": 0, "seccompProfile": {"type": "RuntimeDefault"}}
_CONTAINER_SECURITY = {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}


def _merged(first: Any, second: Any) -> Any:
    """Merge objects and join lists. Of other values, the second one wins."""
    if isinstance(first, dict):
        return first | {key: _merged(first.get(key), value) for key, value in second.items()}
    return first + second if isinstance(first, list) else second


def _pod(run: Run, mode: str, role: str, name: str, case: Case) -> Manifest:
    """Return the pod of a case. Only its annotations and its command depend on the role."""
    base: Manifest = {"image": run.product.image(WEB["healthy"])}
    spec: Manifest = {"volumes": [{"name": "script", "configMap": {"name": "fields", "defaultMode": 0o755}}]}
    if mode == RESTRICTED:
        base["securityContext"], spec["securityContext"] = _CONTAINER_SECURITY, _POD_SECURITY
    mounts = [
        {"name": "script", "mountPath": f"{_PACKAGE}/hooks/run", "subPath": "run"},
        {"name": "script", "mountPath": f"{_PACKAGE}/RUNTIME_ENVIRONMENT", "subPath": "environment"},
    ]
    container = base | {"name": "web", "volumeMounts": mounts, "env": [{"name": "OF_THE_PACKAGE", "value": "package"}]}
    container = _merged(container, case.container)
    container["env"] = list({variable["name"]: variable for variable in container["env"]}.values())
    spec = _merged(spec, case.pod) | {"containers": [container]}
    spec["initContainers"] = [base | init for init in spec.get("initContainers", ())]
    annotations = {}
    if role == SERVICE:
        settings = {"service": "web", "license": "accept-no-persist"}
        if spec.get("hostNetwork"):  # Other runs use the same node.
            names = ("gossip-port", "http-port", "ctl-port")
            settings |= {name: str(19000 + 10 * run.number + index) for index, name in enumerate(names)}
            settings["discovery"] = "none"
        annotations = {f"habitat.sh/{key}": value for key, value in settings.items()} | dict(run.options.annotations)
    else:
        container["command"] = [f"{_PACKAGE}/hooks/run"]
    metadata = {"name": f"{role}-{name}", "annotations": annotations}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def _read_pod(run: Run, name: str) -> Pod:
    return Pod(run.product.cluster.administer("GET", f"/api/v1/namespaces/{run.namespace}/pods/{name}"))


def _output(run: Run, manifest: Manifest) -> str:
    """Create a pod, delete it when its script has reported, and return its whole log."""
    cluster, name = run.product.cluster, manifest["metadata"]["name"]
    cluster.administer("POST", f"/api/v1/namespaces/{run.namespace}/pods", manifest)
    until(f"{name} to be Ready", lambda: _read_pod(run, name).ready, poll=1)
    path = _read_pod(run, name).path
    with contextlib.closing(cluster.connect()) as connection:
        connection.timeout = WAIT_SECONDS
        connection.request("GET", f"{path}/log?follow=true&container=web")
        lines = []
        for line in map(bytes.decode, connection.getresponse()):
            lines.append(line)
            if "fact end" in line:
                cluster.administer("DELETE", path)
    return "".join(lines)


def _facts(output: str) -> dict[str, str]:
    facts = dict(_FACT.findall(output))
    assert "end" in facts, f"the script has not reported\n{output}"
    return facts


def _differences(first: Mapping[str, str], second: Mapping[str, str]) -> set[str]:
    return {name for name in {*first, *second} if first.get(name) != second.get(name)}


def _check_warnings(run: Run, pod: Manifest, case: Case, result: Result) -> None:
    arguments = ("apply", "--dry-run=server", f"--namespace={run.namespace}", "-f", "-")
    applied = run.product.cluster.run_kubectl(*arguments, input=json.dumps(deployment(pod, replicas=1)))
    patterns = {kind: ".*".join(map(re.escape, kind.outline.split("…"))) for kind in ApplyWarning}
    printed = {kind for kind, text in patterns.items() if re.search(f"^Warning: {text}$", applied.stderr, re.MULTILINE)}
    result.require(applied.returncode == 0 and printed == set(case.warnings), f"kubectl prints {applied.stderr!r}")


def _compare(run: Run, mode: str, name: str, baseline: Mapping[str, str]) -> Result:
    case, result = CASES[mode][name], Result(f"fields/{mode}/{name}")
    pods = [_pod(run, mode, role, name, case) for role in (SERVICE, PROGRAM)]
    _check_warnings(run, pods[0], case, result)
    with ThreadPoolExecutor(len(pods)) as executor:
        outputs = list(executor.map(functools.partial(_output, run), pods))
    service, program = map(_facts, outputs)
    unobserved = set(case.shows) - _differences(program, baseline)
    result.require(not unobserved, f"the fields have no effect on {', '.join(sorted(unobserved))}")
    for fact in sorted(_differences(service, program).symmetric_difference(case.differs)):
        result.misses.append(f"{fact} is {service.get(fact)!r}, and for a program {program.get(fact)!r}")
    if not case.container.get("tty"):
        restored, original = ([line for line in text.splitlines() if '"level"' in line] for text in outputs)
        restored = [log_prefix().sub("", line) for line in restored]
        result.require(restored == original, f"the manual's rule turns {original} into {restored}")
    result.note = f"differs in {', '.join(case.differs)}" if case.differs else "no difference"
    return result


def _exits(run: Run, mode: str) -> Result:
    """Let the script crash in one pod of a group, and exceed its memory limit in another."""
    result = Result(f"fields/{mode}/exits")
    pods = [_pod(run, mode, role, name, case) for role in (SERVICE, PROGRAM) for name, case in EXITS.items()]
    _check_warnings(run, pods[0], EXITS["crash"], result)
    Pods(run.product.cluster, run.namespace).apply(pods)

    def ended(name: str) -> Manifest | None:
        terminated: Manifest | None = _read_pod(run, name).container.get("lastState", {}).get("terminated")
        return terminated

    crash, memory = (until(f"{name} to end", functools.partial(ended, f"{PROGRAM}-{name}"), poll=1) for name in EXITS)
    result.require((crash["exitCode"], crash.get("message")) == (3, "broken\n"), f"the program ends with {crash}")
    result.require(memory["exitCode"] == 137, f"the program at its limit ends with {memory}")
    # With cgroup v2, the kernel kills the whole container.
    endings = ("service-crash: .* with status 3", "service-memory: .*(with SIGKILL|at its memory limit)")

    def reports_both() -> bool:
        status = run.status().stdout
        return all(re.search(ending, status) for ending in endings)

    until("status to show the exit status of each pod", reports_both, poll=10)
    result.require(not ended(f"{SERVICE}-crash"), "the crash of the service has ended its container")
    result.note = f"the memory limit kills {'the container' if ended(f'{SERVICE}-memory') else 'only the service'}"
    return result


def _field_names(value: Any) -> Iterator[str]:
    if isinstance(value, dict):
        yield from value
    for child in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
        yield from _field_names(child)


def _check_completeness(run: Run) -> None:
    """Require that each field which the API server knows is in a case, or is omitted for a reason."""
    schemas = run.product.cluster.administer("GET", "/openapi/v3/api/v1")["components"]["schemas"]
    known = {field for name in _SCHEMAS for field in schemas[f"io.k8s.api.core.v1.{name}"]["properties"]}
    cases = [(mode, case) for mode in CASES for case in (*CASES[mode].values(), *EXITS.values())]
    compared = known.intersection(_field_names([_pod(run, mode, PROGRAM, "", case)["spec"] for mode, case in cases]))
    missing = known - compared - set(" ".join(NOT_COMPARED.values()).split())
    result = Result("fields/all", note=f"{len(compared)} of {len(known)} fields are in a case")
    result.require(not missing, f"field_cases.py lacks {', '.join(sorted(missing))}")
    run.record(result)


def _scenario(run: Run, mode: str) -> None:
    pods = Pods(run.product.cluster, run.namespace)
    if mode == RESTRICTED:
        pods.kubectl("label", "namespace", run.namespace, "pod-security.kubernetes.io/enforce=restricted")
    script = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "fields"}, "data": _FILES}
    pods.apply([script, secret("fields", key="value")])
    baseline = _facts(_output(run, _pod(run, mode, PROGRAM, "baseline", CASES[mode][BASELINE])))
    names = [name for name in CASES[mode] if run.options.selects(f"fields/{mode}/{name}")]
    with ThreadPoolExecutor(CASES_AT_ONCE) as executor:
        comparisons = {name: executor.submit(_compare, run, mode, name, baseline) for name in names}
        for name, comparison in comparisons.items():
            error = comparison.exception()
            aborted = isinstance(error, Exception) and Result(f"fields/{mode}/{name}").abort(error)
            run.record(aborted or comparison.result())
    if run.options.selects(f"fields/{mode}/exits"):
        run.record(_exits(run, mode))


SCENARIOS = [
    Scenario("fields/all", ["fields/all"], _check_completeness),
    *(
        Scenario(
            f"fields/{mode}",
            [f"fields/{mode}/{name}" for name in (*CASES[mode], "exits")],
            functools.partial(_scenario, mode=mode),
        )
        for mode in (ROOT, RESTRICTED)
    ),
]
