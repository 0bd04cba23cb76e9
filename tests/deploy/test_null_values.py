"""Each value of the chart can be null, with Helm 3 and 4, and also in a parent chart."""

import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest
import yaml

from testbed.controlplane.programs import ensure_older_helm, ensure_program
from testbed.installation.chart import CHART, NAMESPACE, run_helm
from testbed.installation.manifests import parse
from tools.chart.unset_values import all_values, unset

pytestmark = pytest.mark.usefixtures("programs")

FEATURES = {
    "follow.enabled": True,
    "images.build": True,
    "images.origins": ["acme"],
    "monitoring.kind": "PodMonitor",
    "monitoring.alerts.enabled": True,
    "monitoring.dashboards.enabled": True,
}
VALUES = {value.name: value for value in all_values()}


@pytest.fixture(params=["3", "4"])
def program(request):
    older = ensure_older_helm() if request.param == "3" else ensure_program("helm")
    return older or pytest.skip("conda-forge has Helm 3 only for Linux on x86-64")


def nested(flat):
    tree = {}
    for name, value in flat.items():
        *groups, key = name.split(".")
        group = tree
        for step in groups:
            group = group.setdefault(step, {})
        group[key] = value
    return tree


@pytest.fixture
def render(program, tmp_path):
    """Return a function that returns the output or the error. `where` is "chart", "subchart", or "parent"."""
    parent = {"apiVersion": "v2", "name": "platform", "version": "1.0.0"}
    (tmp_path / "Chart.yaml").write_text(yaml.safe_dump(parent))
    shutil.copytree(CHART, tmp_path / "charts" / "habitat-webhook")

    def render(flat, where="chart"):
        values = nested(flat) if where == "chart" else {"habitat-webhook": nested(flat)}
        file = tmp_path / ("values.yaml" if where == "parent" else f"{id(flat)}.yaml")
        file.write_text(yaml.safe_dump(values))
        flags = [] if where == "parent" else [f"--values={file}"]
        chart = CHART if where == "chart" else tmp_path
        result = run_helm("template", "hab", str(chart), f"--namespace={NAMESPACE}", *flags, program=program)
        return result.stdout if result.returncode == 0 else result.stderr

    return render


@pytest.mark.nightly("test_null_values.py::test_null_values_are_what_the_readme_says")
def test_each_value_can_be_null_by_itself(tmp_path):
    def problem(name):
        others = {key: value for key, value in FEATURES.items() if not f"{key}.".startswith(f"{name}.")}
        (file := tmp_path / f"{name}.yaml").write_text(yaml.safe_dump(nested(others | {name: None})))
        result = run_helm("template", str(CHART), f"--values={file}")
        return result.stderr or ("<nil>" in result.stdout and "<nil>")

    with ThreadPoolExecutor(2) as pool:
        refused = {name: text for name, text in zip(VALUES, pool.map(problem, VALUES), strict=True) if text}
    assert list(refused) == ["follow", "follow.enabled", "follow.checkImages", "follow.registries", "images.origins"], (
        refused
    )
    assert all("images.build is true" in text for text in refused.values())


@pytest.mark.parametrize("where", ["chart", "subchart"])
def test_null_groups_have_their_defaults(where, render):
    for depth in (1, 2):
        groups = [name for name, value in VALUES.items() if value.schema is None and len(value.path) == depth]
        assert parse(render(dict.fromkeys(groups), where)) == parse(render({}, where))


@pytest.mark.parametrize("where", ["chart", "subchart"])
@pytest.mark.parametrize(
    "features",
    [{}, FEATURES | {"follow.registries": ["example.com"], "follow.checkImages": True}],
    ids=["plain", "all"],
)
def test_null_values_are_what_the_readme_says(where, features, render):
    leaves = [value for value in VALUES.values() if value.schema is not None and value.name != "enabled"]
    output = render({value.name: None for value in leaves} | features, where)
    removed = ("nodeSelector", "resources", "adoptKeys", "dashboards.labels", "duration", "renewBefore")
    written = {value.name: None if value.name.endswith(removed) else unset(value) for value in leaves}
    assert parse(output) == parse(render(written | features, where))
    assert "kind: Deployment" in output
    absent = ("runAsUser:", "priorityClassName:", "nodeSelector:", "kind: NetworkPolicy", "--adopt-keys=default")
    assert [text for text in absent if text in output] == []


def test_reused_values_without_adopt_keys_keep_the_key_of_the_default_ring(program, tmp_path):
    """`--reuse-values` replaces values.yaml by the stored one, and that of 0.1.0 stays through all such upgrades."""
    chart = shutil.copytree(CHART, tmp_path / "chart")
    (chart / "values.yaml").write_text("rings: {shared: [], gossip: managed, watchSecrets: false}")
    output = run_helm("template", str(chart), program=program).stdout
    assert "--adopt-keys=default\n" in output
    assert "habitat-ring-default-key" in output


def test_parent_chart_can_remove_the_user_and_the_priority_class(render):
    output = render({"runAsUser": "", "priorityClassName": "", "admission.excludedNamespaces": None}, "parent")
    assert [text in output for text in ("kind: Deployment", "runAsUser:", "priorityClassName:")] == [True, False, False]


def test_entries_inside_a_value_can_be_null(render):
    limits = {f"{role}.resources.limits.cpu": None for role in ("serve", "controller", "images")}
    assert parse(render(FEATURES | limits | {"policy.document.rules": None})) == parse(render(dict(FEATURES)))
