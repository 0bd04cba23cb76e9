"""Write the notes on the passwords of a generated workload."""

from collections.abc import Iterator

from webhook.common.findings.links import DOCS_URL
from webhook.common.names.keys import USER_TOML
from webhook.common.text import list_names
from webhook.packages.generator.existing import Existing
from webhook.packages.generator.losses import public_passwords
from webhook.packages.generator.model import WorkloadOptions
from webhook.packages.generator.setting_paths import split_path
from webhook.packages.images.habitat.description import Description


def secret_notes(workload: WorkloadOptions, existing: Existing) -> Iterator[str]:
    name, stored = workload.secret_name, existing.secret
    if USER_TOML in workload.secret_values and workload.config_secret != name:
        yield f"the manifest has the Secret {name}, so keep it out of Git. The service does not read its {USER_TOML}"
    elif workload.secret_values:
        keys = list_names([password.key for password in workload.passwords if password.is_for_clients])
        probe = ", and so may your readiness command" if workload.ready_command != workload.setup.ready_command else ""
        use = f". Clients need its key {keys}{probe}" if keys else ""
        yield f"the manifest has the Secret {name}, so keep it out of Git, or name your own with --secret{use}"
        if stored.error:
            yield f"if that Secret exists already, kubectl refuses to replace it: {stored.error}"
    elif needed := [text for key, text in _required_keys(workload).items() if key not in stored.values]:
        reason = f". It was not checked: {stored.error}" if stored.error else ""
        yield f"the manifest has no Secret. The pods start only if {name} exists, with {' and '.join(needed)}{reason}"


def password_setting_notes(description: Description, workload: WorkloadOptions) -> Iterator[str]:
    if public := public_passwords(description, workload):
        yield f"the package's default for {list_names(public)} is public: change it ({DOCS_URL}/passwords.md)"
    if (workload.database or workload.cluster) and not workload.has_unknown_settings:
        own, paths = workload.own_settings, {path: split_path(path) for path in workload.password_settings}
        for password in workload.setup.passwords if workload.leader else ():
            missing = [path for path in password.settings if split_path(path) not in own]
            if 0 < len(missing) < len(password.settings):
                yield f"the followers cannot log in to their leader: set {list_names(missing)} to the same password"
        printed = own.keys() - workload.env_settings.keys()
        if kept := [text for text, path in paths.items() if path in workload.kept_settings and path in printed]:
            yield f"the manifest has {list_names(kept)} of the running workload, so keep it out of Git"


def _required_keys(workload: WorkloadOptions) -> dict[str, str]:
    """Return a description of each key without which the workload's Secret is incomplete."""
    passwords = [password for password, name in workload.passwords.items() if name == workload.secret_name]
    keys = {password.key: f"the key {password.key}" for password in passwords if not password.is_in_user_toml}
    if workload.config_secret == workload.secret_name:
        settings = " and ".join(path for password in passwords if not password.folder for path in password.settings)
        keys[USER_TOML] = f"the key {USER_TOML}" + (f", which sets {settings}" if settings else "")
    return keys
