"""Summarize what an injection added to a pod."""

from collections.abc import Mapping
from typing import Any

from webhook.common.names.keys import LAUNCH_SCRIPT, PEERS
from webhook.common.objects.raw import annotations_of, containers_of, mapping, sequence
from webhook.common.text import list_names, truncate
from webhook.inject import gateway_requests, known_scripts, lifecycle, record
from webhook.inject.launch_obstacles import SCRIPT_VOLUME
from webhook.inject.patch import Pod
from webhook.inject.uninject import uninject

Lines = dict[str, list[str]]

PARTS = ("args", "env", "ports", "probes", "preStop", "mounts", "init container", "pod", "labels")
_MAX_VALUE_LENGTH = 60


def injected_parts(pod: Pod, container: str) -> Lines:
    """Describe everything that `uninject` would remove, as lines for each of the PARTS."""
    original, injection = uninject(pod), record.read(annotations_of(pod))
    new, old = (next(c for c in containers_of(p) if c["name"] == container) for p in (pod, original))
    volumes = {v["name"]: v for v in sequence(mapping(pod, "spec"), "volumes")}
    labels, before = (mapping(mapping(p, "metadata"), "labels") for p in (pod, original))
    probes = {name: name + "Probe" for name in ("readiness", "startup", "liveness")}
    searches = _added_items(mapping(pod["spec"], "dnsConfig"), mapping(original["spec"], "dnsConfig"), "searches")
    stop = known_scripts.of_launch_script(pod, injection).stop_seconds
    on_signal = [f"on SIGTERM, the launch script gives the service up to {stop} s to stop"] if stop else []
    return {
        "args": _added_items(new, old, "args"),
        "env": [_describe_variable(v) for v in _added_items(new, old, "env")],
        "ports": [
            f"{p['name']} {p['containerPort']}/{p.get('protocol', 'TCP')}" for p in _added_items(new, old, "ports")
        ],
        "probes": [
            _describe_probe(name, new[key], injection)
            for name, key in probes.items()
            if new.get(key) and old.get(key) is None
        ],
        "preStop": [*_describe_pre_stop(new, old, injection), *on_signal],
        "mounts": [
            f"{m['mountPath']} ← {_describe_volume(m['name'], volumes)}" for m in _added_items(new, old, "volumeMounts")
        ],
        "init container": [
            f"{c['name']} ({c['image']})" for c in _added_items(pod["spec"], original["spec"], "initContainers")
        ],
        "pod": [*_describe_groups(pod, original), *(f"DNS search domain {domain}" for domain in searches)],
        "labels": [f"{key}={value}" for key, value in labels.items() if key not in before],
    }


def _added_items(new: Mapping[str, Any], old: Mapping[str, Any], key: str) -> list[Any]:
    before = sequence(old, key)
    return [item for item in sequence(new, key) if item not in before]


def _describe_variable(variable: Mapping[str, Any]) -> str:
    source = variable.get("valueFrom", {})
    if "secretKeyRef" in source:
        return f"{variable['name']} ← Secret {source['secretKeyRef']['name']}, key {source['secretKeyRef']['key']}"
    if "fieldRef" in source:
        return f"{variable['name']} ← {source['fieldRef']['fieldPath']}"
    return f"{variable['name']}={summarize_text(str(variable.get('value', '')))}"


def summarize_text(text: str) -> str:
    """Return text as one short line, without its comment lines."""
    joined = " ⏎ ".join(line.strip() for line in text.strip().splitlines() if not line.lstrip().startswith("#"))
    return truncate(joined, _MAX_VALUE_LENGTH)


def _describe_probe(name: str, probe: Mapping[str, Any], injection: record.InjectionRecord | None) -> str:
    period = f", every {probe['periodSeconds']} s"
    if "httpGet" in probe:
        return f"{name}: GET :{probe['httpGet']['port']}{probe['httpGet']['path']}{period}"
    if "tcpSocket" in probe:
        return f"{name}: connect to :{probe['tcpSocket']['port']}{period}"
    if "grpc" in probe:
        return f"{name}: gRPC health of :{probe['grpc']['port']}{period}"
    facts = known_scripts.of_startup_probe(probe, injection)
    if not facts.checks_process:
        command = probe["exec"]["command"][-1]
        return f"{name}: exec {gateway_requests.request_in(command) or command}{period}"
    listens = f" and listens on {list_names([str(port) for port in facts.ports])}" if facts.ports else ""
    return f"{name}: a shell script checks that the service runs{listens}{period}"


def _describe_pre_stop(
    new: Mapping[str, Any], old: Mapping[str, Any], injection: record.InjectionRecord | None
) -> list[str]:
    hook, before = (mapping(container, "lifecycle").get("preStop") for container in (new, old))
    if not hook or before:
        return []
    facts = known_scripts.of_pre_stop_hook(hook, injection)
    stop, handover = facts.stop_seconds, facts.handover_seconds
    stops = f", then a shell script gives the service up to {stop} s to stop" if stop else ""
    waits = f", and up to {handover} s more while the pod hands over leadership" if handover else ""
    return [f"sleep {lifecycle.sleep_seconds(hook, injection)} s{waits}{stops}"]


def _describe_volume(name: str, volumes: Mapping[str, Any]) -> str:
    volume = mapping(volumes, name)
    if "downwardAPI" in volume:
        return f"annotation {LAUNCH_SCRIPT if name == SCRIPT_VOLUME else PEERS} of this pod"
    if "secret" in volume:
        return f"Secret {volume['secret']['secretName']}"
    if "configMap" in volume:
        return f"ConfigMap {volume['configMap']['name']}"
    if "persistentVolumeClaim" in volume:
        return f"PersistentVolumeClaim {volume['persistentVolumeClaim']['claimName']}"
    return f"emptyDir {name}" if "emptyDir" in volume else f"volume {name}"


def _describe_groups(pod: Pod, original: Pod) -> list[str]:
    new, old = (mapping(version["spec"], "securityContext") for version in (pod, original))
    return [f"{name} {new.get(name)}" for name in ("fsGroup", "supplementalGroups") if new.get(name) != old.get(name)]
