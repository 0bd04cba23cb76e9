"""Write the requests with which a pod queries its own HTTP gateway (testbed/supervisor.md#gateway)."""

import re
from ipaddress import ip_address

from webhook.inject.annotations.spec import GATEWAY_TOKEN_VARIABLE, Gateway, SupervisorSpec
from webhook.inject.scripts import Script

_VARIABLE = re.compile(r"\$\(([A-Za-z_]\w*)\)", re.ASCII)
_HOST = re.compile(rf"(?:[\w.:\[\]-]|{_VARIABLE.pattern})+", re.ASCII)
"""An address, possibly with variables. Kubernetes allows names that a shell does not, such as `my.ip`."""

WATCH_SECONDS = 30
"""How long one run of the readiness probe watches a healthy service."""

REQUEST_SECONDS = 4.5
"""The limit for one request. It ends with the fifth pause, just before an HTTP probe would time out."""

_SETUP = Script("gateway.sh").render()
_ONCE = Script("gateway-once.sh")
_WATCH = Script("gateway-watch.sh")
_REQUEST = re.compile(r"^ *(wget .*) &$", re.MULTILINE)


def health_path(spec: SupervisorSpec) -> str:
    return f"/services/{spec.group_path}/health"


def needs_command(spec: SupervisorSpec) -> bool:
    """Return whether the kubelet cannot reach the gateway, or would have to know its token."""
    return spec.gateway.has_token or _gateway_address(spec)[1]


def wget_command(spec: SupervisorSpec, route: str, *, has_token: bool, output: str = "/dev/null") -> str:
    """Return the shell command that queries the gateway from inside the container."""
    scheme, (host, _) = gateway_scheme(spec), _gateway_address(spec)
    header = f'--header "Authorization: Bearer ${GATEWAY_TOKEN_VARIABLE}" ' if has_token else ""
    insecure = "--no-check-certificate " if scheme == "https" else ""
    return f'wget -q -O {output} {insecure}{header}"{scheme}://{host}:{spec.options.http_port}{route}"'


def gateway_scheme(spec: SupervisorSpec) -> str:
    return "https" if "--certs" in spec.command.flags else "http"


def _gateway_address(spec: SupervisorSpec) -> tuple[str, bool]:
    """Return the address at which the container itself reaches the gateway, and whether only the container can."""
    listen_host = spec.http_host
    if not listen_host:
        return "127.0.0.1", spec.gateway is Gateway.LOOPBACK
    if "$(" in listen_host:
        # In a shell, $(NAME) would run a command, and the kubelet does not replace it in probes.
        host = (
            listen_host
            if _HOST.fullmatch(listen_host)
            else "[$(POD_IP)]"
            if listen_host.startswith("[")
            else "$(POD_IP)"
        )
        return _VARIABLE.sub(r"${\1}", host), False
    address = ip_address(listen_host.strip("[]"))
    unreachable = address.is_loopback or (spec.ipv6 and address.version == 4)
    return "127.0.0.1" if address.is_unspecified else listen_host, unreachable


def query_once(request: str, seconds: int) -> str:
    """Return a script that runs a `wget` command once, and fails if that takes longer than `seconds`."""
    return _SETUP + _ONCE.render(request=request, seconds=seconds)


def watch(request: str) -> str:
    """Return a script that repeats a `wget` command about once a second, and fails as soon as that does."""
    return _SETUP + _WATCH.render(request=request, limit=round(REQUEST_SECONDS * 100), watch=WATCH_SECONDS * 100)


def request_in(script: str) -> str | None:
    """Return the command that was passed to `query_once` or `watch`, or None for another script."""
    match = _REQUEST.search(script)
    return match and match[1]
