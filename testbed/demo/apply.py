"""Apply the manifest and the policy of the page's editor to the cluster, or preview that with a dry run."""

import contextlib
import json
import re
import time
from collections.abc import Iterator
from dataclasses import dataclass
from http import HTTPStatus

import yaml

from testbed.controlplane.client import Cluster
from testbed.demo.cluster.install import POLICY_CONFIG_MAP, POLICY_KEY, shipped_policy
from testbed.demo.cluster.roles import Roles
from testbed.demo.cluster.shell import Shell
from testbed.demo.cluster.target import DEMO_NAMESPACE
from testbed.demo.snapshot import POD_ERRORS, Snapshot, Workload
from testbed.demo.task import Task, TaskError
from testbed.installation.rights import NAMESPACE
from webhook.admission.policy.policy import Policy
from webhook.admission.policy.reader import PolicyError
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.diagnosis.restarts import RESTARTED_AT
from webhook.inject.workloads import KubeObject, iter_objects

_APPLY = ("kubectl", "apply", "-f", "-")
_MAX_WAIT_SECONDS = 30.0
_QUOTED_PATCH = re.compile(
    r'error when applying patch:\n.*\nto:\nResource: .*\n(?=Name: )|patch: Invalid value: "(?:[^"\\]|\\.)*": '
)
"""kubectl and the API server both repeat the whole patch before they say what is wrong with it."""

_PODS_REFUSED = re.compile(re.escape(ApplyWarning.NOT_INJECTABLE.outline).replace("…", "(.+)"))
_RESTART = json.dumps({"spec": {"template": {"metadata": {"annotations": {RESTARTED_AT: "now"}}}}})


@dataclass(frozen=True, slots=True)
class Outcome:
    """Whether the API server has accepted all objects, and what kubectl has printed."""

    accepted: bool
    lines: list[str]


class Applier:
    """Applies texts from the editor."""

    def __init__(self, cluster: Cluster, shell: Shell, roles: Roles) -> None:
        self._cluster, self._shell, self._roles = cluster, shell, roles

    def dry_run(self, manifest: str, policy: str) -> Outcome | None:
        """Return what Apply would print, but no lines if the cluster already matches the manifest.

        Return None if a dry run cannot tell, because Apply would first change the policy or create a namespace.
        """
        if not self._is_in_force(policy or shipped_policy()) or any(map(self._is_new_namespace, _objects(manifest))):
            return None
        outcome = self._kubectl_apply(manifest, "--dry-run=server")
        # A dry run calls some objects "configured" although nothing would change.
        if outcome.accepted and self._shell.run(("kubectl", "diff", "-f", "-"), manifest).returncode == 0:
            return Outcome(accepted=True, lines=[])
        return outcome

    def apply(self, task: Task, manifest: str, policy: str) -> Outcome:
        """Put the policy in force, and then apply the manifest."""
        self.apply_policy(task, policy)
        if not manifest.strip():
            return Outcome(accepted=True, lines=[])
        outcome = self._kubectl_apply(manifest)
        for line in filter(None, outcome.lines):
            task.report(line)
        return outcome

    def _kubectl_apply(self, manifest: str, *flags: str) -> Outcome:
        completed = self._shell.run((*_APPLY, *flags), manifest)
        return Outcome(
            completed.returncode == 0, _QUOTED_PATCH.sub("", completed.stdout + completed.stderr).splitlines()
        )

    def apply_policy(self, task: Task, text: str) -> None:
        """Change the cluster's policy, and wait until it is in force. An empty text removes all rules."""
        text = text or shipped_policy()
        try:
            policy = Policy.from_bytes(text.encode())
        except PolicyError as error:
            raise TaskError(f"Nothing was applied, because the policy is invalid: {error}") from error
        if self._is_in_force(text):
            return
        patch = json.dumps({"data": {POLICY_KEY: text}})
        task.run_command(("kubectl", "patch", "configmap", POLICY_CONFIG_MAP, "-n", NAMESPACE, "-p", patch))
        task.wait_until("the webhook to load the policy", lambda _: self._generation_in_force() == policy.generation)
        count = len(policy.document.rules)
        task.report(f"The cluster's policy now has {count or 'no'} rule{'' if count == 1 else 's'}.")

    def _is_in_force(self, text: str) -> bool:
        try:
            return Policy.from_bytes(text.encode()).generation == self._generation_in_force()
        except PolicyError:
            return False

    def _generation_in_force(self) -> str:
        """Return the generation of the policy that the webhook has loaded last, which it logs."""
        lines = reversed(self._roles.webhook.lines())
        return next((str(line["generation"]) for line in lines if "generation" in line), "")

    def _is_new_namespace(self, item: KubeObject) -> bool:
        path = f"/api/v1/namespaces/{item.name}"
        return item.kind == "Namespace" and self._cluster.request("GET", path)[0] != HTTPStatus.OK


def follow_rollout(task: Task, manifest: str) -> str:
    """Wait until the workloads of a manifest are rolled out, and return a closing sentence.

    Raises TaskError if the policy refuses one of them, if `status` explains why one of their pods does not start, or if
    a pod keeps waiting.
    """
    workloads: set[Workload] = {
        (item.namespace or DEMO_NAMESPACE, item.kind, item.name)
        for item in _objects(manifest)
        if item.kind in ("Deployment", "StatefulSet")
    }
    if not workloads:
        return "Applied. There is no Deployment or StatefulSet to wait for."
    _require_admitted(task, workloads)

    waiting_since: dict[tuple[str, str], float] = {}

    def is_finished(now: Snapshot) -> bool:
        pods = [pod for pod in now.pods if pod.workload in workloads]
        task.entry.ring = task.entry.ring or next((pod.ring for pod in pods), "")
        stuck = {pod.id for pod in pods if pod.phase in ("waiting", "crashing", "restarting")}
        for error in now.errors:
            if error["code"] in POD_ERRORS and stuck.intersection(error["pods"]):
                raise TaskError(f"The rollout is stuck. {error['meaning']} {error['advice']}")
        for pod in (pod for pod in pods if pod.phase == "waiting"):
            if (
                time.monotonic() - waiting_since.setdefault((pod.uid, pod.waits_for), time.monotonic())
                > _MAX_WAIT_SECONDS
            ):
                raise TaskError(f"The rollout is stuck. {pod.nickname} starts as soon as {pod.waits_for} exists.")
        return all(map(task.is_rolled_out, workloads))

    task.wait_until("the pods to become Ready", is_finished)
    return "Applied. All pods are up to date and Ready."


def _require_admitted(task: Task, workloads: set[Workload]) -> None:
    """Raise TaskError if the webhook refuses the pods of a workload. It only checks a workload that changes."""
    for namespace, kind, name in sorted(workloads):
        restart = task.shell.run(("kubectl", "patch", kind, name, "-n", namespace, "--dry-run=server", "-p", _RESTART))
        if refusal := _PODS_REFUSED.search(restart.stderr):
            raise TaskError(
                f"The pods of {name} keep running, but the webhook refuses new ones because of {refusal[1]}."
                ' The tab "Manifest and policy" shows why.'
            )


def _objects(manifest: str) -> Iterator[KubeObject]:
    """Yield the objects of a manifest, up to the first syntax error. kubectl reports that one."""
    with contextlib.suppress(yaml.YAMLError):
        for document in yaml.safe_load_all(manifest):
            yield from iter_objects(document)
