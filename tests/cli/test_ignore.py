"""`inject --ignore` accepts warnings, and nothing else."""

import json
import re

import pytest

from testbed.processes.command_line import inject
from tests.admission.workloads import CASES, SERVICE, with_fields, workload
from tests.cli.test_same_warnings import file_workloads
from tests.golden.cases import EXAMPLES
from webhook.common.findings.apply_warnings import ApplyWarning
from webhook.common.findings.pod_warnings import PodWarning

EVERYTHING = [f"--ignore={kind.code}" for kind in (*ApplyWarning, *PodWarning)]


def shown_codes(result):
    return set(re.findall(r"^  warning: ([^:]*)", result.stdout, re.MULTILINE))


def test_each_warning_shows_a_code_that_hides_it_unless_it_is_a_refusal():
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": [*file_workloads(), *CASES.values()]})
    codes = shown_codes(inject(text, "-o", "report")) - {"RefusedAtApply"}
    assert len(codes) > 30
    assert shown_codes(inject(text, "-o", "report", *(f"--ignore={code}" for code in codes))) == {"RefusedAtApply"}


def test_strict_fails_until_each_warning_is_accepted():
    text = json.dumps(with_fields({"terminationGracePeriodSeconds": 1}, stdin=True))
    failed = inject(text, "--strict", "--ignore=GraceTooShort")
    assert (failed.exit_code, "error: FieldIgnored: " in failed.stderr, "Grace" in failed.stderr) == (1, True, False)
    passed = inject(text, "--strict", "--ignore=GraceTooShort", "--ignore=fieldignored")
    assert (passed.exit_code, passed.stdout) == (0, inject(text).stdout)


def test_strict_passes_a_supervisor_that_updates_itself():
    result = inject(json.dumps(with_fields(args=["--auto-update"])), "--strict")
    assert (result.exit_code, "warning: SupervisorUpdatesItself" in result.stderr) == (0, True)


@pytest.mark.parametrize(
    ("code", "message"),
    [("FolderLeftToRot", "Did you mean FolderLeftToRoot?"), ("", "Give one code"), ("RefusedAtApply", "cannot be")],
)
def test_other_code_is_a_usage_error(code, message):
    result = inject(json.dumps(workload()), f"--ignore={code}")
    assert (result.exit_code, message in result.stderr) == (2, True)


@pytest.mark.parametrize("options", [{"topology": "ring"}, {"entrypoint": "custom"}], ids=["error", "policy"])
def test_errors_and_refusals_stay(options):
    text = json.dumps(workload(annotations=SERVICE | {f"habitat.sh/{name}": value for name, value in options.items()}))
    policy = ["--policy", str(EXAMPLES / "policies/regulated.yaml")] if "entrypoint" in options else []
    result = inject(text, *policy, *EVERYTHING)
    assert ("gossip-is-encrypted" in result.stderr) == bool(policy)
    assert (result.exit_code, "cannot be injected" in result.stderr, result.stdout) == (1, True, "")
