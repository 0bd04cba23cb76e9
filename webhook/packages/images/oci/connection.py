"""Connect to a repository as the user's Docker or Podman would.

The locations of certificates are described in https://docs.docker.com/engine/security/certificates/ and
https://github.com/containers/image/blob/main/docs/containers-certs.d.5.md
"""

import os
import re
import threading
from contextlib import suppress
from functools import partial
from ipaddress import ip_address
from pathlib import Path

from webhook.common.commands import command
from webhook.common.manifests.encoding import read_text
from webhook.common.objects.image_reference import ImageReference
from webhook.common.runtime.platform import host_as_file_name
from webhook.packages.images.http import HttpClient, HttpRequestError
from webhook.packages.images.oci.errors import RegistryError
from webhook.packages.images.oci.registry import api_url
from webhook.packages.images.oci.repository import Repository
from webhook.packages.images.oci.session import RegistrySession
from webhook.packages.images.oci.user_credentials import find_credential


def connect(
    name: ImageReference,
    stop: threading.Event,
    *,
    plain_http: bool,
    actions: str = "pull,push",
    token_service: str = "",
) -> Repository:
    """Return the repository of an image. Raises RegistryError.

    Setting the `stop` event aborts transfers. `actions` are the permissions to request for the repository.
    `token_service` names a host on another domain that may receive the login.
    """
    host = name.registry
    http = _http_client_for(host)
    url = _detect_api_url(host, http, plain_http=plain_http)
    login = command("`docker login {}` or `podman login {}`", host, host)
    session = RegistrySession(
        http,
        url,
        partial(find_credential, host, name.repository),
        [f"https://{token_service}"] if token_service else [],
        setting=f"your login: {login}",
        trust_advice="name its host with --token-service",
    )
    return Repository(session, host, url, name.repository, stop, actions, login_advice=f"log in with {login}")


def _http_client_for(host: str) -> HttpClient:
    """Return a client that uses a registry's CA certificates and client certificate from certs.d."""
    http = HttpClient(
        setting=f"SSL_CERT_FILE, or to ~/.config/containers/certs.d/{host}/ca.crt", direct=_is_local(host)
    )
    files = _certificate_files(host)
    client_certificate = next((file for file in files if file.suffix == ".cert"), None)
    for file in files:
        try:
            if file.suffix == ".crt":
                http.context.load_verify_locations(cadata=read_text(file).encode("ascii", "ignore").decode())
            elif file == client_certificate:
                if file.with_suffix(".key") not in files:
                    raise RegistryError(f"the client certificate {file} has no key; add {file.stem}.key next to it")
                http.context.load_cert_chain(file, file.with_suffix(".key"), password="")  # "" prevents a prompt.
        except (OSError, ValueError) as error:
            cause = getattr(error, "strerror", None) or error
            raise RegistryError(f"{file} is not a usable certificate: {cause}") from None
    return http


def _is_local(host: str) -> bool:
    """Return whether a host, with or without a port, refers to this machine."""
    name = host.rpartition(":")[0] if re.search(r":[0-9]+$", host) else host
    try:
        return name == "localhost" or ip_address(name.strip("[]")).is_loopback
    except ValueError:
        return False


def _detect_api_url(host: str, http: HttpClient, *, plain_http: bool) -> str:
    """Return the URL of a registry's API. A local registry is probed, because it may or may not use TLS."""
    if plain_http:
        return api_url(host, "http")
    url = api_url(host)
    if _is_local(host):
        try:
            http.send(f"{url}/v2/", {})
        except HttpRequestError as error:
            if not error.advice:  # A certificate error would mean that the registry does use TLS.
                return api_url(host, "http")
    return url


def _certificate_files(host: str) -> list[Path]:
    """Return the files in a registry's certs.d folders: CA certificates, client certificates, and their keys."""
    config = Path(os.environ.get("XDG_CONFIG_HOME") or Path.home() / ".config")
    user_folders = (
        Path.home() / ".config/containers",
        config / "containers",
        config / "docker",
        Path.home() / ".docker",
    )
    files: list[Path] = []
    for folder in dict.fromkeys((*user_folders, Path("/etc/containers"), Path("/etc/docker"))):
        with suppress(OSError):
            files += sorted((folder / "certs.d" / host_as_file_name(host)).iterdir())
    return files
