"""Generate the Grafana dashboard in deploy/chart/dashboards from the table of its panels.

`make docs` writes the file, and `make lint` fails when it is stale.
"""

import json
import re
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any

from tools.docs.metrics_page import roles

DATASOURCE = {"type": "prometheus", "uid": "${datasource}"}
COLUMNS = 24
HEIGHT = 7

_METRICS = {name: metric for metrics in roles().values() for name, metric in metrics.items()}
_SELECTOR = re.compile(r"\b((?:habitat_webhook|apiserver|process)_\w+)(\{?)")
_VARIABLES = [
    {"name": "datasource", "type": "datasource", "query": "prometheus", "label": "Prometheus"},
    {
        "name": "cluster",
        "type": "query",
        "label": "Cluster",
        "datasource": DATASOURCE,
        "query": "label_values(habitat_webhook_build_info, cluster)",
        "refresh": 2,
        "sort": 1,
    },
]


@dataclass(frozen=True, slots=True)
class Panel:
    """A panel of the dashboard."""

    title: str
    description: str
    queries: dict[str, str]
    """The PromQL expression of each legend."""
    unit: str = "short"
    """The name of a unit in Grafana."""
    is_stat: bool = False
    """Whether to show the last value in large type instead of a graph."""
    red_from: float | None = None
    """The value from which the panel is red."""
    is_table: bool = False
    """Whether to show a row for each set of labels. Each legend is then the heading of a column, or "" to hide it."""


def total(series: str, by: str = "") -> str:
    """Add up the pods. A pair of Prometheus servers has each series twice, so take each of them only once."""
    once = ", ".join(["instance", *_labels_of(re.findall(r"(?:habitat|apiserver)_\w+", series)[0])])
    return f"sum{f' by ({by}) ' if by else ''}(max by ({once}) ({series}))"


def _labels_of(name: str) -> Iterable[str]:
    if name.startswith("apiserver_"):
        return "name", "operation", "rejection_code"
    labels = _METRICS[name].labels
    return [*labels, "exported_namespace"] if "namespace" in labels else labels


def rate(metric: str, by: str = "") -> str:
    return total(f"rate({metric}[$__rate_interval])", by)


def per_hour(metric: str, by: str = "") -> str:
    return total(f"increase({PREFIX}{metric}[1h])", by)


def quantile(share: float, metric: str) -> str:
    return f"histogram_quantile({share}, sum by (le) (rate({metric}_bucket[$__rate_interval])))"


def of_our_pods(series: str) -> str:
    return f"max by (instance) ({series} and on (instance) {PREFIX}build_info)"


def by_namespace(series: str, by: str) -> str:
    """Aggregate by the namespace of the pods, which is exported_namespace unless the scrape honors labels."""
    restored = f'label_replace({series}, "namespace", "$1", "exported_namespace", "(.+)")'
    return f"max by ({', '.join(filter(None, ('namespace', by)))}) ({restored})"


PREFIX = "habitat_webhook_"
_API_CALLS = 'apiserver_admission_webhook_{}{{name=~".+[.]habitat[.]sh"{}}}'

