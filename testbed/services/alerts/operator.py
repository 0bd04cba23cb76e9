"""Write the configuration that the Prometheus Operator generates for the fields that the chart and the manual use.

See prometheus-operator/prometheus-operator 0.93: `generatePodMonitorConfig` in pkg/prometheus/promcfg.go, and
`AddAlertmanagerConfigs` and `namespaceEnforcer` in pkg/alertmanager/amcfg.go.
"""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from testbed.installation.manifests import Document
from testbed.services.alerts.discovery import POD, label_of

UNROUTED = "unrouted"
"""The receiver of the root route, which gets the alerts that no AlertmanagerConfig matches."""


def scrape_config(monitor: Document, targets: Path) -> Document:
    """Return the job for a PodMonitor with one endpoint. `targets` is the file of `discovered_pods`."""
    namespace, name = monitor["metadata"]["namespace"], monitor["metadata"]["name"]
    (endpoint,) = monitor["spec"]["podMetricsEndpoints"]
    required = {label_of(key): value for key, value in monitor["spec"]["selector"]["matchLabels"].items()}
    required[f"{POD}container_port_name"] = endpoint["port"]
    copied = {"namespace": "__meta_kubernetes_namespace", "container": f"{POD}container_name", "pod": f"{POD}name"}
    return {
        "job_name": f"podMonitor/{namespace}/{name}/0",
        "honor_labels": endpoint["honorLabels"],
        "scrape_interval": endpoint["interval"],
        "metrics_path": endpoint["path"],
        "file_sd_configs": [{"files": [str(targets)]}],
        "relabel_configs": [
            {"action": "drop", "source_labels": [f"{POD}phase"], "regex": "(Failed|Succeeded)"},
            *({"action": "keep", "source_labels": [key], "regex": value} for key, value in required.items()),
            *({"source_labels": [source], "target_label": label} for label, source in copied.items()),
            {"target_label": "job", "replacement": f"{namespace}/{name}"},
            {"target_label": "endpoint", "replacement": endpoint["port"]},
        ],
        "metric_relabel_configs": list(map(_snake_case, endpoint["metricRelabelings"])),
    }


def alertmanager_config(configs: Mapping[str, Document], url: str) -> Document:
    """Return the configuration for an AlertmanagerConfig in each namespace. Receivers post to `url`/NAMESPACE/NAME."""
    routes, receivers = [], [{"name": UNROUTED, "webhook_configs": [{"url": f"{url}/{UNROUTED}"}]}]
    for namespace, config in configs.items():
        route = _route(config["spec"]["route"], namespace)
        routes.append(route | {"matchers": [*route["matchers"], f'namespace="{namespace}"'], "continue": True})
        for receiver in config["spec"]["receivers"]:
            name = f"{namespace}/{receiver['name']}"
            webhooks = [_snake_case(webhook) | {"url": f"{url}/{name}"} for webhook in receiver["webhookConfigs"]]
            receivers.append({"name": name, "webhook_configs": webhooks})
    return {"route": {"receiver": UNROUTED, "routes": routes}, "receivers": receivers}


def _route(route: Document, namespace: str) -> Document:
    return _snake_case(route) | {
        "receiver": f"{namespace}/{route['receiver']}",
        "matchers": [f'{matcher["name"]}{matcher["matchType"]}"{matcher["value"]}"' for matcher in route["matchers"]],
        "routes": [_route(child, namespace) for child in route.get("routes", ())],
    }


def _snake_case(fields: Mapping[str, Any]) -> Document:
    return {re.sub("([A-Z])", r"_\1", key).lower(): value for key, value in fields.items()}
