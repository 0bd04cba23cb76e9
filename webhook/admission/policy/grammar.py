"""Declare every key of a policy. The reader, the JSON Schema and the reference are derived from this."""

from collections.abc import Mapping
from typing import Any

from webhook.admission.policy.document import API_VERSION, KIND, PolicyDocument, Rule, RuleMatch
from webhook.admission.policy.shapes import (
    FileProblemCollector,
    Key,
    ListOf,
    Map,
    Object,
    ObjectNodes,
    OneOf,
    Shape,
    Text,
    pattern_text,
)
from webhook.admission.policy.values import OPTION_NAME, OptionSet, OptionValue, option_map
from webhook.common.names.rings import shared_rings
from webhook.common.objects.selectors import OPERATORS, Requirement, Selector
from webhook.common.text import quote_value
from webhook.inject.annotations import kinds
from webhook.inject.annotations.demands import Action
from webhook.inject.annotations.globs import Globs

MAX_RULES = 10_000
"""The maximum number of rules. A pod that is not in the cache is matched against each, which then takes milliseconds.
"""

_MAX_MESSAGE_LENGTH = 200

_NAMESPACES = pattern_text(
    "a namespace pattern",
    r"!?[a-z0-9*](?:[a-z0-9*-]*[a-z0-9*])?",
    "allowed: the name of a namespace; * stands for any characters, and ! at the beginning excludes (use quotes)",
    max_length=64,
)
_IMAGES = pattern_text(
    "an image pattern",
    r"!?[^\s!]+",
    "allowed: an image as in the container; * stands for any characters, and ! at the beginning excludes",
    max_length=512,
)
_SENTENCE = pattern_text(
    "a sentence",
    r"[^\x00-\x1f\x7f]+",
    f"allowed: one line of at most {_MAX_MESSAGE_LENGTH} characters; to wrap it in the file, write >- before it",
    max_length=_MAX_MESSAGE_LENGTH,
)
_LABEL_NAME = r"[A-Za-z0-9](?:[A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?"
_LABEL_KEY = pattern_text(
    "a label key",
    rf"(?:[a-z0-9](?:[a-z0-9.-]{{0,251}}[a-z0-9])?/)?{_LABEL_NAME}",
    "allowed: as in Kubernetes, prefix/name or name, the name at most 63 characters",
)
_LABEL_VALUE = Text(
    "a label value",
    "allowed: as in Kubernetes, at most 63 letters, digits, - _ and .",
    pattern_text("a label value", rf"(?:{_LABEL_NAME})?", "").check,
    {"type": "string", "pattern": f"^(?:{_LABEL_NAME})?$"},
)


def _build_requirement(values: Mapping[str, Any], nodes: ObjectNodes, collector: FileProblemCollector) -> Requirement:
    operator, listed = values.get("operator"), values.get("values")
    if operator in ("In", "NotIn") and listed is None and "values" not in nodes.values:
        collector.add_problem(nodes.node, f"{operator} needs values", "write values: [a, b]")
    if operator in ("Exists", "DoesNotExist") and "values" in nodes.values:
        collector.add_problem(nodes.node_of("values"), f"{operator} takes no values", "remove them")
    return Requirement(values.get("key") or "", operator or "Exists", tuple(listed or ()))


_EXPRESSION = Object(
    "requirement",
    {
        "key": Key(_LABEL_KEY, "The label.", required=True, example="tier"),
        "operator": Key(OneOf(OPERATORS), "How the label is compared.", required=True, example="In"),
        "values": Key(ListOf(_LABEL_VALUE), "For In and NotIn."),
    },
    _build_requirement,
)


def label_value_shape(name: str) -> Shape:
    """Return the shape of a label's value. Raises ValueError(what is wrong, advice) if the label's key is invalid."""
    try:
        _LABEL_KEY.check(name)
    except ValueError as error:
        raise ValueError(str(error), _LABEL_KEY.allowed) from None
    return _LABEL_VALUE


