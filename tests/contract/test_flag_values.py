"""The engine refuses only values of flags that the Supervisor does not accept, and reports all of those."""

import pytest

from testbed.supervisor.startup import Exit, start
from tests.contract.helpers import args, env, outcome_of
from webhook.inject.annotations.flags import FLAGS, Arity

NUMBERS, WORDS = ("0", "60", "+5"), ("x", "rolling", "latest", "relaxed")
VALUES = (*NUMBERS, *WORDS, "a:b.c", "a::b.c", "a=b", "a=b=c", "http://x", "10.0.0.1")
ELSEWHERE = {"--config-files", "--key", "--listen-ctl", "--peer"}
"""Their values are files in the container, need another flag, or are resolved in the cluster."""
STRICT = {"--group", "--org"}
"""Probes and labels need a value that is as strict as the annotation's."""


@pytest.mark.parametrize(
    "flag", [name for name, rule in FLAGS.items() if rule.arity is not Arity.NONE and name.startswith("--")]
)
def test_value_is_refused_only_if_the_supervisor_exits(flag: str) -> None:
    assert not outcome_of().warnings
    for value in VALUES if flag not in ELSEWHERE else ():
        word = f"{flag}={value}"
        outcome, crashes = outcome_of(args(word)), isinstance(start(args(word) | env(HAB_LICENSE="accept")), Exit)
        assert crashes or not outcome.problems or flag in STRICT, (word, outcome.problems)
        assert not crashes or outcome.problems or outcome.warnings, word
        assert all(p.where.startswith(("spec.containers[app].args", "habitat.sh/")) for p in outcome.problems), word


def test_short_flag_of_old_supervisors_is_accepted_with_a_warning() -> None:
    outcome = outcome_of(args("run", "core/web", "-i", "60"))
    assert outcome.spec is not None
    assert outcome.spec.options.health_check_interval == 60
    assert outcome.warnings == ("args[2]: Supervisor 2 does not support -i, and exits: write --health-check-interval",)
