"""Parse webhook configurations into their entries, which are the items of their `webhooks` lists."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from webhook.common.names.keys import PREFIX
from webhook.common.objects.raw import annotations_of, mapping, sequence, string
from webhook.common.objects.selectors import Selector, parse_selector
from webhook.inject.annotations.shape import ListOf, MapOf, ObjectOf

LABEL = "app.kubernetes.io/name=habitat-webhook"
"""The label selector that matches every webhook configuration of the chart."""

KINDS = {
    "MutatingWebhookConfiguration": "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations",
    "ValidatingWebhookConfiguration": "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations",
}
"""The API path of each kind of webhook configuration. The API server calls mutating webhooks first."""

_WATCH_NAMESPACES = f"{PREFIX}watch-namespaces"
_STRINGS = ListOf(str)
_EXPRESSION = ObjectOf({"key": str, "operator": str, "values": _STRINGS})
_SELECTOR = ObjectOf({"matchLabels": MapOf(str), "matchExpressions": ListOf(_EXPRESSION)})
_SERVICE = ObjectOf({"namespace": str, "name": str}, frozenset({"namespace", "name"}))
_RULE = ObjectOf(
    {"apiGroups": _STRINGS, "apiVersions": _STRINGS, "operations": _STRINGS, "resources": _STRINGS, "scope": str}
)
_CONDITION = ObjectOf({"name": str, "expression": str}, frozenset({"name", "expression"}))
_WEBHOOK = ObjectOf(
    {
        "name": str,
        "clientConfig": ObjectOf({"service": _SERVICE, "url": str, "caBundle": str}),
        "namespaceSelector": _SELECTOR,
        "objectSelector": _SELECTOR,
        "rules": ListOf(_RULE),
        "matchConditions": ListOf(_CONDITION),
        "matchPolicy": str,
        "failurePolicy": str,
    },
    frozenset({"name"}),
)
CONFIGURATION = ObjectOf({"webhooks": ListOf(_WEBHOOK)})
"""The types of the fields that this module reads, for validating configurations that come from a file."""


@dataclass(frozen=True, slots=True)
class WebhookEntry:
    """One webhook of a mutating or validating configuration."""

    kind: str
    configuration: str
    name: str
    namespace_selector: Selector
    object_selector: Selector
    rules: list[Mapping[str, Any]]
    conditions: tuple[tuple[str, str], ...]
    """The name and the CEL expression of each matchCondition."""

    matches_equivalent: bool
    """Whether the rules match all API versions of a resource (matchPolicy: Equivalent)."""

    fails_closed: bool
    """Whether a failed call rejects the request (failurePolicy: Fail)."""

    service: str
    """The webhook's Service as "namespace/name", or its URL."""

    has_ca_bundle: bool
    watch_namespaces: tuple[str, ...] = ()

    @property
    def mutating(self) -> bool:
        """Whether the entry belongs to a MutatingWebhookConfiguration."""
        return self.kind.startswith("Mutating")

    @property
    def reviews_new_pods(self) -> bool:
        """Whether the entry has a say about a new pod or workload, unlike those for deletions and PodTemplates."""
        scopes = [(rule.get("operations"), rule.get("resources")) for rule in self.rules]
        return self.mutating or not any(verbs == ["DELETE"] or kinds == ["podtemplates"] for verbs, kinds in scopes)


def webhook_entries(configurations: Iterable[Mapping[str, Any]]) -> list[WebhookEntry]:
    """Return the entries of all webhook configurations among these objects, in the order that the API server uses.

    The configurations must have the shape CONFIGURATION. Raises SelectorError for a selector that the API server would
    reject.
    """
    ordered = [raw for raw in configurations if raw.get("kind") in KINDS]
    ordered.sort(key=lambda raw: (raw["kind"], str(mapping(raw, "metadata").get("name"))))
    return [_parse_entry(raw, webhook) for raw in ordered for webhook in sequence(raw, "webhooks")]


def watched_namespaces(entries: Iterable[WebhookEntry]) -> frozenset[str]:
    """Return the Helm value watchNamespaces, which is empty without a limit."""
    return frozenset(name for entry in entries for name in entry.watch_namespaces)


def _parse_entry(configuration: Mapping[str, Any], raw: Mapping[str, Any]) -> WebhookEntry:
    client_config = mapping(raw, "clientConfig")
    service = mapping(client_config, "service")
    return WebhookEntry(
        kind=configuration["kind"],
        configuration=str(mapping(configuration, "metadata").get("name")),
        name=str(raw.get("name")),
        namespace_selector=parse_selector(raw.get("namespaceSelector")),
        object_selector=parse_selector(raw.get("objectSelector")),
        rules=sequence(raw, "rules"),
        conditions=tuple(
            (condition["name"], condition["expression"]) for condition in sequence(raw, "matchConditions")
        ),
        matches_equivalent=raw.get("matchPolicy", "Equivalent") == "Equivalent",
        fails_closed=raw.get("failurePolicy", "Fail") == "Fail",
        service=f"{service['namespace']}/{service['name']}" if service else str(client_config.get("url") or ""),
        has_ca_bundle=bool(client_config.get("caBundle")),
        watch_namespaces=tuple(string(annotations_of(configuration), _WATCH_NAMESPACES).replace(",", " ").split()),
    )