def _build_selector(values: Mapping[str, Any], nodes: ObjectNodes, collector: FileProblemCollector) -> Selector:
    if not nodes.values:
        collector.add_problem(
            nodes.node, "the selector is empty", "write matchLabels or matchExpressions, or remove the selector"
        )
    from_labels = tuple(
        Requirement(key, "In", (value or "",)) for key, value in (values.get("matchLabels") or {}).items()
    )
    return Selector(
        from_labels
        + tuple(requirement for requirement in values.get("matchExpressions") or () if requirement is not None)
    )


_SELECTOR = Object(
    "label selector",
    {
        "matchLabels": Key(
            Map(
                "a map of labels",
                label_value_shape,
                {"type": "object", "minProperties": 1, "additionalProperties": {"type": "string"}},
            ),
            "Labels and their required values.",
            example="{tier: production}",
        ),
        "matchExpressions": Key(
            ListOf(_EXPRESSION),
            "Requirements: In, NotIn, Exists, DoesNotExist. NotIn also matches if the label is missing.",
            example="[{key: tier, operator: NotIn, values: [sandbox]}]",
        ),
    },
    _build_selector,
)


def _build_match(values: Mapping[str, Any], _nodes: ObjectNodes, _collector: FileProblemCollector) -> RuleMatch:
    def globs(key: str) -> Globs | None:
        listed = values.get(key)
        return None if listed is None else Globs.parse(entry for entry in listed if entry)

    return RuleMatch(globs("namespaces"), values.get("namespaceSelector"), values.get("podSelector"), globs("images"))


MATCH = Object(
    "match",
    {
        "namespaces": Key(
            ListOf(_NAMESPACES),
            "Names of namespaces. * stands for any characters, and ! excludes.",
            '["prod-*", "!prod-lab"]',
        ),
        "namespaceSelector": Key(_SELECTOR, "Labels of the namespace.", "{matchLabels: {tier: production}}"),
        "podSelector": Key(_SELECTOR, "Labels of the pod, as it is created.", "{matchLabels: {app: redis}}"),
        "images": Key(
            ListOf(_IMAGES),
            "Images. One container or native sidecar must match. Other init containers do not count.",
            '["registry.example.com/*"]',
        ),
    },
    _build_match,
)

_INJECT = {True: True, "never": False}


def _build_rule(values: Mapping[str, Any], nodes: ObjectNodes, _collector: FileProblemCollector) -> Rule:
    def valid(key: str) -> dict[str, Any]:
        return {name: value for name, value in (values.get(key) or {}).items() if value is not None}

    node = nodes.node_of("name")
    return Rule(
        name=values.get("name") or "",
        match=values.get("match") or RuleMatch(),
        action=Action(values.get("action") or "enforce"),
        inject=_INJECT.get(values.get("inject") or ""),
        defaults=valid("defaults"),
        force=valid("force"),
        require=tuple(filter(None, values.get("require") or ())),
        allow=valid("allow"),
        deny=valid("deny"),
        refuse=values.get("refuse") or "",
        message=values.get("message") or "",
        line=node.line + 1,
        column=node.column + 1,
    )


RULE = Object(
    "rule",
    {
        "name": Key(
            pattern_text(
                "a rule name",
                r"[A-Za-z0-9](?:[A-Za-z0-9._-]*[A-Za-z0-9])?",
                "allowed: letters, digits, - _ and ., at most 63",
                max_length=63,
            ),
            "The unique name of the rule, shown in messages, metrics and the audit log.",
            "production",
            required=True,
        ),
        "description": Key(_SENTENCE, "A comment for readers.", "Settings for production."),
        "match": Key(
            MATCH,
            "The pods that the rule applies to. All criteria must match. Without this key, it applies to every pod.",
        ),
        "action": Key(
            OneOf(tuple(action.value for action in Action)),
            "enforce is the default. With warn, the rule changes and refuses nothing, but warns about what it would "
            "do. With audit, only the audit log and metrics show it.",
            "warn",
        ),
        "inject": Key(
            OneOf((True, "never")),
            "true: also inject pods without habitat.sh/service or habitat.sh/package. never: inject no pod.",
            "true",
        ),
        "defaults": Key(
            option_map(OptionValue),
            "Values for options that neither the pod nor its namespace sets.",
            "{channel: stable}",
        ),
        "force": Key(
            option_map(OptionValue),
            "Values that replace those of the pod. A container whose flags or variables set another value is refused.",
            "{ring-key: managed}",
        ),
        "require": Key(ListOf(OPTION_NAME), "Options that must be set.", "[license, group]"),
        "allow": Key(
            option_map(OptionSet),
            "The allowed values of options: a list, where * stands for any characters, or {min, max} for numbers.",
            "{channel: [stable, 'team-*'], shutdown-timeout: {max: 120}}",
        ),
        "deny": Key(
            option_map(OptionSet),
            "Forbidden values of options, written as in allow.",
            "{update-strategy: [at-once, rolling]}",
        ),
        "refuse": Key(
            _SENTENCE,
            "Refuse every matching pod that would be injected, with this sentence.",
            "Images come from registry.example.com.",
        ),
        "message": Key(
            _SENTENCE, "Added to the messages of the rule: what to do, or where to ask.", "Ask the platform team."
        ),
    },
    _build_rule,
)


