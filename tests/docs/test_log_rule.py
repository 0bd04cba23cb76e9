"""Check the manual's rule for a log collector against lines that real Supervisors have written."""

import json
import re

from testbed import ROOT
from testbed.manual.page import log_prefix, passage

OBSERVED = ROOT / "tests" / "diagnosis" / "status" / "observed"
SECTION = passage("troubleshooting.md", "logs")


def test_rule_removes_only_the_prefix_of_the_services_lines() -> None:
    lines = {line for log in OBSERVED.iterdir() for line in log.read_text().splitlines()}
    prefixes = {match[0] for match in map(log_prefix().match, lines) if match}
    assert prefixes == {"web.default(O): ", "web.default(E): "}


def test_rule_restores_both_examples_of_the_manual() -> None:
    text, wrapped = re.findall(r"^\| `\w+`.* \| `(.+)` \|$", SECTION, re.MULTILINE)
    [condition], [key] = re.findall(r"message\('(.+?)'\)", SECTION), re.findall(r"\$\{\.habitat\.(\w+)\}", SECTION)
    observed = (OBSERVED / "json-waits.log").read_text().splitlines()[-1]
    assert [bool(re.match(condition, line)) for line in (text, wrapped, observed)] == [False, True, True]
    assert json.loads(wrapped).keys() == json.loads(observed).keys()
    assert log_prefix().sub("", text) == json.loads(wrapped)[key] == '{"level":"info"}'
