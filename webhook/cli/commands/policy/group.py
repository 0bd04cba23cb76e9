"""`habitat-webhook policy`: check, explain, and test a policy."""

import click

from webhook.cli.group import LazyGroup
from webhook.common.text import PROGRAM

_COMMANDS = {
    "check": ("webhook.cli.commands.policy.check:check", "Validate a policy."),
    "explain": (
        "webhook.cli.commands.policy.explain:explain",
        "Show which rules apply to workloads, and the resulting values.",
    ),
    "test": ("webhook.cli.commands.policy.test:run_tests", "Run the tests of a policy."),
    "reference": (
        "webhook.cli.commands.policy.reference:reference",
        "Print the reference of the policy file, or its JSON Schema.",
    ),
}

_EPILOG = f"""\b
Examples:
  {PROGRAM} policy check policy.yaml
  {PROGRAM} policy explain deployment.yaml --policy policy.yaml --namespace-labels habitat.sh/injection=enabled,tier=web
  {PROGRAM} policy test policies/
"""


@click.group("policy", cls=LazyGroup, sections={"Commands": _COMMANDS}, epilog=_EPILOG)
def policy() -> None:
    """Check, explain, and test a policy without a cluster."""
