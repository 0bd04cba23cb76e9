"""Run the examples of docs/policy.md."""

import re
from pathlib import Path

from testbed.manual.page import DOCS
from testbed.processes.command_line import run


def test_example_policy_passes_the_example_test(tmp_path: Path) -> None:
    policy, test = re.findall(r"^```yaml\n(.*?)^```", (DOCS / "policy.md").read_text(), re.MULTILINE | re.DOTALL)
    (tmp_path / "policy.yaml").write_text(policy)
    (tmp_path / "policies").mkdir()
    (tmp_path / "policies" / "test.yaml").write_text(test)
    result = run("policy", "test", str(tmp_path / "policies"))
    assert result.exit_code == 0, result.output