ROWS: dict[str, tuple[Panel, ...]] = {
    "Admission": (
        Panel(
            "Calls that failed, objects rejected",
            "The webhook did not respond, so the API server rejected the object.",
            {"{{name}}": rate(_API_CALLS.format("rejection_count", ', error_type="calling_webhook_error"'), "name")},
        ),
        Panel(
            "Calls that failed, objects created",
            "The webhook did not respond, and failurePolicy is Ignore: pods were not injected.",
            {"{{name}}": rate(_API_CALLS.format("fail_open_count", ""), "name")},
        ),
        Panel("Reviews per second", "By result.", {"{{reason}}": rate(PREFIX + "reviews_total", "reason")}),
        Panel(
            "Review duration",
            "From the complete request to the response.",
            {
                "median": quantile(0.5, PREFIX + "review_duration_seconds"),
                "99 %": quantile(0.99, PREFIX + "review_duration_seconds"),
            },
            unit="s",
        ),
        Panel(
            "Errors per second",
            "By kind. `internal` is a bug in the webhook.",
            {"{{kind}}": rate(PREFIX + "errors_total", "kind")},
        ),
        Panel(
            "Workload reviews per second",
            "By result, and warnings by code.",
            {
                "{{result}}": rate(PREFIX + "workload_reviews_total", "result"),
                "{{code}}": rate(PREFIX + "workload_warnings_total", "code"),
            },
        ),
        Panel(
            "Namespaces",
            "Cached namespaces, and webhook pods that have not read all of them yet.",
            {
                "known": f"max({PREFIX}namespaces)",
                "pods still reading": total(PREFIX + "namespaces_synced == bool 0"),
            },
        ),
        Panel(
            "Age of cached namespaces",
            "The API server sends an update at least once a minute.",
            {"oldest": f"max({PREFIX}namespaces_age_seconds)"},
            unit="s",
        ),
        Panel(
            "Namespace reads per hour",
            "Namespaces that were not cached yet, by result. A few a day are normal.",
            {"{{result}}": per_hour("namespace_reads_total", "result")},
        ),
        Panel(
            "Annotated pods that were not injected",
            "Counted by the controller every five minutes.",
            {"": f"max({PREFIX}pods_not_injected)"},
            is_stat=True,
            red_from=1,
        ),
        Panel(
            "Load",
            "Open connections, and requests in progress.",
            {"connections": total(PREFIX + "connections"), "requests": total(PREFIX + "in_flight_requests")},
        ),
        Panel(
            "Rollout reviews per second",
            "Deletions of a leader group's pods by their StatefulSet, by result.",
            {"{{result}}": rate(PREFIX + "rollout_reviews_total", "result")},
        ),
    ),
    "Policy": (
        Panel(
            "Invalid policy",
            "Webhook pods that refused the policy file and use the last good one.",
            {"": total(PREFIX + "policy_last_error")},
            is_stat=True,
            red_from=1,
        ),
        Panel(
            "Policy in force",
            "How often the policy changed since the pod started, and how many rules it has.",
            {"generation": f"max({PREFIX}policy_generation)", "rules": f"max({PREFIX}policy_rules)"},
        ),
        Panel(
            "Violated rules per second",
            "By action. With action enforce, pods under warn and audit would be refused, too.",
            {"{{action}}": rate(PREFIX + "policy_unmet_total", "action")},
        ),
        Panel(
            "Policy loads per hour",
            "Of all webhook pods, by result.",
            {"{{result}}": per_hour("policy_loads_total", "result")},
        ),
    ),
    "Certificates": (
        Panel(
            "Served certificate",
            "Time until the served certificate and the one in the Secret expire.",
            {
                "served": f"min({PREFIX}certificate_expires_in_seconds)",
                "Secret": f"max({PREFIX}leaf_expires_in_seconds)",
            },
            unit="s",
            is_stat=True,
        ),
        Panel(
            "CA",
            "Time until the current CA expires.",
            {"": f"max({PREFIX}ca_expires_in_seconds)"},
            unit="s",
            is_stat=True,
        ),
        Panel(
            "Wrong caBundles",
            "Should be 0, except briefly.",
            {"": f"max({PREFIX}ca_bundles_wrong)"},
            is_stat=True,
            red_from=1,
        ),
        Panel(
            "State of the CA",
            "Reported by the active controller.",
            {"{{state}}": f"max by (state) ({PREFIX}ca_state) > 0"},
        ),
        Panel(
            "Certificate operations per hour",
            "Operations on the CA, the certificate and caBundles.",
            {
                "{{step}}": per_hour("certificate_steps_total", "step"),
                "caBundle repaired: {{result}}": per_hour("ca_bundle_repairs_total", "result"),
                "failed": per_hour("certificate_failures_total"),
            },
        ),
        Panel(
            "Certificate loads per hour",
            "Of all webhook pods. `refused` should stay 0.",
            {"{{result}}": per_hour("certificate_loads_total", "result")},
        ),
    ),
    "Rings": (
        Panel("Active controllers", "Always 1.", {"": total(PREFIX + "leader")}, is_stat=True, red_from=2),
        Panel(
            "Pods without peers",
            "Should be 0, except briefly.",
            {"": f"max({PREFIX}unseeded_pods)"},
            is_stat=True,
            red_from=1,
        ),
        Panel(
            "Missing ring keys, taken Service names",
            "Both should be 0.",
            {"keys": f"max({PREFIX}ring_keys_missing)", "names": f"max({PREFIX}foreign_services)"},
            is_stat=True,
            red_from=1,
        ),
        Panel(
            "Rings and members",
            "Counted by the active controller.",
            {
                "rings": f"max({PREFIX}rings)",
                "members": f"max({PREFIX}ring_members)",
                "largest ring": f"max({PREFIX}ring_size_max)",
                "most former members": f"max({PREFIX}ring_former_members_max)",
            },
        ),
        Panel(
            "Rings that are split, merged or unreachable",
            "All should be 0. A ring whose gateway needs a token, or whose key is withheld, is unreachable by choice.",
            {
                "split": f"max({PREFIX}split_rings)",
                "merged": f"max({PREFIX}merged_rings)",
                "unreachable: {{reason}}": f"max by (reason) ({PREFIX}silent_rings)",
            },
        ),
        Panel(
            "Groups without a leader",
            "Groups in which no pod has the label habitat.sh/leader. Normal for seconds when the leader changes.",
            {"": f"max({PREFIX}leaderless_groups)"},
            is_stat=True,
            red_from=1,
        ),
        Panel(
            "Pods in a crash loop",
            "Pods whose service keeps restarting inside its container. Kubernetes counts no restarts for them.",
            {"": f"max({PREFIX}crash_looping_pods)"},
            is_stat=True,
            red_from=1,
        ),
        Panel(
            "Time without a leader",
            "From the removal of the label from one pod until another pod has it.",
            {
                "median": quantile(0.5, PREFIX + "leaderless_seconds"),
                "99 %": quantile(0.99, PREFIX + "leaderless_seconds"),
            },
            unit="s",
        ),
        Panel(
            "Time to heal a split ring",
            "Starts when the controller finds the split, and includes the time that the network is down.",
            {
                "median": quantile(0.5, PREFIX + "ring_heal_seconds"),
                "99 %": quantile(0.99, PREFIX + "ring_heal_seconds"),
            },
            unit="s",
        ),
        Panel(
            "Controller gossip per second",
            "Requests and messages to Supervisors, and splits found.",
            {
                "requests: {{result}}": rate(PREFIX + "gossip_questions_total", "result"),
                "messages: {{kind}}": rate(PREFIX + "gossip_messages_total", "kind"),
                "splits": rate(PREFIX + "ring_splits_total"),
            },
        ),
        Panel(
            "Time until a new pod has peers",
            "Starts when the pod has an address.",
            {
                "median": quantile(0.5, PREFIX + "peers_written_seconds"),
                "99 %": quantile(0.99, PREFIX + "peers_written_seconds"),
            },
            unit="s",
        ),
        Panel(
            "Writes per second",
            "By kind and result.",
            {"{{kind}} {{result}}": rate(PREFIX + "writes_total", "kind, result")},
        ),
        Panel(
            "API calls per second",
            "By verb and resource.",
            {"{{verb}} {{resource}}": rate(PREFIX + "api_calls_total", "verb, resource")},
        ),
        Panel(
            "Controller backlog",
            "Queued rings, failures per second, and seconds since the last update from the API server.",
            {
                "waiting": f"max({PREFIX}queue_depth)",
                "failures": rate(PREFIX + "reconcile_failures_total"),
                "seconds without update": f"max({PREFIX}informer_silence_seconds)",
            },
        ),
    ),
    "Leader groups": (
        Panel(
            "Groups",
            "Members with data is empty for a stateless group, and for one with standbys.",
            {
                "": by_namespace(PREFIX + "group_state", "ring, group, state, reason"),
                "has a leader": by_namespace(PREFIX + "group_leader", "ring, group, leader"),
                "members": by_namespace(PREFIX + "group_members", "ring, group"),
                "members with data": by_namespace(PREFIX + "group_members_with_data", "ring, group"),
                "majority on one node": by_namespace(PREFIX + "group_majority_on_one_node", "ring, group"),
            },
            is_table=True,
        ),
        Panel(
            "Changes of the leader per hour",
            "By group and reason.",
            {
                "{{namespace}} {{ring}} {{group}}: {{reason}}": by_namespace(
                    per_hour("group_leader_changes_total", "namespace, exported_namespace, ring, group, reason")
                    + " > 0",
                    "ring, group, reason",
                )
            },
        ),
        Panel(
            "Groups that cannot serve",
            "Groups of any topology. habitat-webhook status shows the cause.",
            {
                "{{namespace}} {{ring}} {{group}}: {{reason}}": by_namespace(
                    PREFIX + "group_not_serving", "ring, group, reason"
                )
            },
        ),
        Panel(
            "Hours since data was lost",
            "Empty unless a group has continued without its latest data.",
            {
                "{{namespace}} {{ring}} {{group}}": by_namespace(
                    f"(time() - {PREFIX}group_data_lost_timestamp_seconds) / 3600", "ring, group"
                )
            },
        ),
        Panel(
            "Workloads in a crash loop",
            "Pods whose service keeps restarting.",
            {
                "{{namespace}} {{kind}}/{{workload}}": by_namespace(
                    PREFIX + "workload_crash_looping_pods", "kind, workload"
                )
            },
        ),
        Panel(
            "Groups and workloads without series",
            "0 unless the limit on the number of series is reached.",
            {"{{namespace}}": by_namespace(PREFIX + "omitted_groups_and_workloads", "") + " or on () vector(0)"},
        ),
    ),
    "Builder channels": (
        Panel(
            "Workloads that follow a channel",
            "By state. Empty unless the chart has follow.enabled.",
            {"{{state}}": f"max by (state) ({PREFIX}following_workloads)"},
        ),
        Panel(
            "Writes to these workloads, requests to Builder",
            "Per second. Writes by result.",
            {
                "{{result}}": rate(PREFIX + "workload_writes_total", "result"),
                "requests": rate(PREFIX + "builder_requests_total"),
            },
        ),
        Panel(
            "Missing images",
            "Images requested in the last hour, by result, and images waiting to be built. "
            "Empty unless the chart has images.build.",
            {
                "{{result}}": per_hour("images_total", "result"),
                "waiting": f"max({PREFIX}images_waiting)",
            },
        ),
    ),
    "Processes": (
        Panel("Versions", "Pods by version.", {"{{version}}": total(PREFIX + "build_info", "version")}),
        Panel(
            "Memory",
            "Resident memory by pod.",
            {"{{instance}}": of_our_pods("process_resident_memory_bytes")},
            unit="bytes",
        ),
        Panel(
            "CPU",
            "CPU cores by pod.",
            {"{{instance}}": of_our_pods("rate(process_cpu_seconds_total[5m])")},
        ),
        Panel(
            "Dropped Events per hour",
            "Occurrences that kubectl describe does not show.",
            {"": per_hour("events_dropped_total")},
        ),
    ),
}


