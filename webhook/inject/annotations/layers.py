"""Apply values from several sources, strongest first, and report those that are overridden or unknown."""

import re
from collections.abc import Iterable, Mapping
from typing import Any

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import DEFAULT_PREFIX, PREFIX, set_by_user
from webhook.common.text import closest_match, quote_value
from webhook.inject.annotations.context import POD
from webhook.inject.annotations.kinds import OBJECT
from webhook.inject.annotations.options import BY_NAME, REGISTRY, WORKLOAD_OPTIONS
from webhook.inject.annotations.problems import ProblemCollector
from webhook.inject.annotations.suggestions import suggest_value

_ALTERNATIVES = {
    "config-secret": "config-map",
    "config-map": "config-secret",
    "data-claim": "data-volume",
    "data-volume": "data-claim",
    "discovery": "peer",
    "peer": "discovery",
    "gateway-auth": "gateway-auth-secret",
    "gateway-auth-secret": "gateway-auth",
}
"""Pairs of options that replace each other. The layer with the higher precedence decides which one is used."""

_NAMESPACE_OPTIONS = tuple(option.name for option in REGISTRY if "namespace" in option.scope)
_MAX_UNKNOWN_WARNINGS = 5
_PRINTABLE_NAME = re.compile(r"[A-Za-z0-9._-]{1,50}", re.ASCII)
_MAX_NAME_LENGTH = 50


def apply_layer(
    source: str,
    entries: Iterable[tuple[str, Any]],
    values: dict[str, Any],
    sources: dict[str, str],
    collector: ProblemCollector,
) -> None:
    """Add the values of one layer to `values` and `sources`, which are keyed by field name.

    Call this for the layers in order of precedence. `entries` are pairs of an option name and its text.

    An overridden annotation of the pod causes a warning. An overridden default does not, because that is its purpose.
    """
    stronger, unknown = dict(sources), []
    for name, text in entries:
        option = BY_NAME.get(name)
        if option is None:
            unknown.append(name)
            continue
        overriding_source = stronger.get(option.field)
        if overriding_source is None and name in _ALTERNATIVES:
            overriding_source = _source_of_alternative(name, values, stronger)
        value, error_message = None, ""
        try:
            value = option.kind.parse(text if isinstance(text, str) else "")
        except ValueError as error:
            error_message = str(error)
        if overriding_source is not None:
            if source == POD and value != values.get(option.field):
                collector.warn(PodWarning.OVERRIDDEN_BY_POLICY, key=option.key, source=overriding_source)
        elif error_message and source == POD:
            suggestion = suggest_value(option.kind, text, error_message) if isinstance(text, str) else ""
            collector.add_problem(option.key, error_message, option.kind.allowed, suggestion=suggestion)
        elif error_message:  # a namespace's default; policies are checked when they are loaded
            collector.warn(
                PodWarning.INVALID_DEFAULT, key=DEFAULT_PREFIX + name, source=source, allowed=option.kind.allowed
            )
        else:
            values[option.field], sources[option.field] = value, source
            if text == "none" and option.kind is OBJECT:
                collector.warn(PodWarning.NONE_AS_NAME, key=option.key)
    if unknown:
        _warn_about_unknown(source, unknown, collector)


def warn_about_unknown_annotations(annotations: Mapping[str, Any], collector: ProblemCollector) -> None:
    """Warn about habitat.sh/ annotations that do not exist, and suggest similar names."""
    _warn_about_unknown(POD, [name for name in set_by_user(annotations) if name not in BY_NAME], collector)


def _source_of_alternative(name: str, values: Mapping[str, Any], stronger: Mapping[str, str]) -> str | None:
    """Return the source of a stronger layer that sets the alternative to an option, if there is one."""
    if name == "peer" and values.get("discovery") == "external":
        return None
    if name == "gateway-auth-secret" and values.get("gateway_auth") == "none":
        return None
    return stronger.get(BY_NAME[_ALTERNATIVES[name]].field)


def _warn_about_unknown(source: str, unknown: list[str], collector: ProblemCollector) -> None:
    prefix, known, where = PREFIX, tuple(BY_NAME), ""
    if source != POD:
        prefix, known, where = DEFAULT_PREFIX, _NAMESPACE_OPTIONS, f" of {source}"
    for name in unknown[:_MAX_UNKNOWN_WARNINGS]:
        if source == POD and PREFIX + name in WORKLOAD_OPTIONS:
            collector.warn(PodWarning.WORKLOAD_ANNOTATION_ON_POD, key=PREFIX + name)
            continue
        suggestion = closest_match(name, known)
        hint = f"; did you mean {prefix if source == POD else ''}{suggestion}?" if suggestion else ""
        key = (
            f"{prefix}{name}" if _PRINTABLE_NAME.fullmatch(name) else f"{prefix}{quote_value(name[:_MAX_NAME_LENGTH])}"
        )
        collector.warn(PodWarning.UNKNOWN_ANNOTATION, key=key + where, hint=hint)
    if len(unknown) > _MAX_UNKNOWN_WARNINGS:
        collector.warn(
            PodWarning.MORE_UNKNOWN_ANNOTATIONS, count=len(unknown) - _MAX_UNKNOWN_WARNINGS, prefix=prefix, where=where
        )
