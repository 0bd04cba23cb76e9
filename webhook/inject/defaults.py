"""Ignore defaults that would make a pod fail (docs/reference/policy.md#who-wins).

The checks do not know which values are defaults. If a pod is refused, it is tried again without any defaults, and then
with as many as possible. This works for every option and every check, including future ones.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace

from webhook.common.findings.pod_warnings import PodWarning
from webhook.common.names.keys import PREFIX
from webhook.inject.annotations.context import Layer
from webhook.inject.annotations.options import BY_NAME
from webhook.inject.outcome import Outcome

_MAX_ATTEMPTS = 12
"""The maximum number of attempts, which limits the cost of a refused pod.

Finding one conflict among eight defaults takes four to eight attempts. Defaults that were not tried are ignored.
"""

_MAX_TOTAL_CHARACTERS = 64 * 1024
"""The maximum size of all attempts together. A very large pod is retried only once, without any defaults."""

_CONFLICT = "it conflicts with the pod's own settings"

Default = tuple[str, str]
"""The source of a layer, and the name of an option in it."""


def drop_conflicting(
    refused: Outcome, layers: Sequence[Layer], size: int, attempt: Callable[[tuple[Layer, ...]], Outcome]
) -> Outcome:
    """Return the outcome without conflicting defaults, or `refused` if the pod has problems of its own.

    `refused` is the outcome with all layers. `attempt` injects the pod with other layers. `size` is the number of
    characters that each attempt reads, not counting the defaults.
    """
    size += sum(len(text) for layer in layers for text in layer.values.values())
    search = _DefaultsSearch(layers, attempt, attempts=min(_MAX_ATTEMPTS, 1 + _MAX_TOTAL_CHARACTERS // max(1, size)))
    if set(refused.problems) <= set(search.outcome.problems):
        return refused
    suspects = {problem.where.removeprefix(PREFIX) for problem in refused.problems}
    defaults = [(layer.source, name) for layer in layers for name in layer.values if name in BY_NAME]
    others = search.add([default for default in defaults if default[1] not in suspects])
    conflicting = search.add([default for default in defaults if default[1] in suspects])
    if len(others) > 1:
        others = search.add(others)  # one may need another that was added later, as event-stream-url does
    conflicting += others
    if search.outcome.problems and len(search.outcome.problems) >= len(refused.problems):
        return refused
    warnings = [
        PodWarning.DEFAULT_IGNORED.text(
            name=name, source=source, conflict=search.conflicts.get((source, name), _CONFLICT)
        )
        for source, name in conflicting
    ]
    return replace(search.outcome, warnings=(*search.outcome.warnings, *warnings))


class _DefaultsSearch:
    """Searches for defaults that are compatible with the pod and with each other.

    `outcome` is the injection with the defaults that were kept so far. `conflicts` has the reason for each rejected
    default.
    """

    def __init__(
        self, layers: Sequence[Layer], attempt: Callable[[tuple[Layer, ...]], Outcome], *, attempts: int
    ) -> None:
        self._layers = layers
        self._attempt = attempt
        self._attempts_left = attempts
        self._kept: set[Default] = set()
        self.conflicts: dict[Default, str] = {}
        self.outcome = self._attempt_with(self._kept)

    def add(self, defaults: list[Default]) -> list[Default]:
        """Keep the defaults that cause no new problem, found by bisection. Return the others."""
        if not defaults or not self._attempts_left:
            return defaults
        candidates = self._kept | set(defaults)
        outcome = self._attempt_with(candidates)
        if set(outcome.problems) <= set(self.outcome.problems):
            self._kept, self.outcome = candidates, outcome
            return []
        if len(defaults) > 1:
            half = len(defaults) // 2
            return self.add(defaults[:half]) + self.add(defaults[half:])
        reasons = (problem.what for problem in outcome.problems if problem.where == PREFIX + defaults[0][1])
        self.conflicts[defaults[0]] = next(reasons, _CONFLICT)
        return defaults

    def _attempt_with(self, kept: set[Default]) -> Outcome:
        self._attempts_left -= 1
        layers = (
            Layer(layer.source, {name: text for name, text in layer.values.items() if (layer.source, name) in kept})
            for layer in self._layers
        )
        return self._attempt(tuple(layers))
