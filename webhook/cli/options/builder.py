"""Options of the commands that query Habitat Builder."""

import os
from collections.abc import Callable

import click
from click.core import ParameterSource

from webhook.cli.options.common import Callback, combine_options, parsed_by
from webhook.common.names.kinds import ValueKind
from webhook.common.runtime.errors import CommandError
from webhook.packages.images.habitat.builder_client import BuilderClient
from webhook.packages.images.habitat.defaults import PUBLIC_URL, TARGETS, parse_builder_url
from webhook.packages.images.habitat.hab_settings import configured_builder, configured_token, trust_hab_certificates
from webhook.packages.images.http import HttpClient

_TOKEN_VARIABLE = "HAB_AUTH_TOKEN"  # noqa: S105 - a variable name, not a token

ENVIRONMENT_HELP = f"""\b
Environment:
  {_TOKEN_VARIABLE}  Builder token, for private packages and for those that require a license key"""


def checked_by(check: Callable[[str], str]) -> Callback:
    """Return a callback that passes each value of an option through `check`, which raises ValueError.

    An empty string means that the option was not given, and is not checked.
    """
    return parsed_by(lambda value: tuple(map(check, value)) if isinstance(value, tuple) else value and check(value))


def checked_as(kind: ValueKind[str]) -> Callback:
    """Return a callback that accepts the same values as an annotation of this kind."""

    def check(text: str) -> str:
        try:
            return kind.parse(text)
        except ValueError as error:
            raise ValueError(f"{error}; {kind.allowed}") from None

    return checked_by(check)


def builder_url(value: str) -> str:
    """Take the URL from the flag, the variable, or the settings of `hab`, in the same order as `hab`.

    `value` is that of --builder. Raises CommandError if the settings cannot be used. See
    `bldr_url_from_env_load_or_default` in habitat-sh/habitat, components/hab/src/cli_v4/utils.rs.
    """
    if click.get_current_context().get_parameter_source("builder") is not ParameterSource.DEFAULT:
        return value
    try:
        return configured_builder() or value
    except ValueError as error:
        raise CommandError(f"{error}. Correct it, or add --builder URL") from None


builder_options = combine_options(
    click.option(
        "--builder",
        default=PUBLIC_URL,
        envvar="HAB_BLDR_URL",
        callback=checked_by(parse_builder_url),
        show_default=True,
        show_envvar=True,
        metavar="URL",
        help="URL of Habitat Builder. The one that `hab cli setup` stored replaces the default.",
    ),
    click.option(
        "--target", type=click.Choice(TARGETS), default=TARGETS[0], show_default=True, help="Platform of the packages."
    ),
)


def builder_client(builder: str, target: str) -> BuilderClient:
    """Return a client that uses $HAB_AUTH_TOKEN, or else the token of `hab`, and trusts the CAs of `hab`.

    `builder` is the value of --builder. Raises CommandError if the address or the token cannot be used.
    """
    url = builder_url(builder)
    token, setting = os.environ.get(_TOKEN_VARIABLE, ""), _TOKEN_VARIABLE
    if _TOKEN_VARIABLE not in os.environ and (stored := configured_token(url)) and stored[0]:
        token, setting = stored[0], f"auth_token in {stored[1]}"
    http = HttpClient(setting="SSL_CERT_FILE, or to the folder /hab/cache/ssl")
    trust_hab_certificates(http.context)
    try:
        return BuilderClient(url, token.strip(), target, http=http, setting=setting)
    except ValueError as error:
        raise CommandError(f"{setting}: {error}; copy it again from your profile in Builder") from None
