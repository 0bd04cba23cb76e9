"""Evaluate a match condition of a webhook entry without an API server.

The conditions of our own chart are recognized by their text, and are evaluated by equivalent Python functions. Any
other condition needs the optional CEL library. That library implements standard CEL, but not the extensions of
Kubernetes, such as `authorizer`, optional fields (`.?`) and `quantity()`. A condition that cannot be evaluated here is
reported as unknown, and is never guessed.
"""

import importlib
from collections.abc import Mapping
from typing import Any

from webhook.diagnosis.explain.chart_conditions import CHART_CONDITIONS, Variables

INSTALL_CEL = "pipx inject habitat-webhook common-expression-language"


def as_cel_object(raw: Mapping[str, Any]) -> dict[str, Any]:
    """Return an object as conditions see it: without nulls, and without empty labels and annotations."""
    cleaned: dict[str, Any] = _without_nulls(raw)
    metadata = cleaned.get("metadata")
    if isinstance(metadata, dict):
        cleaned["metadata"] = {k: v for k, v in metadata.items() if v != {} or k not in ("labels", "annotations")}
    return cleaned


def _without_nulls(value: Any) -> Any:
    if isinstance(value, Mapping):
        return {key: _without_nulls(item) for key, item in value.items() if item is not None}
    return [_without_nulls(item) for item in value] if isinstance(value, list) else value


class NotEvaluatedError(Exception):
    """The condition cannot be evaluated here, although the API server may be able to. The message says why."""


class ConditionFailedError(Exception):
    """The API server cannot evaluate the condition for this request either, so failurePolicy decides."""


def evaluate(expression: str, variables: Variables) -> bool:
    """Return whether a condition is true. Raises NotEvaluatedError or ConditionFailedError."""
    builtin = CHART_CONDITIONS.get(" ".join(expression.split()))
    try:
        result = builtin(variables) if builtin else _evaluate_with_library(expression, variables)
    except (KeyError, IndexError) as error:
        raise ConditionFailedError(f"no such field or index: {error}") from None
    if not isinstance(result, bool):
        raise NotEvaluatedError("its result is not a boolean")
    return result


def _evaluate_with_library(expression: str, variables: Variables) -> Any:
    try:
        # The import is dynamic, so that mypy and import-linter work without this optional package.
        cel = importlib.import_module("cel")
    except ImportError:
        raise NotEvaluatedError(f"it needs a CEL library; install one with `{INSTALL_CEL}`") from None
    try:
        return cel.evaluate(expression, dict(variables))
    except KeyError, IndexError:
        raise
    except Exception as error:  # noqa: BLE001 - the library raises many types, and all of them mean the same here
        raise NotEvaluatedError(f"the CEL library does not understand it: {_library_message(error)}") from None


def _library_message(error: Exception) -> str:
    """Return the library's error message without the source that it quotes."""
    text = str(error).partition("\n")[0]
    return text.rpartition("ERROR: <input>:")[2].partition(". ")[0]
