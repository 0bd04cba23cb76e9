"""Everything that a recorded release offers still works."""

import re
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml

from testbed import ROOT
from testbed.compatibility.facts import (
    FACTS_FILE,
    RELEASES,
    VALUES_FILE,
    collect_facts,
    possible_event_reasons,
    recorded_lines,
)
from testbed.compatibility.setups import read_pods, try_setups
from testbed.compatibility.warnings import warning_outlines
from testbed.controlplane.client import Cluster
from testbed.installation.chart import CHART, helm, template
from testbed.installation.manifests import parse
from testbed.releases import COMMITS, releases_from
from webhook.common.findings.model import Severity
from webhook.diagnosis.doctor.examine import Examiner
from webhook.diagnosis.explain.installation_context import DEFAULT_INSTALLATION
from webhook.inject import EngineSettings, known_scripts, shutdown
from webhook.inject.namespaces import Namespace

RECORDED = sorted(folder.name for folder in RELEASES.iterdir())
ACCEPTED = Path(__file__).with_name("accepted.yaml")


def test_nothing_that_a_release_offered_has_disappeared_or_changed() -> None:
    current = collect_facts(ROOT) | possible_event_reasons(ROOT) | try_setups(ROOT)[0]
    recorded = recorded_lines(FACTS_FILE, RELEASES.iterdir())
    accepted = set(yaml.safe_load(ACCEPTED.read_text()))
    broken = "\n".join(sorted(recorded - current - accepted))
    assert not broken, f"Users rely on these. Restore them, or see CONTRIBUTING.md#keep-compatibility:\n{broken}"
    assert accepted <= recorded - current, "these facts hold again; remove them from accepted.yaml"


@pytest.mark.parametrize("release", RECORDED)
def test_doctor_finds_no_error_in_the_pods_that_a_release_has_injected(release: str) -> None:
    shop = Namespace("shop", {"habitat.sh/injection": "enabled"}, {})
    dry_run = SimpleNamespace(webhook_version="today", restart_obstacle="")
    examiner = Examiner([], DEFAULT_INSTALLATION, {"shop": shop}, dry_run, injects_like_webhook=True)
    pods = read_pods(RELEASES / release)
    for name, pod in pods.items():
        examiner.examine_pod(pod | {"metadata": pod["metadata"] | {"name": name}})
    assert pods
    assert [finding.message for finding in examiner.findings if finding.kind.severity is Severity.ERROR] == []


@pytest.mark.parametrize("release", RECORDED)
def test_scripts_of_a_release_are_recognized_without_their_messages(release: str) -> None:
    for pod in read_pods(RELEASES / release).values():
        script = pod["metadata"]["annotations"].get("habitat.sh/launch-script", "")
        silent = {"metadata": {"annotations": {"habitat.sh/launch-script": re.sub("echo .*", "echo", script)}}}
        launch = known_scripts.of_launch_script(silent, None)
        assert launch.rejoins is ("its saved rumors" in script)
        assert launch.orders_member_ids is (launch.rejoins and release in releases_from("0.10.0"))
        for hook in (container.get("lifecycle", {}).get("preStop", {}) for container in pod["spec"]["containers"]):
            facts = known_scripts.of_pre_stop_hook(hook, None)
            assert bool(facts.stop_seconds) is ("hab svc unload any/" in str(hook))
            assert bool(facts.handover_seconds) is (shutdown.KEEP_RUNNING in str(hook))


def test_policy_tests_have_to_expect_the_same_warnings_as_before() -> None:
    recorded = Path(__file__).with_name("policy-test-warnings.txt").read_text().splitlines()
    assert warning_outlines(ROOT) == set(recorded), "keep these texts, and add a new warning with `advise`"


SIDECARS, RINGS = frozenset({"envoy"}), frozenset({"shared.infra"})


@pytest.mark.parametrize(
    ("arguments", "keywords", "expected"),
    [
        ((SIDECARS,), {}, {"sidecars": SIDECARS}),
        ((frozenset(),), {"shared_rings": RINGS}, {"shared_rings": RINGS}),
        ((SIDECARS, RINGS), {}, {"sidecars": SIDECARS, "shared_rings": RINGS}),
        ((SIDECARS, None), {}, {"sidecars": SIDECARS, "shared_rings": None}),
        (
            ("3f2a", SIDECARS, None, True),
            {},
            {"commit": "3f2a", "sidecars": SIDECARS, "shared_rings": None, "ipv6": True},
        ),
    ],
)
def test_engine_settings_take_the_positional_arguments_of_every_release(
    arguments: tuple, keywords: dict, expected: dict
) -> None:
    first = ("hab", "k8s.test", "https://docs.test", "1.0")
    assert EngineSettings(*first, *arguments, **keywords) == EngineSettings(*first, **expected)


FEATURES = "follow.enabled=true,images.build=true,images.origins={acme},rings.watchSecrets=true"


@pytest.mark.parametrize("release", [name for name in RECORDED if (RELEASES / name / VALUES_FILE).exists()])
@pytest.mark.parametrize("change", ["logLevel=debug", FEATURES])
def test_helm_upgrade_with_reuse_values_renders_what_a_new_installation_does(
    cluster: Cluster, namespace: str, tmp_path: Path, release: str, change: str
) -> None:
    """Helm reuses only the values of the installed chart, so a chart without templates can stand in for it."""
    old_values = RELEASES / release / VALUES_FILE
    shutil.copy(CHART / "Chart.yaml", tmp_path)
    shutil.copy(old_values, tmp_path / "values.yaml")
    release_arguments = ("habitat-webhook", f"--namespace={namespace}")
    helm("install", *release_arguments, str(tmp_path), kubeconfig=cluster.kubeconfig)
    upgrade = (
        "upgrade",
        *release_arguments,
        str(CHART),
        "--reuse-values",
        f"--set={change}",
        "--dry-run=client",
        "--output=yaml",
    )
    upgraded = parse(helm(*upgrade, "--take-ownership", kubeconfig=cluster.kubeconfig))[0]["manifest"]
    assert parse(upgraded) == parse(template(f"--values={old_values}", f"--set={change}", namespace=namespace))


def test_every_release_has_a_record() -> None:
    assert set(COMMITS) <= set(RECORDED), "run make record-release RELEASE=NAME"
