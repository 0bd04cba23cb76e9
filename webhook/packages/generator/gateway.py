"""Keep passwords out of a gateway that a default of the namespace or the policy opens.

The webhook closes each gateway by itself, so `gateway-auth: managed` matters only under such a default. It also
overrides a default `gateway-auth-secret`, so only the shapes that had it in the first release get it.
"""

from collections.abc import Iterator
from itertools import starmap

from webhook.common.findings.links import DOCS_URL
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.spec import GATEWAY_TOKEN_VARIABLE
from webhook.packages.generator.existing import StoredWorkload
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.setting_paths import SettingPath, split_path
from webhook.packages.images.habitat.ports import split_words

_PASSWORD_ENDINGS = ("pass", "passphrase", "passwd", "password", "pw", "secret", "token", "apikey", "secretkey")
_OTHER_ENDINGS = ("bypass", "proxypass", "cgipass", "sgipass", "grpcpass")


def gateway_auth(workload: WorkloadOptions, running: StoredWorkload) -> str:
    """Return the value of `habitat.sh/gateway-auth`, or "". A running workload keeps its own way to close it."""
    has_own_token = running.option("gateway-auth-secret") or running.variable(GATEWAY_TOKEN_VARIABLE)
    is_outside_of_our_rings = running.option("peer") or running.option("discovery") in ("external", "none")
    if running.option("gateway-auth") or has_own_token or is_outside_of_our_rings:
        return running.option("gateway-auth")
    if workload.restricted and not running and _may_have_password(workload):
        return "managed"
    is_single_login = workload.plan.login.passwords and workload.passwords and not workload.needs_majority
    is_stated = workload.own_secret or not (running or is_single_login)
    return "managed" if is_stated and _has_known_password(workload) else ""


def gateway_notes(workload: WorkloadOptions, options: Options | None) -> Iterator[str]:
    """Warn if a default opens the gateway of a workload with a password."""
    is_open = options and options.gateway_auth == "none" and not options.gateway_auth_secret
    if is_open and not workload.gateway_auth and _may_have_password(workload):
        yield (
            "a default opens the Supervisor's gateway, so any pod can read the passwords: add the annotation "
            f"habitat.sh/gateway-auth: managed ({DOCS_URL}/security.md#close-the-gateway)"
        )


def _has_known_password(workload: WorkloadOptions) -> bool:
    settings = workload.own_settings
    return bool(workload.config_secret) or any(settings.get(split_path(path)) for path in workload.password_settings)


def _may_have_password(workload: WorkloadOptions) -> bool:
    is_guessed = workload.secret_settings or any(starmap(_is_password, workload.own_settings.items()))
    return bool(is_guessed) or _has_known_password(workload)


def _is_password(path: SettingPath, value: object) -> bool:
    """Guess from its name whether a setting of any package has a password."""
    name = "".join(split_words(path[-1]))
    is_named_so = name.endswith(_PASSWORD_ENDINGS) and not name.endswith(_OTHER_ENDINGS)
    return is_named_so and isinstance(value, str) and bool(value) and "://" not in value
