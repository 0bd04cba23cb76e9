"""Find the commands in the errors of `status`, and run them as a person would."""

import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from testbed.rings.faults.actions import Actions
from testbed.rings.faults.steps import Step
from webhook.common.findings.model import Finding

_COMMAND = re.compile(r"(?:kubectl|habitat-webhook) [\w /=-]+")
_LOOK_AGAIN = "habitat-webhook status"
_READS = re.compile(r"kubectl (?:-n \S+ )?(?:describe|get|logs|top)|habitat-webhook (?:status|check)")
_WITH_KUBELET, _WITHOUT_KUBELET = re.compile(r"If the kubelet responds,[^.]*"), re.compile(r"If it does not,[^.]*")
_AFTER_RELEASE = re.compile(r"If a new release (?:or another edit of the pod template )?is the cause,[^.]*")
_NEEDS_NODE_OFF = re.compile(r" is (?:powered )?off")


class Advice(NamedTuple):
    """A step that changes something, and the code of its finding."""

    code: str
    words: tuple[str, ...]
    turns_node_off: bool
    """Whether the finding says that the node of the pods must be off."""

    @property
    def is_last_step(self) -> bool:
        """Whether it should end the outage. Otherwise, the same finding is to name the next step."""
        return " ".join(self.words) != _LOOK_AGAIN

    @property
    def name(self) -> str:
        return f"{self.words[1]}{' --force' if '--force' in self.words else ''}"


def commands_in(errors: Iterable[Finding], *, kubelet_responds: bool) -> Iterator[Advice]:
    """Yield the commands, except those for another state of the leader's kubelet, or for a release. No case has one."""
    for finding in errors:
        text = (_WITHOUT_KUBELET if kubelet_responds else _WITH_KUBELET).sub("", finding.advice)
        text = _AFTER_RELEASE.sub("", text)
        turns_node_off = bool(_NEEDS_NODE_OFF.search(text))
        for command in _COMMAND.findall(text):
            if not _READS.match(command) or (turns_node_off and command == _LOOK_AGAIN):
                yield Advice(finding.kind.code, tuple(command.split()), turns_node_off)


def follow(advice: Advice, actions: Actions, failed_node: str) -> None:
    """Take a step. Raise LookupError if the model does not know its command."""
    cluster = actions.cluster
    pods = [pod for pod in cluster.nodes.pods if pod.stored.name in advice.words]
    if advice.turns_node_off and not cluster.nodes.kubelet_syncs(failed_node):
        cluster.power_off(failed_node)
    if advice.name == "delete":
        for pod in pods:
            cluster.workload.delete(pod)
    elif advice.name == "delete --force":
        for pod in pods:
            cluster.nodes.force_delete(pod)
    elif advice.name == "switchover":
        actions.take(Step(0, "switch_over", pods[0].stored.name if pods else ""))
    elif advice.name == "switchover --force":
        actions.take(Step(0, "force", pods[0].stored.name))
    elif advice.is_last_step:
        raise LookupError(f"{advice.code} prints a command that the model cannot run: {' '.join(advice.words)}")
