"""Get credentials from the plugin of a kubeconfig, by the rules of `plugin/pkg/client/auth/exec` in client-go.

The `exec_provider` of `kubernetes` (version 37) is not used. It hides a plugin's prompt if standard output is a pipe,
lets the plugin consume piped input, ignores `interactiveMode`, and crashes if a plugin fails in a terminal.
"""

import json
import os
import shutil
import subprocess
from base64 import b64encode
from datetime import UTC, datetime
from typing import Any

import yaml

from webhook.common.kube.access import Credentials
from webhook.common.kube.errors import ConfigError
from webhook.common.kube.kubeconfig import Entry, parse_document
from webhook.common.objects.raw import mapping, string
from webhook.common.runtime.platform import find_program, is_path
from webhook.common.text import escape_controls

_STDIN = 0
_MODES = ("Never", "IfAvailable", "Always")
_CLUSTER_FIELDS = ("server", "tls-server-name", "insecure-skip-tls-verify", "proxy-url", "disable-compression")
_EXTENSION = "client.authentication.k8s.io/exec"


class Plugin:
    """Returns the credentials from a user's plugin, and runs the plugin again when they expire. Raises ConfigError.

    The plugin writes to our standard error, and has no timeout, because it may wait for a person to log in.
    """

    def __init__(self, user: Entry, cluster: Entry) -> None:
        settings = user.child("exec")
        for key in ("command", "apiVersion"):
            if not settings.text(key):
                raise user.error(f"has an `exec` without `{key}`")
        label = f"the credential plugin {settings.text('command')!r} of {user.label}"
        self._settings, self._cluster = Entry(user.file, label, settings.fields), cluster
        self._credentials: Credentials | None = None
        self._expires: datetime | None = None

    def __call__(self) -> Credentials:
        if self._credentials is None or (self._expires and datetime.now(UTC) >= self._expires):
            self._credentials, self._expires = self._parse(self._run())
        return self._credentials

    def _run(self) -> bytes:
        """Run the plugin, and return its standard output."""
        settings, interactive = self._settings, self._is_interactive()
        name = settings.text("command")
        variables = {variable.text("name"): variable.text("value") for variable in settings.children("env")}
        try:
            # Search our own PATH first. `subprocess` would search only the one that `env` sets for the plugin.
            program = find_program(str(settings.path("command")) if is_path(name) else name)
            command = shutil.which(program) or program
            return subprocess.run(
                [command, *settings.list_of("args", str)],
                env=os.environ | variables | {"KUBERNETES_EXEC_INFO": self._request(interactive=interactive)},
                stdin=None if interactive else subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                check=True,
            ).stdout
        except FileNotFoundError:
            hint = escape_controls(" ".join(settings.text("installHint").split()))
            problem = f"was not found; {hint or 'install it'}"
        except (OSError, ValueError) as error:
            problem = f"cannot be started ({error}); check `exec` in the kubeconfig"
        except subprocess.CalledProcessError as error:
            cause = f"exit code {error.returncode}" if error.returncode > 0 else f"signal {-error.returncode}"
            problem = f"failed with {cause}; log in again, or run it manually"
        raise settings.error(problem)

    def _is_interactive(self) -> bool:
        mode, is_terminal = self._settings.text("interactiveMode") or "IfAvailable", os.isatty(_STDIN)
        if mode not in _MODES:
            raise self._settings.error(f"has the `interactiveMode` {mode!r}; allowed: {', '.join(_MODES)}")
        if mode == "Always" and not is_terminal:
            raise self._settings.error(
                "has `interactiveMode: Always`, but standard input is not a terminal; "
                "run the command in a terminal, and pass manifests as files"
            )
        return is_terminal and mode != "Never"

    def _request(self, *, interactive: bool) -> str:
        spec: dict[str, Any] = {"interactive": interactive}
        if self._settings.fields.get("provideClusterInfo"):
            spec["cluster"] = _cluster_info(self._cluster)
        request = {"kind": "ExecCredential", "apiVersion": self._settings.text("apiVersion"), "spec": spec}
        # Shell scripts search this text, so it has no spaces, as in Go. An extension may have a value with a YAML tag.
        return json.dumps(request, separators=(",", ":"), default=str)

    def _parse(self, output: bytes) -> tuple[Credentials, datetime | None]:
        """Return the credentials in a plugin's output, and when they expire. Errors never quote the output."""
        try:
            response = parse_document(output)
        except yaml.YAMLError:
            response = None
        version = self._settings.text("apiVersion")
        if not isinstance(response, dict) or response.get("apiVersion") != version:
            raise self._invalid(f"no ExecCredential of the version {version}")
        status = mapping(response, "status")
        token, certificate, key = (string(status, name) for name in ("token", "clientCertificateData", "clientKeyData"))
        if not token and not (certificate and key):
            raise self._invalid("no credential")
        timestamp = status.get("expirationTimestamp")
        try:
            expires = datetime.fromisoformat(str(timestamp)) if timestamp else None
        except ValueError:
            raise self._invalid("an `expirationTimestamp` that is not in RFC 3339 format") from None
        if expires is not None:
            # Go's zero time, in the year 1, means that the credentials do not expire.
            expires = expires.replace(tzinfo=expires.tzinfo or UTC) if expires.year > 1 else None
        return Credentials(f"Bearer {token}" if token else "", certificate.encode(), key.encode()), expires

    def _invalid(self, result: str) -> ConfigError:
        return self._settings.error(f"returned {result}; run it manually")


def _cluster_info(cluster: Entry) -> dict[str, Any]:
    """Return what a plugin gets with `provideClusterInfo` (`ConfigToExecCluster` in `rest/exec.go`)."""
    info = {key: cluster.fields[key] for key in _CLUSTER_FIELDS if cluster.fields.get(key)}
    if ca := cluster.reader("certificate-authority")():
        info["certificate-authority-data"] = b64encode(ca).decode()
    extensions = {entry.text("name"): entry.fields.get("extension") for entry in cluster.children("extensions")}
    return info | {"config": extensions.get(_EXTENSION)}