def dashboard() -> dict[str, Any]:
    """Return the dashboard in Grafana's JSON model."""
    panels: list[dict[str, Any]] = []
    y = 0
    for row, content in ROWS.items():
        panels.append({"type": "row", "title": row, "gridPos": {"x": 0, "y": y, "w": COLUMNS, "h": 1}})
        y += 1
        for line in _lines(content):
            width = COLUMNS // len(line)
            panels.extend(_panel(panel, x * width, y, width) for x, panel in enumerate(line))
            y += HEIGHT
    for number, panel in enumerate(panels, start=1):
        panel["id"] = number
    return {
        "uid": "habitat-webhook",
        "title": "habitat-webhook",
        "tags": ["habitat-webhook"],
        "schemaVersion": 39,
        "editable": True,
        "time": {"from": "now-6h", "to": "now"},
        "refresh": "1m",
        "templating": {"list": _VARIABLES},
        "panels": panels,
    }


def queries() -> Iterator[str]:
    """Yield the expression of each query, with Grafana's variables."""
    return (target["expr"] for panel in dashboard()["panels"] for target in panel.get("targets", ()))


def _in_cluster(query: str) -> str:
    """Add the chosen cluster to each selector. Where series have no such label, the variable is empty, and matches."""
    selected = _SELECTOR.sub(lambda match: f'{match[1]}{{cluster="$cluster"{", " if match[2] else "}"}', query)
    if "apiserver_" not in query:
        return selected
    # The API server's series can have the label although ours, from which the variable is read, do not.
    return f'{selected} or ({query} unless on () {PREFIX}build_info{{cluster!=""}})'


