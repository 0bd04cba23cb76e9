"""Break the sources of running pods, and compare what `status` says with what the pods and their replacements do."""

import base64
import functools
import json
import os
import shlex
import time
from collections.abc import Callable

from testbed.installation.manifests import parse
from testbed.node.pods import Manifest, Pods
from testbed.services.clients import FAILURES, http_get
from testbed.services.packages import GREETER, HTTP_PORT
from testbed.services.product import tree_of
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.upgrade import restored
from testbed.services.workload import Pod, Workload, until
from webhook.common.names.keys import CONFIG_CHECKSUM

BEFORE_REPORTS = "699f5069"
"""The last commit whose init container neither checks nor reports its copies."""
REPORT_SECONDS, REFRESH_SECONDS = 30, 120
QUIET_SECONDS = 10
"""The controller would have started a rollout after this time."""
FIRST, SECOND = b'greeting = "first"\n', b'greeting = "second"\n'
LATIN_1, TOML_1_1, TOO_LARGE = (SECOND + line for line in (b"# caf\xe9", b"a = {b = 1,}", b"a = 9223372036854775808"))
_ANNOTATIONS = {"configmap": "config-map", "secret": "config-secret", "file": "files-secret"}


class Greeter:
    """Pods that respond with the content of one source, which is a key of `_ANNOTATIONS`."""

    def __init__(self, run: Run, source: str, mode: str, replicas: int = 1) -> None:
        self.run, self.source = run, source
        self.kind, self.key = "ConfigMap" if source == "configmap" else "Secret", "user.toml"
        self.original = FIRST
        self.workload: Workload = run.new(GREETER, "--restricted", f"--replicas={replicas}")
        self.workload.annotations.update(
            {f"habitat.sh/{_ANNOTATIONS[source]}": source, "habitat.sh/config-update": mode}
        )
        self.workload.spec["minReadySeconds"] = 0
        if source == "file":
            self.key, self.original = "page", b"first"
        else:
            self.workload.annotations["habitat.sh/config"] = 'greeting = "default"'
        self.workload.kubectl("label", "namespace", run.namespace, "pod-security.kubernetes.io/enforce=restricted")

    def start(self) -> Greeter:
        self.write(self.original)
        self.workload.start()
        self.wait_for("first")
        return self

    def write(self, content: bytes, key: str = "", **other_keys: str) -> None:
        data = {key or self.key: base64.b64encode(content).decode(), **other_keys}
        field = "binaryData" if self.kind == "ConfigMap" else "data"
        manifest = {"apiVersion": "v1", "kind": self.kind, "metadata": {"name": self.source}, field: data}
        Pods(self.run.product.cluster, self.run.namespace).apply([manifest])

    def delete(self) -> None:
        self.workload.kubectl("delete", self.kind, self.source)

    def greetings(self) -> dict[str, str]:
        """Return the response of each pod, which is "" if it has none."""
        return {pod.name: _greeting(pod) for pod in self.workload.pods() if not pod.terminating}

    def wait_for(self, greeting: str, seconds: float = REFRESH_SECONDS) -> None:
        until(f"all pods to say {greeting}", lambda: set(self.greetings().values()) == {greeting}, seconds, 1)

    def containers(self) -> set[tuple[str, int]]:
        return {(pod.uid, pod.restarts) for pod in self.workload.pods()}

    def findings(self, code: str = "") -> list[Manifest]:
        """Return the findings of `status` that have a code, or else all about the configuration."""
        shown = json.loads(self.run.product.attempt("status", "-n", self.run.namespace, "-o", "json").stdout)
        found = (finding for part in (shown, *shown["rings"]) for finding in part["findings"])
        return [finding for finding in found if (code or "Configuration") in finding["code"]]

    def has_event(self, reason: str) -> bool:
        selector = f"--field-selector=reason={reason}"
        return bool(self.run.product.cluster.get("events", selector, "-n", self.run.namespace)["items"])

    def report(self, name: str, change: Callable[[], None], code: str, text: str) -> Result:
        """Make a change, and measure the time until `status` reports it."""
        change()
        began, calls = time.monotonic(), []

        def is_reported() -> bool:
            calls.append(time.monotonic())
            return any(text in finding["message"] for finding in self.findings(code))

        until(f"{code}: {text}", is_reported, 2 * REPORT_SECONDS, 1)
        note = f"call {len(calls)} of status names the cause; load {os.getloadavg()[0]:.0f}"
        result = Result(name, time.monotonic() - began, note=note)
        result.require(time.monotonic() - began <= REPORT_SECONDS, f"not reported in {REPORT_SECONDS} s")
        return result

    def add_pod(self) -> Callable[[], Pod]:
        """Scale up by one, and return a function that reads the new pod."""
        old = {pod.uid for pod in self.workload.pods()}
        self.workload.scale(len(old) + 1)
        return lambda: until("the new pod", lambda: next((p for p in self.workload.pods() if p.uid not in old), None))

    def checksum(self) -> str | None:
        workload = self.run.product.cluster.get(self.workload.kind, self.workload.name, "-n", self.run.namespace)
        return workload["spec"]["template"]["metadata"]["annotations"].get(CONFIG_CHECKSUM)  # type: ignore[no-any-return]


