"""A line of `new` prints for an empty namespace what it has printed in the last release."""

from pathlib import Path

import pytest
import yaml

from testbed import ROOT
from testbed.compatibility.empty_namespace import Difference, differences, printed, problems, read
from testbed.releases import LAST_RELEASE

ACCEPTED = Path(__file__).with_name("accepted-manifests.yaml")
SINCE_0_7_0 = {
    "core/etcd/1.0 --clustered": ("env ETCDCTL_ENDPOINTS value", "StatefulSet/etcd metadata namespace"),
    "core/rabbitmq/1.0 --storage=1Gi": ("annotations habitat.sh/config", "stringData password"),
    "acme/worker/1.0.0 --storage=1Gi": ("Service/worker spec clusterIP",),
}
"""Changes of 0.8.0 that have broken pipelines."""


def broken_since_0_7_0(results):
    found = list(differences(read("0.7.0"), results))
    fields = ((line, field) for line, fields in SINCE_0_7_0.items() for field in fields)
    return [any(d.line == line and d.field.endswith(field) for d in found) for line, field in fields]


def test_each_plan_and_shape_has_the_manifest_of_the_last_release():
    recorded, today = read(LAST_RELEASE), printed(ROOT)
    assert today.keys() == recorded.keys(), f"the lines have changed: run make record-release RELEASE={LAST_RELEASE}"
    notes = (ROOT / "docs/upgrade-uninstall.md").read_text()
    report = "\n".join(problems(differences(recorded, today), yaml.safe_load(ACCEPTED.read_text()), notes))
    assert not report, f"Pipelines rely on these. Restore them, or see CONTRIBUTING.md#keep-compatibility:\n{report}"


def test_check_finds_the_changes_of_0_8_0_and_no_recommended_undoes_them():
    assert all(broken_since_0_7_0(read("0.8.0")))
    today = printed(ROOT, ["--no-recommended"], only=SINCE_0_7_0)
    assert not any(broken_since_0_7_0(read("0.7.0") | today))


@pytest.mark.parametrize(
    ("field", "entry", "problem"),
    [
        ("Service/web spec type", {"difference": "*replicas*", "reason": "r"}, "is gone"),
        ("Deployment/web spec replicas", {}, "needs a reason"),
        ("Deployment/web spec replicas", {"reason": "r"}, ""),
        ("Service/web spec type", {"reason": "r"}, "needs an upgrade-note"),
        ("Deployment/web spec template spec containers web env A value", {"reason": "r"}, "needs an upgrade-note"),
        ("Service/web spec type", {"reason": "r", "upgrade-note": "unwritten"}, "lack the text"),
        ("Service/web spec type", {"reason": "r", "upgrade-note": "written"}, ""),
    ],
)
def test_difference_needs_a_reason_and_perhaps_an_upgrade_note(field, entry, problem):
    found = list(problems([Difference("acme/web", field, "1", "2")], [{"difference": "*"} | entry], "It is written."))
    assert problem in found[0] if problem else not found
