"""Changes that other mutating webhooks make to a pod. Each function modifies the pod that it gets."""

import json
import shlex
from collections.abc import Callable, Iterator
from typing import Any

Pod = dict[str, Any]
Change = Callable[[Pod], None]

LOADER = "/bin/env"
"""Stands in for a program that loads secrets, and then runs its arguments."""

_PROBES = ("readinessProbe", "livenessProbe", "startupProbe")


def _containers(pod: Pod) -> Iterator[dict[str, Any]]:
    yield from pod["spec"]["containers"]
    yield from pod["spec"].get("initContainers") or ()


def drop_sleep_action(pod: Pod) -> None:
    """Encode the pod with the Go types of Kubernetes 1.28, which leave an empty hook."""
    for container in _containers(pod):
        for hook in (container.get("lifecycle") or {}).values():
            hook.pop("sleep", None)


def drop_newer_fields(pod: Pod) -> None:
    """Encode the pod with the Go types of Kubernetes 1.15, as far as injected fields are concerned."""
    drop_sleep_action(pod)
    for container in _containers(pod):
        container.pop("startupProbe", None)
        (container.get("securityContext") or {}).pop("seccompProfile", None)


def wrap_command(layout: Callable[[list[str]], tuple[list[str], list[str]]], entrypoint: str = "/init.sh") -> Change:
    """Return a change that replaces the command and the args of each container with a layout of all their words.

    Real webhooks read the image's entrypoint from its registry.
    """

    def change(pod: Pod) -> None:
        for container in _containers(pod):
            words = [*(container.get("command") or [entrypoint]), *(container.get("args") or ())]
            container["command"], container["args"] = layout(words)

    return change


load_secrets = wrap_command(lambda words: ([LOADER], words))

WRAPPERS: dict[str, Change] = {
    "in the args": load_secrets,
    "after --": wrap_command(lambda words: ([LOADER, "run", "--"], words)),
    "in the command": wrap_command(lambda words: ([LOADER, *words], [])),
    "after a script": wrap_command(lambda words: (["/bin/sh", "-c", '. /secrets/env; exec "$@"', "sh"], words)),
    "another entrypoint": wrap_command(lambda words: ([LOADER], words), "/opt/start"),
}

wrap_in_script = wrap_command(lambda words: (["/bin/sh", "-c"], [f". /secrets/env; exec {shlex.join(words)}"]))


def add_istio(pod: Pod) -> None:
    """Add Istio's native sidecar, and send the kubelet's network probes through it, as its injector 1.31 does."""
    spec, annotations = pod["spec"], pod["metadata"].setdefault("annotations", {})
    annotations.setdefault("kubectl.kubernetes.io/default-container", spec["containers"][0]["name"])
    annotations["sidecar.istio.io/status"] = '{"initContainers":["istio-init","istio-proxy"]}'
    moved = {}
    for container in spec["containers"]:
        numbers = {port.get("name"): port["containerPort"] for port in container.get("ports") or ()}
        for name, suffix in zip(_PROBES, ("readyz", "livez", "startupz"), strict=True):
            probe, path = container.get(name) or {}, f"/app-health/{container['name']}/{suffix}"
            for kind in probe.keys() & {"httpGet", "tcpSocket"}:
                action = probe.pop(kind)
                moved[path] = {kind: action | {"port": numbers.get(action["port"], action["port"])}}
                probe["httpGet"] = {"path": path, "port": 15020, "scheme": "HTTP"}
    variable = {"name": "ISTIO_KUBE_APP_PROBERS", "value": json.dumps(moved, separators=(",", ":"))}
    added = [
        {"name": "istio-init", "image": "example/proxyv2:1"},
        {"name": "istio-proxy", "image": "example/proxyv2:1", "restartPolicy": "Always", "env": [variable]},
    ]
    if all(container["name"] != "istio-proxy" for container in _containers(pod)):
        spec["initContainers"] = [*added, *(spec.get("initContainers") or ())]


def wrap_probes(pod: Pod) -> None:
    """Run the commands of probes through the loader, so that they get the secrets, too."""
    for container in pod["spec"]["containers"]:
        for name in _PROBES:
            if action := (container.get(name) or {}).get("exec"):
                action["command"] = [LOADER, *action["command"]]


def mirror_images(pod: Pod) -> None:
    for container in _containers(pod):
        container["image"] = f"mirror.example.com/{container['image']}"


def add_proxy(pod: Pod) -> None:
    if all(container["name"] != "linkerd-proxy" for container in _containers(pod)):
        pod["spec"]["containers"].insert(0, {"name": "linkerd-proxy", "image": "example/proxy:1"})


def add_agent(pod: Pod) -> None:
    """Add an init container and a volume, and give every container a mount and a variable."""
    spec = pod["spec"]
    spec["initContainers"] = [{"name": "copy-agent", "image": "example/agent:1"}, *(spec.get("initContainers") or ())]
    spec["volumes"] = [{"name": "late-agent", "emptyDir": {}}, *(spec.get("volumes") or ())]
    for container in _containers(pod):
        container["env"] = [{"name": "AGENT", "value": "1"}, *(container.get("env") or ())]
        mount = {"name": "late-agent", "mountPath": "/late-agent"}
        container["volumeMounts"] = [*(container.get("volumeMounts") or ()), mount]
