"""`python -m testbed.compatibility RELEASE…`: record what releases offer, for `make record-release`."""

import argparse
import json
import subprocess
import tempfile
from pathlib import Path

from testbed import ROOT
from testbed.compatibility import empty_namespace
from testbed.compatibility.behavior import runner_for
from testbed.compatibility.facts import FACTS_FILE, RELEASES, VALUES_FILE, chart_values, collect_facts
from testbed.compatibility.pruning import prune
from testbed.compatibility.setups import try_setups, write_pods
from testbed.compatibility.workloads import printed_workloads, write_workloads
from testbed.controlplane.client import Cluster
from testbed.controlplane.cluster import ControlPlane
from testbed.releases import commit_of, with_release_names


def record(release: str, cluster: Cluster) -> Path:
    """Record the facts, behavior, pods, workloads, and Helm values of a release, and return their folder."""
    folder = RELEASES / release
    with tempfile.TemporaryDirectory() as directory:
        archive = subprocess.run(
            ["git", "-C", ROOT, "archive", commit_of(release)], capture_output=True, check=True
        ).stdout
        subprocess.run(["tar", "-x", "-C", directory], input=archive, check=True)
        tree = Path(directory)
        facts, values = collect_facts(tree), chart_values(tree)
        setup_facts, pods = try_setups(tree)
        with runner_for(tree, cluster) as runner:
            behavior = runner.record()
        folder.mkdir(exist_ok=True)
        write_workloads(printed_workloads(tree), folder)
        empty_namespace.write(empty_namespace.printed(tree), folder)
    behavior.write(folder)
    write_pods(pods, folder)
    (folder / FACTS_FILE).write_text("".join(f"{fact}\n" for fact in sorted(facts | setup_facts)))
    (folder / VALUES_FILE).write_text(json.dumps(values, indent=1) + "\n")
    return folder


def _commit_time(release: str) -> int:
    command = ["git", "-C", ROOT, "log", "-1", "--format=%ct", commit_of(release)]
    return int(subprocess.run(command, capture_output=True, check=True).stdout)


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m testbed.compatibility", description=__doc__)
    parser.add_argument(
        "releases",
        nargs="*",
        type=with_release_names,
        metavar="RELEASE",
        help="a name in testbed/releases.py, a commit, or a tag; default: all recorded ones",
    )
    releases = parser.parse_args().releases or sorted(folder.name for folder in RELEASES.iterdir())
    with ControlPlane() as cluster:
        for release in releases:
            print(f"wrote {record(release, cluster).relative_to(ROOT)}")
    # The oldest release keeps what several have in common, so that a new record only adds lines.
    for release in sorted(releases, key=_commit_time, reverse=True):
        prune(RELEASES / release)


if __name__ == "__main__":
    main()
