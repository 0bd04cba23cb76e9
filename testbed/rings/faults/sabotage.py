"""Remove one of the five rules from the controller, to show that the checker notices it."""

from __future__ import annotations

from contextlib import AbstractContextManager
from unittest.mock import patch

from webhook.rings.leadership import rules

_RESULTS = {
    1: {"only_a_member_with_the_data_leads": True},
    2: {"members_never_finish_an_election": False},
    3: {"never_two_leaders": True, "time_to_step_down": 0.0, "leaders_to_step_down": ()},
    4: {"never_take_what_cannot_be_given_back": True, "label_must_return": False},
    5: {"nothing_is_lost_in_silence": None},
}
"""What the functions of each rule return when it is removed."""

RULE_NUMBERS = tuple(_RESULTS)


def without_rule(number: int) -> AbstractContextManager[object]:
    """Return a context in which the controller does not follow a rule."""
    return patch.multiple(
        rules, **{name: lambda *_, result=result: result for name, result in _RESULTS[number].items()}
    )
