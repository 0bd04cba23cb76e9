"""Build policies from a few lines of YAML, and inject pods with them."""

import textwrap
from typing import Any

import pytest

from webhook.admission.policy.policy import Policy
from webhook.admission.policy.reader import PolicyError
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.engine import inject
from webhook.inject.outcome import Outcome

HEADER = "apiVersion: policy.habitat.sh/v1\nkind: Policy\n"


def text_of(rules: str, *, more: str = "") -> str:
    """Return the text of a policy with these rules, each written as `- name: …`."""
    return HEADER + more + "rules:\n" + textwrap.indent(textwrap.dedent(rules).strip("\n"), "  ") + "\n"


def policy(rules: str, *, more: str = "") -> Policy:
    return Policy.from_bytes(text_of(rules, more=more).encode())


def policy_errors(content: str | bytes) -> list[str]:
    """Return the problems of an invalid policy, each as "line:column: text"."""
    with pytest.raises(PolicyError) as caught:
        Policy.from_bytes(content.encode() if isinstance(content, str) else content)
    return [str(problem) for problem in caught.value.issues]


def one_rule(*lines: str) -> str:
    """Return the text of a policy with one rule, `a`. The given lines of the rule start on line 5."""
    return HEADER + "rules:\n  - name: a\n" + "".join(f"    {line}\n" for line in lines)


def inject_with_policy(
    rules: str, pod: dict[str, Any], *, namespace: str = "shop", labels: dict[str, str] | None = None
) -> Outcome:
    """Inject a pod under a policy with these rules."""
    return inject(pod, policy(rules).apply_to(InjectionContext(namespace=namespace, namespace_labels=labels), pod))


def inject_with_rule(rule: str, pod: dict[str, Any], **context: Any) -> Outcome:
    """Inject a pod under a policy with one rule, `a`, which has these keys."""
    return inject_with_policy(f"- {{name: a, {rule}}}", pod, **context)


def problems(outcome: Outcome) -> list[str]:
    return [str(problem) for problem in outcome.problems]
