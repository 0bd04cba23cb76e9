"""Read the settings of an installation from its Deployments and ConfigMaps."""

from collections.abc import Mapping
from functools import partial
from itertools import pairwise
from pathlib import Path, PurePosixPath
from typing import Any

import orjson

from webhook.common.kube.client import Client
from webhook.common.kube.errors import none_on_status
from webhook.common.kube.paths import path_to
from webhook.common.names.rings import shared_rings
from webhook.common.objects.raw import mapping, sequence
from webhook.common.runtime.settings import environment_variable, flag
from webhook.diagnosis.explain.entries import LABEL, WebhookEntry, webhook_entries
from webhook.inject.annotations.context import EngineSettings

DEPLOYMENTS = "/apis/apps/v1/deployments"
ADMISSION_SELECTOR, CONTROLLER_SELECTOR = (
    f"{LABEL},app.kubernetes.io/component={role}" for role in ("admission", "controller")
)
SHIPPED = Path(__file__).with_name("shipped.json")

Object = dict[str, Any]


def shipped_entries() -> list[WebhookEntry]:
    """Return the webhook entries in deploy/install.yaml of this version."""
    return webhook_entries(orjson.loads(SHIPPED.read_bytes()))


def read_setting(deployment: Mapping[str, Any], name: str, default: str = "") -> str:
    """Return a setting from its flag, or else from its environment variable."""
    values = arguments(deployment)
    return values.get(flag(name)) or values.get(environment_variable(name)) or default


def engine_settings(deployment: Mapping[str, Any]) -> EngineSettings:
    """Return the engine's settings, from the arguments and variables of the webhook's Deployment."""
    setting = partial(read_setting, deployment)
    defaults = EngineSettings()
    try:
        shared: frozenset[str] | None = shared_rings(setting("shared_rings"))
    except ValueError:  # serve would not have started with it
        shared = None
    return EngineSettings(
        own_namespace=setting("own_namespace"),
        cluster_domain=setting("cluster_domain", defaults.cluster_domain),
        docs_url=setting("docs_url", defaults.docs_url),
        shared_rings=shared,
        ipv6=setting("listen").startswith("["),
        watch_namespaces=watched_namespaces(deployment),
        talks_to_supervisors=setting("gossip") != "none",
        watches_config_maps=setting("ignore_config_maps") != "true",
    )


def watched_namespaces(deployment: Mapping[str, Any]) -> frozenset[str]:
    """Return the namespaces to which a role is limited, or none without a limit."""
    return frozenset(read_setting(deployment, "watch_namespaces").replace(",", " ").split())


def version_of(deployment: Mapping[str, Any]) -> str:
    """Return the version label of a Deployment in the format of `__version__`, or "" if it has none."""
    label = mapping(mapping(deployment, "metadata"), "labels").get("app.kubernetes.io/version")
    return str(label or "").replace("-dev", ".dev0")


def pod_spec(deployment: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the spec of a Deployment's pod template."""
    return mapping(mapping(mapping(deployment, "spec"), "template"), "spec")


def arguments(deployment: Mapping[str, Any]) -> dict[str, str]:
    """Return the flags and environment variables of a Deployment's containers. A switch has the value "true"."""
    values: dict[str, str] = {}
    for container in sequence(pod_spec(deployment), "containers"):
        values |= {
            item["name"]: item["value"] for item in sequence(container, "env") if isinstance(item.get("value"), str)
        }
        for argument, following in pairwise([*sequence(container, "args"), "-"]):
            name, equals, value = argument.partition("=")
            if equals:
                values[name] = value
            elif name.startswith("--"):  # The Helm value extraArgs may have a value as an argument of its own.
                values[name] = "true" if following.startswith("-") else following
    return values


def reads_namespaces(deployment: Mapping[str, Any]) -> bool:
    """Return whether the webhook reads the labels and defaults of namespaces."""
    return arguments(deployment).get("--namespaces", "watch") != "none"


def policy_source(deployment: Mapping[str, Any]) -> tuple[str, str] | None:
    """Return the ConfigMap and key from which the webhook reads its policy, or None if it has no policy."""
    path = read_setting(deployment, "policy")
    if not path:
        return None
    spec, file = pod_spec(deployment), PurePosixPath(path)
    mounts = [mount for container in sequence(spec, "containers") for mount in sequence(container, "volumeMounts")]
    mounted = next((mount for mount in mounts if file.is_relative_to(mount["mountPath"])), None)
    volume: Mapping[str, Any] = next(
        (item for item in sequence(spec, "volumes") if mounted and item["name"] == mounted["name"]), {}
    )
    source = mapping(volume, "configMap")
    if mounted is None or not source.get("name"):
        return None
    relative_path = str(file.relative_to(mounted["mountPath"]))
    items = {item["path"]: item["key"] for item in sequence(source, "items")}
    return str(source["name"]), items.get(relative_path, relative_path)


def policy_text(client: Client, namespace: str, deployment: Mapping[str, Any]) -> bytes | None:
    """Return the text of the webhook's policy, or None if there is none. Raises ApiError."""
    source = policy_source(deployment)
    if source is None:
        return None
    name, key = source
    data = mapping(_read_config_map(client, namespace, name), "data")
    return str(data[key]).encode() if key in data else None


def ring_lists(client: Client, namespace: str, deployment: Mapping[str, Any]) -> Object:
    """Return the ConfigMap in which the controller lists rings for the webhook, or {}. Raises ApiError."""
    name = read_setting(deployment, "keyless_rings")
    return _read_config_map(client, namespace, name) if name else {}


def _read_config_map(client: Client, namespace: str, name: str) -> Object:
    """Return a ConfigMap, or an empty dict if it does not exist. Raises ApiError."""
    return none_on_status(lambda: client.get(path_to("/api/v1/namespaces", namespace, "configmaps", name)), 404) or {}
