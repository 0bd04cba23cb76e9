"""Decide whether a leader that has lost its followers refuses writes by itself, and after how long.

A pod declares that in habitat.sh/leader-fenced-after. The settings of Redis can make that time longer, or untrue. `new`
applies this rule to the settings that it prints, and the controller and `status` to those that Supervisors report.
"""

import math
import re
from collections.abc import Iterable, Mapping
from typing import Any

from webhook.common.plans.catalog import PLANS
from webhook.common.plans.model import FencingSettings

_SPELLINGS = [names for plan in PLANS if plan.self_fencing for names in plan.self_fencing.spellings]
"""These apply to every package, because a copy of a plan has the same settings under another origin or name."""

FOLLOWERS_SETTING = " or ".join(sorted({plan.self_fencing.setting for plan in PLANS if plan.self_fencing}))
"""The name of the setting for a message about a group whose plan is not known."""

_POSITIVE = re.compile(r"[1-9][0-9]*")
_MAX_DIGITS = 9
_MAX_LAG_SECONDS, _ROUNDING_SECONDS = 10, 2
"""Redis counts a follower for 10 s after its last acknowledgment. It compares whole seconds, once a second
(src/replication.c, `refreshGoodSlavesCount`)."""

DEFAULT_SECONDS = _MAX_LAG_SECONDS + _ROUNDING_SECONDS


def needs_follower(settings: Mapping[str, Any]) -> bool:
    """Return whether the settings make a leader refuse writes without a follower. A maximum lag of 0 turns that off."""
    if not (names := _spelling_in(settings)):
        return False
    return bool(_POSITIVE.fullmatch(str(settings[names.followers]))) and str(settings.get(names.max_lag)) != "0"


def min_fenced_after(settings: Mapping[str, Any]) -> float:
    """Return the seconds for which the settings let an isolated leader accept writes, or 0 if they do not say."""
    if not _spelling_in(settings):
        return 0.0
    # The public plan leaves a setting out of Redis' file if it is false.
    lags = [str(lag) for names in _SPELLINGS if (lag := settings.get(names.max_lag))]
    if not needs_follower(settings) or not all(len(lag) <= _MAX_DIGITS and _POSITIVE.fullmatch(lag) for lag in lags):
        return math.inf
    return max(map(int, lags), default=_MAX_LAG_SECONDS) + _ROUNDING_SECONDS


def fenced_after(declared: float | None, minimums: Iterable[float]) -> float:
    """Return the time that holds for a pod's declaration and the members' `min_fenced_after`, or infinity."""
    return math.inf if declared is None else max([declared, *minimums])


def _spelling_in(settings: Mapping[str, Any]) -> FencingSettings | None:
    return next((names for names in _SPELLINGS if names.followers in settings), None)
