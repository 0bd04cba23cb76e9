"""Everything that the manual of the last release shows still works."""

import shutil
from fnmatch import fnmatchcase
from pathlib import Path

import pytest
import yaml

from testbed import ROOT
from testbed.compatibility import empty_namespace
from testbed.compatibility.behavior import Record, runner_for
from testbed.compatibility.facts import FACTS, VALUES, collect_facts
from testbed.installation.chart import CHART, helm, template
from testbed.installation.manifests import parse

ACCEPTED = yaml.safe_load(Path(__file__).with_name("accepted.yaml").read_text())
UPGRADE_NOTES = " ".join((ROOT / "CHANGELOG.md").read_text().split())


def problems(differences, accepted, upgrade_notes=UPGRADE_NOTES):
    """Return the differences that no entry of accepted.yaml accepts, and the faults of those entries."""
    unexplained, faults = list(differences), []
    for entry in accepted:
        others = [difference for difference in unexplained if not fnmatchcase(difference, entry["difference"])]
        if others == unexplained:
            faults.append(f"{entry['difference']}: this difference is gone; remove its entry")
        if not entry.get("upgrade-note") or entry["upgrade-note"] not in upgrade_notes:
            faults.append(f"{entry['difference']}: the entry has to quote an upgrade note")
        unexplained = others
    return faults + unexplained


def assert_accepted(differences, kind):
    report = "\n".join(problems(differences, ACCEPTED[kind]))
    assert not report, f"Users rely on these. Restore them, or see CONTRIBUTING.md#keep-compatibility:\n{report}"


def test_names_and_defaults_of_the_manual_remain():
    assert_accepted(sorted(set(FACTS.read_text().splitlines()) - collect_facts(ROOT)), "facts")


def test_commands_and_values_of_the_manual_have_the_same_results(cluster):
    with runner_for(ROOT, cluster) as runner:
        found = [
            f"{difference.text}\n{difference.messages}".strip() for difference in runner.differences(Record.read())
        ]
    assert_accepted(found, "behavior")


def test_new_prints_the_same_manifest_for_each_plan_and_shape():
    recorded, today = empty_namespace.read(), empty_namespace.printed(ROOT)
    assert today.keys() == recorded.keys(), "the lines have changed: run make record-release"
    assert_accepted(empty_namespace.differences(recorded, today), "manifests")


@pytest.mark.parametrize(
    ("accepted", "expected"),
    [
        ([], ["a flag"]),
        ([{"difference": "a *", "upgrade-note": "written"}], []),
        ([{"difference": "a *"}], ["has to quote"]),
        ([{"difference": "a *", "upgrade-note": "unwritten"}], ["has to quote"]),
        ([{"difference": "other", "upgrade-note": "written"}], ["is gone", "a flag"]),
    ],
)
def test_difference_needs_an_entry_with_an_upgrade_note(accepted, expected):
    found = problems(["a flag"], accepted, "It is written.")
    assert all(text in problem for text, problem in zip(expected, found, strict=True))


FEATURES = "follow.enabled=true,images.build=true,images.origins={acme},rings.watchSecrets=true"


@pytest.mark.parametrize("change", ["logLevel=debug", FEATURES])
def test_helm_upgrade_with_reuse_values_renders_what_a_new_installation_does(cluster, namespace, tmp_path, change):
    """Helm reuses only the values of the installed chart, so a chart without templates can stand in for it."""
    shutil.copy(CHART / "Chart.yaml", tmp_path)
    shutil.copy(VALUES, tmp_path / "values.yaml")
    release = ("habitat-webhook", f"--namespace={namespace}")
    helm("install", *release, str(tmp_path), kubeconfig=cluster.kubeconfig)
    flags = ("--reuse-values", f"--set={change}", "--dry-run=client", "--output=yaml", "--take-ownership")
    upgraded = parse(helm("upgrade", *release, str(CHART), *flags, kubeconfig=cluster.kubeconfig))[0]["manifest"]
    assert parse(upgraded) == parse(template(f"--values={VALUES}", f"--set={change}", namespace=namespace))
