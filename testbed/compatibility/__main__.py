"""`python -m testbed.compatibility`: record the release that testbed/releases.py names, for `make record-release`."""

import json
import lzma
from pathlib import Path

from testbed import ROOT
from testbed.compatibility import RECORD, empty_namespace
from testbed.compatibility.behavior import runner_for
from testbed.compatibility.documented import manual_text
from testbed.compatibility.facts import FACTS, VALUES, chart_values, collect_facts, shown_in
from testbed.compatibility.sample_pods import injected_pods
from testbed.compatibility.workloads import printed_workloads
from testbed.controlplane.cluster import ControlPlane
from testbed.releases import LAST_RELEASE
from testbed.services.product import tree_of


def record(tree: Path) -> None:
    RECORD.mkdir(exist_ok=True)
    FACTS.write_text("".join(f"{fact}\n" for fact in sorted(shown_in(manual_text(tree), collect_facts(tree)))))
    VALUES.write_text(json.dumps(chart_values(tree), indent=1) + "\n")
    empty_namespace.write(empty_namespace.printed(tree))
    with ControlPlane() as cluster, runner_for(tree, cluster) as runner:
        runner.record().write()


def add_samples(tree: Path) -> None:
    """Add the release's pods and workloads to the samples of stored data. An existing sample never changes."""
    for folder, make in (("pods", injected_pods), ("workloads", printed_workloads)):
        sample = ROOT / "tests" / "stored" / "samples" / folder / f"{LAST_RELEASE}.json.xz"
        if not sample.exists():
            sample.write_bytes(lzma.compress(json.dumps(make(tree)).encode()))


if __name__ == "__main__":
    released = tree_of(LAST_RELEASE)
    record(released)
    add_samples(released)
    print(f"recorded {LAST_RELEASE} in {RECORD.relative_to(ROOT)}")
