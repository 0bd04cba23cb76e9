"""Find a policy inside its ConfigMap, as people keep it in Git and as `kubectl get configmap -o yaml` prints it."""

from collections.abc import Mapping
from dataclasses import dataclass, replace

from webhook.admission.policy.shapes import FileProblem, FileProblemCollector, problem_at
from webhook.common.manifests.nodes import Node

KEY = "policy.yaml"
"""The key that the webhook reads."""


@dataclass(frozen=True, slots=True)
class EmbeddedPolicy:
    """The text of a policy that is embedded in another file."""

    text: str
    """The policy. If `indent` is known, empty lines precede it, so that its line numbers are those of the file."""

    node: Node
    """The node of the file that contains the policy."""

    indent: int | None
    """The indentation of the policy, or None if its lines are not lines of the file, as in a quoted string."""

    def locate_in_file(self, problem: FileProblem) -> FileProblem:
        """Translate the position of a problem in the policy to its position in the file."""
        if self.indent is None:
            return problem_at(self.node, f"line {problem.line} of the policy: {problem.text}")
        return replace(problem, column=problem.column + self.indent)


def is_config_map(root: Node) -> bool:
    """Return whether a document is a ConfigMap."""
    fields = _fields(root)
    return [fields[name].value for name in ("apiVersion", "kind") if name in fields] == ["v1", "ConfigMap"]


def find_embedded_policy(root: Node, collector: FileProblemCollector) -> EmbeddedPolicy | None:
    """Return the policy in a ConfigMap, or report a problem and return None."""
    data = _fields(root).get("data", root)
    node = _fields(data).get(KEY)
    if node is None or not isinstance(node.value, str):
        collector.add_problem(
            node or data, f"the ConfigMap has no policy in data[{KEY}]", f"write data: {{{KEY}: the policy}}"
        )
        return None
    lines = collector.text[node.start : node.end].replace("\r\n", "\n").split("\n")[1:]
    indent = min((len(line) - len(line.lstrip(" ")) for line in lines if line.strip()), default=0)
    if "\n".join(line[indent:] for line in lines).rstrip() != node.value.rstrip():
        return EmbeddedPolicy(node.value, node, None)
    return EmbeddedPolicy("\n" * (node.line + 1) + node.value, node, indent)


def _fields(node: Node) -> Mapping[object, Node]:
    return {key.value: value for key, value in node.pairs}
