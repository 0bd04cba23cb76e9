"""The engine refuses only values of flags that the Supervisor does not accept, and reports all of those."""

from __future__ import annotations

import pytest

from tests.contract.making import args, env, outcome_of
from tests.supervisor.startup import Exit, start
from webhook.annotations.commandline import FLAGS, Arity

VALUES = (
    "x",
    "0",
    "60",
    "+5",
    "a:b.c",
    "a::b.c",
    "a=b",
    "a=b=c",
    "http://x",
    "10.0.0.1",
    "rolling",
    "latest",
    "relaxed",
)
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


@pytest.mark.parametrize("words", [["--key=/k"], ["--certs=/c"], ["--ca-certs=/c", "--key=/k"]])
def test_flag_without_the_one_that_it_needs_is_refused(words: list[str]) -> None:
    assert "needs --" in str(outcome_of(args(*words)).problems)


def test_wrapper_may_use_flags_for_itself() -> None:
    outcome = outcome_of({"command": ["/entry.sh"], **args("--strategy=x")}, {"entrypoint": "custom"})
    assert not outcome.problems
    assert "--strategy has an invalid value" in outcome.warnings[0]


def test_unreadable_variable_is_warned_of() -> None:
    for name, value in {"HAB_WEB": "a = = 1", "HAB_KEEP_LATEST_PACKAGES": "x"}.items():
        assert any(name in warning for warning in outcome_of(env(**{name: value})).warnings)
    assert not outcome_of(env(HAB_WEB='{"a": 1}')).warnings


def test_short_flag_of_old_supervisors_is_accepted_with_a_warning() -> None:
    outcome = outcome_of(args("run", "core/web", "-i", "60"))
    assert outcome.spec is not None
    assert outcome.spec.options.health_check_interval == 60
    assert outcome.warnings == ("args[2]: Supervisor 2 does not support -i, and exits: write --health-check-interval",)


def test_verbose_has_only_a_short_flag() -> None:
    assert "args[0] is not a flag" in outcome_of(args("--verbose")).warnings[0]
    assert not outcome_of(args("-v")).warnings
