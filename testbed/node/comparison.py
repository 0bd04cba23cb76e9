"""Compare what a service finds in a hardened pod with a root pod of the same image, and after a restart.

`observe.sh` reports that. `make test-node` compares a few pods, and `make test-services` all of them.
"""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any, NamedTuple

from testbed.node.matrix import RESTRICTED_CONTEXT
from testbed.node.pods import Manifest, pod

OBSERVE = Path(__file__).with_name("observe.sh").read_text()
PORT = 8080

NGINX_CONFIG = """\
daemon off;
pid /hab/svc/web/var/nginx.pid;
events {}
http {
  access_log off;
  client_body_temp_path /hab/svc/web/var/body;
  fastcgi_temp_path /hab/svc/web/var/fastcgi;
  proxy_temp_path /hab/svc/web/var/proxy;
  scgi_temp_path /hab/svc/web/var/scgi;
  uwsgi_temp_path /hab/svc/web/var/uwsgi;
  server { listen unix:/hab/svc/web/var/nginx.sock; return 200 "nginx"; }
  server { listen 8080; location / { proxy_pass http://unix:/hab/svc/web/var/nginx.sock; } }
}
"""
"""nginx does not start if its socket exists."""

ROOT = "root"
_READ_ONLY = {"readOnlyRootFilesystem": True}
_GROUP_0 = {**RESTRICTED_CONTEXT, "runAsUser": 42, "runAsGroup": 0}
_USER_1000 = {**RESTRICTED_CONTEXT, "runAsUser": 1000, "runAsGroup": 1000}
USERS: Mapping[str, Mapping[str, Any]] = {
    ROOT: {},
    "root-read-only": _READ_ONLY,
    "group-0": _GROUP_0,
    "group-0-read-only": _GROUP_0 | _READ_ONLY,
    "1000": _USER_1000,
    "1000-in-42": _USER_1000,
}
"""The last user has the supplemental group 42, without which it cannot read what an install hook has written."""

_FACT = re.compile(r"fact (\S+) ([^\x1b\r\n]*)")
_NOT_THE_SERVICES = re.compile(r"/tmp/\.hab|/tmp/\.tmp|/hab/svc/web/(?:PID|\.tmp|data$)|.*/\.written")
"""The Supervisor's HOME, the launcher's socket, the pid file in progress, the user's volume, and the stand-in's."""


class Case(NamedTuple):
    """A pod. With `names_port`, nothing in it shows that the image has a shell."""

    user: str
    is_limited: bool = False
    names_port: bool = False

    @property
    def name(self) -> str:
        return self.user + "-limited" * self.is_limited + "-port" * self.names_port

    def manifest(self, name: str, image: str, **annotations: str) -> Manifest:
        annotations |= {"ready_port": "http"} if self.names_port else {}
        manifest = pod(name, USERS[self.user], data_volume="data", **annotations)
        container = manifest["spec"]["containers"][0]
        container |= {"image": image, "ports": [{"name": "http", "containerPort": PORT}]}
        if self.is_limited:
            container["resources"] = {"limits": {"ephemeral-storage": "1Gi"}}
        if self.user == "1000-in-42":
            manifest["spec"]["securityContext"] = {"supplementalGroups": [42]}
        return manifest


def facts_in(log: str) -> dict[str, str]:
    """Return what the first run of the hook in a log has reported, or {} if its report is not complete."""
    facts = {}
    for name, value in _FACT.findall(log):
        if not _NOT_THE_SERVICES.match(name):
            facts[name] = value
        if name == "starts":
            return facts
    return {}


def differences(found: Mapping[str, str], of_root: Mapping[str, str]) -> list[str]:
    names = sorted(name for name in {*found, *of_root} if found.get(name) != of_root.get(name))
    return [f"{name} is {found.get(name)}, and for root {of_root.get(name)}" for name in names]


def faults_after_restart(found: Mapping[str, str], starts: int) -> list[str]:
    """Return how the files of a hardened pod differ from those that its last container has left."""
    kept = ("/hab/svc/web/var/left/data/file",)
    gone = ("/hab/svc/web/var/left.pid", "/tmp/left.pid", "/hab/svc/web/static/installed")
    faults = [f"{name} was erased" for name in kept if name not in found]
    faults += [f"{name} exists" for name in gone if name in found]
    if found.get("starts-in-var") != str(starts):
        faults.append(f"var has the lines of {found.get('starts-in-var')} starts instead of {starts}")
    return faults
