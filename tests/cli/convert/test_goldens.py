"""The output of `habitat-webhook convert` equals its golden files, byte for byte."""

import pytest

from testbed.installation.manifests import as_text
from tests.admission.workloads import warnings_at_apply
from tests.cli.convert.cases import RESULTS, Case, all_cases
from tests.support import goldens


@pytest.mark.parametrize("case", all_cases(), ids=lambda c: c.name)
def test_command_line_gives_the_recorded_result(case: Case, request: pytest.FixtureRequest) -> None:
    if request.config.getoption("--update"):
        goldens.update(case.folder, RESULTS, case.results())
    assert case.recorded(), f"{case.name} is new: run pytest tests/cli/convert --update, and read what it wrote"
    assert case.results() == case.recorded()
    assert {path.name for path in case.folder.iterdir()} <= {"in.yaml", *RESULTS}


@pytest.mark.parametrize("case", all_cases(), ids=lambda c: c.name)
def test_output_gets_no_other_warning_when_it_is_applied_again_scaled_or_given_another_image(case: Case) -> None:
    """The operator's objects have no readiness command, and bring their own key. Those risks are real."""
    inherited = ("LeaderCanLoseData", "topology leader: rollouts can lose all data", "own ring key", "license")
    manifests = as_text([dict(item.value) for item in case.written()])
    assert [text for text in warnings_at_apply(manifests) if not any(risk in text for risk in inherited)] == []
