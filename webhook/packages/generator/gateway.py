"""Keep passwords out of a gateway that a default of the namespace or the policy opens.

The webhook closes each gateway by itself, so `gateway-auth: managed` matters only under such a default. It also
overrides a default `gateway-auth-secret`, so only the shapes that had it in the first release get it.
"""

from collections.abc import Iterator
from itertools import starmap

from webhook.common.findings.links import DOCS_URL
from webhook.inject.annotations.options import Options
from webhook.inject.annotations.spec import GATEWAY_TOKEN_VARIABLE
from webhook.packages.generator.existing import Existing, StoredWorkload
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.setting_paths import SettingPath, Settings, parse_settings, split_path
from webhook.packages.images.habitat.ports import split_words

_PASSWORD_ENDINGS = ("pass", "passphrase", "passwd", "password", "pw", "secret", "token", "apikey", "secretkey")
_OTHER_ENDINGS = ("bypass", "proxypass", "cgipass", "sgipass", "grpcpass")


def gateway_auth(workload: WorkloadOptions, existing: Existing) -> str:
    """Return the value of `habitat.sh/gateway-auth`, or "". A running workload keeps its own way to close it."""
    running = existing.workload
    is_outside_of_our_rings = running.option("peer") or running.option("discovery") in ("external", "none")
    if running.option("gateway-auth") or _has_own_token(running) or is_outside_of_our_rings:
        return running.option("gateway-auth")
    # A manifest without data may be meant for another namespace than the one that was read.
    has_data = workload.may_have_claims or workload.plan.has_data
    is_new = existing.is_new and (has_data or existing.is_assumed_new or not existing.may_exist_elsewhere)
    has_single_login = workload.plan.login.passwords and workload.passwords and not workload.needs_majority
    settings = parse_settings(workload.config) if has_single_login else workload.own_settings
    has_secret = workload.config_secret and (workload.own_secret or not has_single_login)
    if has_secret or _has_known_password(workload, settings):
        return "managed" if is_new or workload.own_secret else ""
    return "managed" if is_new and workload.restricted else ""


def gateway_notes(workload: WorkloadOptions, running: StoredWorkload, options: Options | None) -> Iterator[str]:
    """Warn if a default opens the gateway of a workload with a password."""
    is_open = options and options.gateway_auth == "none" and not options.gateway_auth_secret
    has_secret, settings = workload.config_secret or workload.secret_settings, workload.own_settings
    has_password = has_secret or _has_known_password(workload, settings) or any(starmap(_is_password, settings.items()))
    if is_open and has_password and not (workload.gateway_auth or _has_own_token(running)):
        yield (
            "a default opens the Supervisor's gateway, so any pod can read the passwords: add the annotation "
            f"habitat.sh/gateway-auth: managed ({DOCS_URL}/security.md#close-the-gateway)"
        )


def _has_own_token(running: StoredWorkload) -> bool:
    return bool(running.option("gateway-auth-secret") or running.variable(GATEWAY_TOKEN_VARIABLE))


def _has_known_password(workload: WorkloadOptions, settings: Settings) -> bool:
    return any(settings.get(split_path(path)) for path in workload.password_settings)


def _is_password(path: SettingPath, value: object) -> bool:
    """Guess from its name whether a setting of any package has a password."""
    name = "".join(split_words(path[-1]))
    is_named_so = name.endswith(_PASSWORD_ENDINGS) and not name.endswith(_OTHER_ENDINGS)
    return is_named_so and isinstance(value, str) and bool(value) and "://" not in value
