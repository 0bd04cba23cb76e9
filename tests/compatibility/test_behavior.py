"""The commands and Helm values that a release documented still have the results that they had."""

from fnmatch import fnmatchcase
from pathlib import Path

import yaml

from testbed import ROOT
from testbed.compatibility.behavior import Record, runner_for
from testbed.compatibility.facts import RELEASES
from testbed.controlplane.client import Cluster

ACCEPTED = Path(__file__).with_name("accepted-behavior.yaml")


def test_documented_commands_and_values_of_every_release_have_the_same_results(cluster: Cluster) -> None:
    with runner_for(ROOT, cluster) as runner:
        messages = {
            f"{folder.name}: {difference.text}": difference.messages
            for folder in sorted(RELEASES.iterdir())
            for difference in runner.differences(Record.read(folder))
        }
    broken, unused = dict(messages), []
    for entry in yaml.safe_load(ACCEPTED.read_text()):
        assert entry["corrects"], entry
        matches = [
            line
            for line, printed in messages.items()
            if fnmatchcase(line, entry["difference"]) and all(text in printed for text in entry.get("says", ()))
        ]
        broken = {line: printed for line, printed in broken.items() if line not in matches}
        unused += [] if matches else [entry["difference"]]
    report = "\n".join(f"{line}\n    {printed.strip()}".rstrip() for line, printed in broken.items())
    assert not broken, f"Users rely on these. Restore them, or see CONTRIBUTING.md#keep-compatibility:\n{report}"
    assert not unused, f"these differences are gone; remove them from {ACCEPTED.name}"
