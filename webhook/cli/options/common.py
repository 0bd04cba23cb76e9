"""Options that many commands share, and helpers to declare options."""

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import click

from webhook.common.names.rings import shared_rings
from webhook.common.runtime.settings import check_cluster_domain, check_namespace
from webhook.common.text import escape_controls

Decorator = Callable[[Callable[..., Any]], Callable[..., Any]]
Callback = Callable[[click.Context, click.Parameter, Any], Any]


def combine_options(*decorators: Decorator) -> Decorator:
    """Combine several option decorators into one. The help lists the options in this order."""

    def decorate(command: Callable[..., Any]) -> Callable[..., Any]:
        for decorator in reversed(decorators):
            command = decorator(command)
        return command

    return decorate


connection_options = combine_options(
    click.option(
        "--kubeconfig",
        type=click.Path(dir_okay=False, path_type=Path),
        metavar="FILE",
        help="Path to the kubeconfig file.  [default: $KUBECONFIG, or ~/.kube/config]",
    ),
    click.option(
        "--context", default="", metavar="NAME", help="Kubeconfig context to use.  [default: the current context]"
    ),
)


def parsed_by(parse: Callable[[Any], Any]) -> Callback:
    """Return a callback that parses an option if it was given. A ValueError becomes a usage error."""

    def callback(_context: click.Context, _option: click.Parameter, value: Any) -> Any:
        try:
            return None if value is None else parse(value)
        except ValueError as error:
            raise click.BadParameter(escape_controls(str(error))) from None

    return callback


def _checked_option(
    names: Sequence[str], check: Callable[[str], None], metavar: str, help_text: str, default: str
) -> Decorator:
    """Return a string option whose value is checked. Only an option without a default may be empty."""

    def validate(value: str) -> str:
        if value or default:
            check(value)
        return value

    show_default = bool(default)
    return click.option(
        *names,
        default=default,
        show_default=show_default,
        callback=parsed_by(validate),
        metavar=metavar,
        help=help_text,
    )


def namespace_option(help_text: str, names: Sequence[str] = ("-n", "--namespace"), default: str = "") -> Decorator:
    return _checked_option(names, lambda name: check_namespace(name, "the namespace"), "NAME", help_text, default)


def domain_option(default: str = "") -> Decorator:
    return _checked_option(["--cluster-domain"], check_cluster_domain, "DOMAIN", "DNS domain of the cluster.", default)


def shared_rings_option(help_text: str) -> Decorator:
    """Return the option --shared-rings. Its value is None if the shared rings are unknown."""
    return click.option("--shared-rings", "shared", callback=parsed_by(shared_rings), metavar="LIST", help=help_text)


def wait_option(condition: str) -> Decorator:
    help_text = f"Wait up to this many seconds until {condition}."
    return click.option("--wait", type=click.IntRange(0, 3600), default=0, metavar="SECONDS", help=help_text)