def _greeting(pod: Pod) -> str:
    try:
        return http_get(pod.address, HTTP_PORT).decode() if pod.address else ""
    except FAILURES:
        return ""


def _remove_and_restore(greeter: Greeter, name: str, *, is_watched: bool) -> None:
    """`is_watched` says that the controller may read the source."""
    faults = {"object": (greeter.delete, "does not exist")}
    if greeter.source != "file":
        faults["key"] = functools.partial(greeter.write, FIRST, "renamed"), "has no key user.toml"
    for fault, (change, text) in faults.items():
        before = greeter.containers()
        result = greeter.report(f"{name}/{fault}", change, "ConfigurationMissing", text)
        time.sleep(QUIET_SECONDS)
        result.require(set(greeter.greetings().values()) == {"first"}, "an old pod does not serve")
        result.require(not is_watched or greeter.has_event("ConfigurationMissing"), "there is no Event")
        greeter.write(greeter.original)
        time.sleep(QUIET_SECONDS)
        left = greeter.findings("" if is_watched else "ConfigurationMissing")
        result.require(not left, f"one edit has not cured it: {left}")
        result.require(greeter.containers() == before and not greeter.checksum(), "a pod restarted, or was replaced")
        greeter.run.record(result)


def _missing(run: Run, name: str) -> None:
    source = name.rpartition("/")[2]
    greeter = Greeter(run, source, "rollout" if source == "configmap" else "live").start()
    _remove_and_restore(greeter, name, is_watched=source == "configmap")
    greeter.add_pod()()
    greeter.wait_for("first")


def _latin_1_live(run: Run, name: str) -> None:
    greeter = Greeter(run, "configmap", "live").start()
    result = greeter.report(name, functools.partial(greeter.write, LATIN_1), "InvalidConfiguration", "defaults")
    greeter.add_pod()()
    greeter.wait_for("default")
    greeter.write(SECOND)
    greeter.wait_for("second")
    run.record(result)


def _latin_1_rollout(run: Run, name: str) -> None:
    greeter = Greeter(run, "secret", "rollout").start()
    result = greeter.report(name, functools.partial(greeter.write, LATIN_1), "InvalidConfiguration", "no new pod")
    new_pod = greeter.add_pod()
    until("status to quote the init container", lambda: "habitat-files: user.toml" in run.status().stdout, poll=10)
    result.require(sorted(greeter.greetings().values()) == ["", "first"], "the new pod serves, or the old one does not")
    greeter.write(SECOND)
    until("the new pod to start by itself", lambda: _greeting(new_pod()) == "second", poll=1)
    run.record(result)


def _syntax(run: Run, name: str) -> None:
    greeter = Greeter(run, "configmap", "rollout").start()
    is_readable = name.endswith("toml-1.1") and run.product.packages.generation == "2"
    content, text = (TOML_1_1, "Supervisor 1.6") if name.endswith("toml-1.1") else (TOO_LARGE, "64-bit")
    if is_readable:
        greeter.write(content)
        until("only a note", lambda: [f["code"] for f in greeter.findings()] == ["ConfigurationOutdated"], 60, 1)
        result = Result(name, note="it is read")
    else:
        result = greeter.report(name, functools.partial(greeter.write, content), "InvalidConfiguration", text)
    new_pod = greeter.add_pod()
    if is_readable:
        until("the new pod to serve", lambda: _greeting(new_pod()) == "second", REFRESH_SECONDS, 1)
    else:
        until("the new pod to fail", lambda: greeter.findings("ServiceNotLoaded"), poll=10)
    run.record(result)


def _on_delete(run: Run, name: str) -> None:
    greeter = Greeter(run, "file", "live", replicas=3)
    workload = greeter.workload
    next(manifest for manifest in workload.manifests if manifest["kind"] == "Deployment")["kind"] = "StatefulSet"
    workload.kind = "statefulset"
    workload.spec.pop("strategy", None)
    workload.spec.update(serviceName=workload.name, podManagementPolicy="Parallel", updateStrategy={"type": "OnDelete"})
    greeter.start()
    greeter.write(b"second")
    workload.kubectl("rollout", "restart", workload.reference)  # Each replacement now has another template.
    result = Result(name)
    for left in (3, 2, 1):
        old = sorted(f"{run.namespace}/{pod}" for pod, text in greeter.greetings().items() if text == "first")
        [finding] = greeter.findings("ConfigurationOutdated")
        result.require(len(old) == left and sorted(finding["pods"]) == old, f"{old} are outdated, but: {finding}")
        workload.kubectl(*shlex.split(finding["advice"].partition(f"kubectl -n {run.namespace} ")[2]))
        until("the replacement", lambda: len(list(filter(None, greeter.greetings().values()))) == 3, poll=1)
    result.require(not greeter.findings(), "a current pod is named")
    run.record(result)


