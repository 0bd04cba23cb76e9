"""Test that `doctor` lists the pods of 0.11.0 whose successors differ, with lines that keep their behavior."""

import json
import re
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from testbed.samples.pods import a_pod, patched, with_redis
from tests.inject.test_fs_group import CLAIM, pod_with_key
from tests.stored import load
from webhook.diagnosis.doctor.examine import Examiner
from webhook.diagnosis.explain.installation_context import DEFAULT_INSTALLATION
from webhook.diagnosis.explain.installed import shipped_entries
from webhook.inject.namespaces import Namespace
from webhook.inject.workloads import KubeObject

SHOP = Namespace("shop", {"habitat.sh/injection": "enabled"}, {})
PORT = {"ports": [{"containerPort": 6379}]}
OWN_PROBE = {"readinessProbe": {"httpGet": {"port": 9631, "path": "/services/redis/default/health"}}}
CODES = ("NextPodDiffers", "RefusedAfterUpgrade")


def examiner_for(version):
    dry_run = SimpleNamespace(webhook_version=version, restart_obstacle="")
    return Examiner(shipped_entries(), DEFAULT_INSTALLATION, {"shop": SHOP}, dry_run, injects_like_webhook=False)


def listed(examiner):
    return {finding.kind.code: finding.message for finding in examiner.findings if finding.kind.code in CODES}


def examine_template(version, container, **annotations):
    return examine(version, a_pod(with_redis(**annotations), **container))


def examine(version, template):
    """Examine a Deployment that is scaled to 0, so that only its template is known."""
    spec = {"replicas": 0, "template": template}
    deployment = {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "a", "namespace": "shop"}}
    examiner = examiner_for(version)
    resource = Mock(kind="Deployment")
    examiner.examine_workload(resource, KubeObject(deployment | {"spec": spec}, (), "apps/v1", "Deployment"))
    return listed(examiner)


def lines_in(findings):
    return dict(re.findall(r'habitat\.sh/([\w-]+): "?(\w+)', findings["NextPodDiffers"]))


def test_each_change_has_a_line_that_undoes_it():
    lines = lines_in(examine_template("0.11.0", PORT, config_map="settings"))
    assert lines == {"gateway-auth": "none", "config-update": "live", "shutdown-timeout": "8", "ready-port": "none"}

    # Only without the startup script can this be an image without a shell.
    findings = examine_template("0.11.0", PORT, config_map="settings", **lines)
    assert lines_in(findings) == {"entrypoint": "custom"}
    command = {"command": re.search(r"command: \[(.*?)]", findings["NextPodDiffers"])[1].split(", ")}
    assert examine_template("0.11.0", PORT | command, config_map="settings", entrypoint="custom", **lines) == {}


def test_gateway_is_listed_if_the_earlier_version_has_ignored_its_default(monkeypatch):
    monkeypatch.setitem(SHOP.defaults, "gateway-auth", "managed")
    assert "closes its gateway" not in str(examine_template("0.11.0", PORT))
    assert "closes its gateway" in str(examine_template("0.11.0", PORT, discovery="none"))


def test_pod_that_loses_its_fs_group_is_listed():
    assert "securityContext: {fsGroup: 42}" in examine("0.11.0", pod_with_key())["NextPodDiffers"]
    assert "fsGroup" not in str(examine("0.11.0", pod_with_key(spec={"securityContext": {"fsGroup": 42}})))


@pytest.mark.parametrize(("marker", "is_listed"), [("true", True), ("private-files", False)])
def test_pod_from_terraform_with_the_first_marker_is_listed(marker, is_listed):
    mount = {"name": "data", "mountPath": "/hab/svc/redis/data", "mountPropagation": "None"}
    spec = {
        "automountServiceAccountToken": True,
        "shareProcessNamespace": False,
        "volumes": [{"name": "data", **CLAIM}],
    }
    pod = a_pod(
        with_redis(data_volume="data") | {"new.habitat.sh/recommended": marker}, spec=spec, volumeMounts=[mount]
    )
    assert ("private-files" in examine("0.11.0", pod)["NextPodDiffers"]) is is_listed


def test_gateway_that_cannot_be_closed_is_an_error_before_the_upgrade():
    assert "habitat.sh/gateway-auth: none" in examine_template("0.11.0", OWN_PROBE)["RefusedAfterUpgrade"]
    assert "RefusedAfterUpgrade" not in examine_template("0.11.0", OWN_PROBE, gateway_auth="none")


@pytest.mark.parametrize("version", ["0.12.0.dev0", "0.12.0", "1.0.0", ""])
def test_template_is_not_listed_for_another_webhook(version):
    assert examine_template(version, PORT) == {}


@pytest.mark.parametrize("webhook", ["0.11.0", "0.12.0"])
def test_pod_is_listed_until_it_is_replaced(webhook):
    old = next(pod for name, pod in load("pods/0.11.0.json.xz").items() if "standalone" in name)
    old["metadata"]["name"] = "old"
    assert json.loads(old["metadata"]["annotations"]["habitat.sh/injected"])["version"] == "0.11.0"
    for pod, codes in ((old, ["NextPodDiffers"]), (patched(old), [])):
        examiner = examiner_for(webhook)
        examiner.examine_pod(pod)
        assert list(listed(examiner)) == codes
