"""Find the user's login for a registry where Docker or Podman has stored it.

The locations and formats are described in https://docs.docker.com/reference/cli/docker/login/ and
https://github.com/containers/image/blob/main/docs/containers-auth.json.5.md
"""

import json
import os
import subprocess
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from webhook.common.commands import command
from webhook.common.manifests.encoding import read_text
from webhook.common.objects.image_reference import DOCKER_HUB
from webhook.common.runtime.platform import find_program, user_id
from webhook.common.text import escape_controls
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.oci.registry import AllowedRegistries, api_url, parse_auths
from webhook.packages.images.oci.session import encode_credential

_DOCKER_HUB_SERVER = "https://index.docker.io/v1/"
"""The name of Docker Hub in Docker's files and credential helpers."""

_HELPER_TIMEOUT_SECONDS = 60
_MAX_QUOTED_LENGTH = 200


def find_credential(host: str, path: str) -> str:
    """Return the encoded credential for a repository, or "" if there is none. Raises RegistryError.

    `host` is the registry as it appears in image names, and `path` is the repository.
    """
    return next(filter(None, (_credential_in_file(file, host, path) for file in _auth_files())), "")


def _auth_files() -> Iterator[Path]:
    """Yield the existing credential files, in the order in which Podman reads them."""
    if override := os.environ.get("REGISTRY_AUTH_FILE"):
        yield Path(override)
        return
    runtime = os.environ.get("XDG_RUNTIME_DIR")
    config = os.environ.get("XDG_CONFIG_HOME") or Path.home() / ".config"
    podman = [Path(config, "containers/auth.json")]
    if (user := user_id()) is not None:  # Windows has no runtime folder.
        podman.insert(
            0, Path(runtime, "containers/auth.json") if runtime else Path(f"/run/containers/{user}/auth.json")
        )
    files = [_docker_file(), *podman] if os.environ.get("DOCKER_CONFIG") else [*podman, _docker_file()]
    # Once root has used Podman, other users cannot search /run/containers, and `Path.is_file` would raise an error.
    yield from filter(os.path.isfile, files)


def _docker_file() -> Path:
    return Path(os.environ.get("DOCKER_CONFIG") or Path.home() / ".docker", "config.json")


def _credential_in_file(file: Path, host: str, path: str) -> str:
    try:
        content = json.JSONDecoder().raw_decode(read_text(file).strip() or "{}")[0]  # Docker ignores the rest.
    except OSError as error:
        raise RegistryError(f"{file} cannot be read: {error.strerror}") from None
    except ValueError:
        raise RegistryError(f"{file} is not JSON; log in to the registry again, or repair the file") from None
    helper = _section(content, "credHelpers").get(host)
    if host == DOCKER_HUB:
        helper = helper or _section(content, "credHelpers").get(_DOCKER_HUB_SERVER)
    helper = helper or (content.get("credsStore") if isinstance(content, dict) else None)
    credential = _run_helper(str(helper), host, file) if helper else ""
    auths = _section(content, "auths")
    return (
        credential or _find(auths, host, path) or _find(_by_host(auths, is_docker=file == _docker_file()), host, path)
    )


def _find(auths: Mapping[str, Any], host: str, path: str) -> str:
    endpoint = AllowedRegistries({host: api_url(host)}, parse_auths(auths)).find(host, path)
    return endpoint.credential if endpoint else ""


def _by_host(auths: Mapping[str, Any], *, is_docker: bool) -> Mapping[str, Any]:
    """Return the logins that count for a whole registry although their keys have a path.

    Docker drops the path of any key (`ConvertToHostname` in docker/cli, cli/config/credentials/file_store.go). Podman
    drops only that of a URL (`normalizeAuthFileKey` in containers/image, pkg/docker/config/config.go).
    """
    return {
        key.rpartition("://")[2].partition("/")[0]: entry
        for key, entry in auths.items()
        if entry and (is_docker or "://" in key)
    }


def _section(content: Any, name: str) -> Mapping[str, Any]:
    section = content.get(name) if isinstance(content, dict) else None
    return section if isinstance(section, dict) else {}


def _run_helper(name: str, host: str, file: Path) -> str:
    """Run a credential helper such as docker-credential-ecr-login. Return "" if it has no credential.

    The protocol is described in https://github.com/docker/docker-credential-helpers#development
    """
    program = f"docker-credential-{name}"
    server = _DOCKER_HUB_SERVER if host == DOCKER_HUB else host
    try:
        process = subprocess.run(
            [find_program(program), "get"],
            input=server,
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            timeout=_HELPER_TIMEOUT_SECONDS,
            check=False,
        )
    except FileNotFoundError:
        login = command("podman login {}", host)
        raise RegistryError(
            f"{program}, which {file} names for {host}, is not installed; install it, or run `{login}`"
        ) from None
    except (OSError, ValueError, subprocess.TimeoutExpired) as error:
        raise RegistryError(f"{program} does not work: {type(error).__name__}; log in to {host} again") from None
    if process.returncode != 0:
        # The protocol has no code for this case. Docker's own client also compares the text
        # (docker/docker-credential-helpers, credentials/error.go, `IsErrCredentialsNotFoundMessage`).
        if "credentials not found" in process.stdout:
            return ""
        output = escape_controls((process.stdout.strip() or process.stderr.strip())[:_MAX_QUOTED_LENGTH])
        raise RegistryError(f"{program} has no credential for {host}: {output}")
    try:
        response = json.loads(process.stdout)
        return encode_credential(response["Username"], response["Secret"])
    except ValueError, KeyError, TypeError:
        raise RegistryError(f"{program} returned invalid output for {host}; log in again") from None