def _changed_while_starting(run: Run, name: str) -> None:
    """An init container of the user's delays the copy. The kubelet may or may not refresh the volume meanwhile."""
    greeter = Greeter(run, "configmap", "rollout")
    delay = {name: greeter.workload.container[name] for name in ("image", "securityContext")}
    delay |= {"name": "delay", "command": ["/bin/sleep", "8"]}
    greeter.workload.spec["template"]["spec"]["initContainers"] = [delay]
    greeter.write(FIRST)
    greeter.workload.apply()

    def is_delayed() -> bool:
        statuses = (s for pod in greeter.workload.pods() for s in pod.raw["status"].get("initContainerStatuses", ()))
        return any("running" in status["state"] for status in statuses)

    until("the init container", is_delayed)
    time.sleep(1)  # Times have whole seconds.
    greeter.write(SECOND)
    [greeting] = until("the pod to serve", lambda: list(filter(None, greeter.greetings().values())), poll=1)
    result = Result(name, note=f"the pod has the {greeting} version")
    result.require(bool(greeter.findings("ConfigurationOutdated")) == (greeting == "first"), "status is wrong")
    run.record(result)


def _break_in_every_way(greeter: Greeter, name: str) -> None:
    """Check that each fault is reported, and leaves the pod alone. The controller has to be able to read the source."""
    run, before = greeter.run, greeter.containers()
    _remove_and_restore(greeter, name, is_watched=True)
    unreadable = {"latin-1": (LATIN_1, "UTF-8"), "integer": (TOO_LARGE, "64-bit")}
    if run.product.packages.generation != "2":
        unreadable["toml-1.1"] = TOML_1_1, "Supervisor 1.6"
    for fault, (content, text) in unreadable.items():
        change = functools.partial(greeter.write, content)
        result = greeter.report(f"{name}/{fault}", change, "InvalidConfiguration", text)
        time.sleep(QUIET_SECONDS)
        result.require(greeter.containers() == before and not greeter.checksum(), "a rollout has started")
        run.record(result)
    greeter.write(FIRST, unused="")
    time.sleep(QUIET_SECONDS)
    result = Result(f"{name}/unused-key")
    result.require(greeter.containers() == before and not greeter.findings(), "an unused key has outdated the pod")
    run.record(result)


def _earlier_pod(run: Run, name: str) -> None:
    """Use the pod that an earlier release injects, in a namespace where the installed webhook leaves it alone."""
    greeter = Greeter(run, "configmap", "rollout")
    workload, tree = greeter.workload, tree_of(BEFORE_REPORTS)
    manifests = "\n---\n".join(map(json.dumps, workload.manifests))
    injected = run.product.run("inject", "-f", "-", "--namespace", run.namespace, tree=tree, stdin=manifests)
    workload.manifests = list(parse(injected))
    workload.kubectl("label", "namespace", run.namespace, "habitat.sh/injection-")
    [pod] = greeter.start().workload.pods()
    assert not pod.raw["status"]["initContainerStatuses"][0]["state"]["terminated"].get("message"), "it was updated"
    _break_in_every_way(greeter, name)


def _upgrade(run: Run, name: str) -> None:
    """Upgrade to a controller that starts rollouts and reads Secrets."""
    product = run.product
    run.member.together(lambda: product.install(tree_of(BEFORE_REPORTS)))
    greeter = Greeter(run, "secret", "rollout").start()

    def upgrade() -> None:
        product.install()
        product.set_values("rings.startRollouts=true,rings.watchSecrets=true")

    run.member.together(upgrade)
    _break_in_every_way(greeter, name)
    greeter.write(SECOND)
    greeter.wait_for("second")
    greeter.workload.wait_for_rollout()
    greeter.write(b"invalid")
    new_pod = greeter.add_pod()
    until("the broken pod", lambda: "running" in new_pod().container.get("state", ()), poll=1)
    greeter.write(SECOND)
    greeter.wait_for("second")
    run.record(Result(f"{name}/revert"))


_OPERATIONS: dict[str, Callable[..., None]] = {
    **{f"sources/missing/{source}": _missing for source in _ANNOTATIONS},
    "sources/latin-1/live": _latin_1_live,
    "sources/latin-1/rollout": _latin_1_rollout,
    "sources/syntax/toml-1.1": _syntax,
    "sources/syntax/integer": _syntax,
    "sources/outdated/on-delete": _on_delete,
    "sources/outdated/while-starting": _changed_while_starting,
    "sources/earlier-pod": _earlier_pod,
}
UPGRADE = "sources/upgrade"
SCENARIOS = [
    *(Scenario(name, [name], functools.partial(run, name=name)) for name, run in _OPERATIONS.items()),
    Scenario(UPGRADE, [UPGRADE], functools.partial(_upgrade, name=UPGRADE), batch=Batch(UPGRADE, restored)),
]