def _lines(content: tuple[Panel, ...]) -> list[tuple[Panel, ...]]:
    """Give each table a line. Put three other panels in a line, or four if that fills all lines."""
    tables: list[tuple[Panel, ...]] = [(panel,) for panel in content if panel.is_table]
    others = tuple(panel for panel in content if not panel.is_table)
    per_line = 4 if len(others) % 4 == 0 else 3
    return tables + [others[index : index + per_line] for index in range(0, len(others), per_line)]


def _panel(panel: Panel, x: int, y: int, width: int) -> dict[str, Any]:
    steps: list[dict[str, Any]] = [{"color": "green", "value": None}]
    if panel.red_from is not None:
        steps.append({"color": "red", "value": panel.red_from})
    targets = [
        {"refId": chr(ord("A") + index), "expr": _in_cluster(query), "legendFormat": legend, "datasource": DATASOURCE}
        for index, (legend, query) in enumerate(panel.queries.items())
    ]
    defaults = {"unit": panel.unit, "min": 0, "thresholds": {"mode": "absolute", "steps": steps}}
    model = {
        "type": "stat" if panel.is_stat else "timeseries",
        "title": panel.title,
        "description": panel.description,
        "datasource": DATASOURCE,
        "gridPos": {"x": x, "y": y, "w": width, "h": HEIGHT},
        "fieldConfig": {"defaults": defaults, "overrides": []},
        "targets": targets,
    }
    return model | _table(targets) if panel.is_table else model


def _table(targets: list[dict[str, Any]]) -> dict[str, Any]:
    """Return the fields of a table. Grafana merges the rows whose common labels are equal."""
    headings = {f"Value #{target['refId']}": target["legendFormat"] for target in targets}
    columns = ("namespace", "ring", "group", "state", "reason", "leader", *headings)
    options = {
        "excludeByName": {"Time": True} | {name: True for name, heading in headings.items() if not heading},
        "indexByName": {name: index for index, name in enumerate(columns)},
        "renameByName": {name: heading for name, heading in headings.items() if heading},
    }
    return {
        "type": "table",
        "targets": [target | {"format": "table", "instant": True, "legendFormat": ""} for target in targets],
        "transformations": [{"id": "merge", "options": {}}, {"id": "organize", "options": options}],
    }


if __name__ == "__main__":
    sys.stdout.write(json.dumps(dashboard(), indent=1) + "\n")
