"""Inject pods that have the settings of their own that users have, as samples of stored data."""

import json
import tempfile
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from testbed.compatibility.behavior import running_driver
from testbed.compatibility.situations import Run
from webhook.inject.annotations.flags import FLAGS, Arity
from webhook.inject.annotations.options import FLAG_OPTIONS

Pod = dict[str, Any]

_IMAGES = {"a release": "acme/web:1.0.0-20260101000000", "another tag": "acme/web:1.0"}
_MESHES: dict[str, dict[str, str]] = {"no mesh": {}, "a mesh": {"linkerd.io/inject": "enabled"}}
_EVICTABLE = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"
_TLS = ["--key=/tls/key.pem", "--certs=/tls/chain.pem"]
_ARGUMENTS = {"--key": _TLS, "--certs": _TLS, "--sys-ip-address": ["--sys-ip-address=10.0.0.1"]}
"""The arguments for the flags that the Supervisor does not accept alone, or with a number."""


def injected_pods(tree: Path) -> dict[str, Pod]:
    """Return the sample pods that a source tree accepts, as it injects them."""
    with running_driver(tree) as driver, tempfile.TemporaryDirectory() as home:
        runs = {
            name: driver.send(Run(["inject", "-f", "-", "-o", "json"], home, {"HOME": home}, json.dumps(pod)))
            for name, pod in _sample_pods()
        }
    return {name: json.loads(output) for name, (exit_code, output, _) in runs.items() if exit_code == 0}


def _sample_pods() -> Iterator[tuple[str, Pod]]:
    """Yield the description of each pod, and the pod."""
    for topology in ("standalone", "leader"):
        annotations = {"habitat.sh/topology": topology}
        yield f"topology {topology}", _pod(annotations)
        yield f"topology {topology} and a grace period of 10 s", _pod(annotations, terminationGracePeriodSeconds=10)
        hook = {"lifecycle": {"preStop": {"httpGet": {"path": "/stop", "port": 8080}}}}
        yield f"topology {topology} and its own preStop hook", _pod(annotations, hook)
    yield "its own list of evictable volumes", _pod({_EVICTABLE: "scratch"}, securityContext={"runAsUser": 1000})
    for tag, image in _IMAGES.items():
        for mesh, annotations in _MESHES.items():
            yield (
                f"ready-port, {tag} and {mesh}",
                _pod({"habitat.sh/ready-port": "8080", **annotations}, {"image": image}),
            )
    examples = {flag.name: option.example for option, flag in FLAG_OPTIONS if not flag.repeat}
    for rule in dict.fromkeys(FLAGS.values()):
        word = rule.name if rule.arity is Arity.NONE else f"{rule.name}={examples.get(rule.name, '10')}"
        yield f"{rule.name} in args", _pod({}, {"args": ["run", "acme/web", *_ARGUMENTS.get(rule.name, [word])]})


def _pod(annotations: Mapping[str, str], container: Mapping[str, Any] | None = None, **spec: Any) -> Pod:
    required = {"habitat.sh/service": "web", "habitat.sh/license": "accept-no-persist"}
    web = {"name": "web", "image": _IMAGES["a release"], "ports": [{"containerPort": 8080}], **(container or {})}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "web", "namespace": "shop", "annotations": required | dict(annotations)},
        "spec": {"containers": [web], **spec},
    }