def _check_shared_ring(value: str) -> None:
    if ":" in value:
        raise ValueError(f"{quote_value(value)} names a namespace, which only the Helm value rings.shared can do")
    shared_rings(value)
    if not value or "," in value or " " in value:
        raise ValueError(f"{quote_value(value)} is not a single ring")


def _build_document(values: Mapping[str, Any], nodes: ObjectNodes, collector: FileProblemCollector) -> PolicyDocument:
    rules = values.get("rules") or ()
    rules_by_name: dict[str, Rule] = {}
    for rule, node in zip(rules, nodes.node_of("rules").items, strict=False):
        if rule is None:
            continue
        if rule.name and rule.name in rules_by_name:
            earlier = rules_by_name[rule.name]
            collector.add_problem(
                node,
                f"the rule {quote_value(rule.name)} already exists on line {earlier.line}",
                "rename one of the two",
            )
        rules_by_name.setdefault(rule.name, rule)
    return PolicyDocument(
        rules,
        frozenset(filter(None, values.get("sidecars") or ())),
        frozenset(filter(None, values.get("sharedRings") or ())),
        values.get("emptyDirSizeLimit") or "",
        values.get("initContainerSecurityContext") == "inherit",
    )


DOCUMENT = Object(
    "policy",
    {
        "apiVersion": Key(OneOf((API_VERSION,)), "The version of this format.", API_VERSION, required=True),
        "kind": Key(OneOf((KIND,)), "The kind of this file.", KIND, required=True),
        "sidecars": Key(
            ListOf(Text("a container name", kinds.CONTAINER.allowed, kinds.CONTAINER.parse, kinds.CONTAINER.schema)),
            "Names of sidecars that never run the Supervisor, besides the well-known ones.",
            "[log-shipper]",
        ),
        "sharedRings": Key(
            ListOf(
                Text(
                    "a ring name",
                    "allowed: name.namespace",
                    _check_shared_ring,
                    {"type": "string", "pattern": r"^[^.\s,]+\.[^.\s,]+$"},
                )
            ),
            "Rings that pods in other namespaces may join. Also add them to the chart's rings.shared, because the "
            "controller does not read this list. If the chart limits a ring to some namespaces, that limit applies.",
            "[shared.infra]",
        ),
        "emptyDirSizeLimit": Key(
            pattern_text("a size", r"[1-9][0-9]{0,5}[MGT]i?", "allowed: a whole number with Mi, Gi, Ti, M, G or T"),
            "The sizeLimit of every injected emptyDir. The kubelet evicts a pod that exceeds it.",
            "1Gi",
        ),
        "initContainerSecurityContext": Key(
            OneOf(("restricted", "inherit")),
            "The securityContext of the injected init container. restricted, the default, meets that Pod Security "
            "Standard. inherit copies it from the Supervisor's container, which OpenShift's anyuid needs.",
            "inherit",
        ),
        "rules": Key(
            ListOf(RULE, MAX_RULES, may_be_empty=True),
            "The rules. If several set the same value, the first one wins.",
            required=True,
        ),
    },
    _build_document,
)
