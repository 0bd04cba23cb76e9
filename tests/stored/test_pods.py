"""The webhook, the controller, and `doctor` understand the pods that earlier versions have injected."""

import re
from operator import attrgetter
from types import SimpleNamespace

import pytest

from testbed.samples.pods import env
from tests.stored import load, load_archives
from webhook.common.findings.model import Severity
from webhook.common.names.rings import Ring
from webhook.diagnosis.doctor.examine import Examiner
from webhook.diagnosis.explain.installation_context import DEFAULT_INSTALLATION
from webhook.diagnosis.old_pods import may_bypass_volume
from webhook.inject import known_scripts, record, shutdown
from webhook.inject.annotations.binds import ServiceBind
from webhook.inject.annotations.config_from_env import template_variables
from webhook.inject.namespaces import Namespace
from webhook.inject.script_facts import ScriptFacts
from webhook.inject.uninject import uninject
from webhook.rings.core.pod_parser import ring_pod

ARCHIVES = load_archives("pods")

PORTS = {"ports": [{"containerPort": 8080}]}
HARDENED = {"securityContext": {"readOnlyRootFilesystem": True}}
OWN_FIELDS = {
    "659b7add": PORTS,
    "7900565e": {"env": [{"name": "TLS", "value": "true"}, {"name": "WORKERS", "value": "4"}]},
    "204d4028": HARDENED,
    "b77fff5e": HARDENED | {"volumeMounts": [{"name": "db", "mountPath": "/var/lib/web/db"}]},
    "8f32eb80": PORTS,
}
"""The fields that the user's container had, besides its name and its image."""

RING_PODS = {
    "d3daaa0": {"ring": None, "service_group": "web.default", "gateway.port": 9631, "key.present": False},
    "659b7add": {"service_group": "web.blue", "gateway.port": 9001, "optional_ports": (8080,)},
    "2abf734c": {"gateway.managed_token": True, "key.secret": "habitat-ring-default-key"},
    "699f5069": {
        "service_binds": (ServiceBind("database", "postgresql", "infra"),),
        "config.map": "settings",
        "config.by_rollout": True,
    },
    "69c80f48": {"config.secret": "settings", "config.files": "files", "config.by_rollout": True},
    "7900565e": {"ring": Ring("shop", "default"), "has_peers_file": True},
    "204d4028": {"has_leader_topology": True, "data_volume.claim": ""},
    "b77fff5e": {"has_leader_topology": False, "data_volume.claim": "db"},
    "f5b31fea": {"has_leader_topology": True, "data_volume.claim": "data-web-0"},
    "8f32eb80": {"has_leader_topology": True, "service_ports": (8080,)},
}


def sample(commit):
    return load(f"injected/{commit}.json")


@pytest.mark.parametrize("commit", RING_PODS)
def test_uninject_leaves_only_what_the_user_has_written(commit):
    bare = uninject(sample(commit))
    [container] = bare["spec"].pop("containers")
    assert container == {"name": "web", "image": container["image"], **OWN_FIELDS.get(commit, {})}
    own_volumes = {"volumes": [{"name": "db", "persistentVolumeClaim": {"claimName": "db"}}]}
    assert bare["spec"] == (own_volumes if commit == "b77fff5e" else {})
    assert "labels" not in bare["metadata"]
    assert bare["metadata"]["annotations"].keys().isdisjoint({"habitat.sh/injected", "habitat.sh/launch-script"})


@pytest.mark.parametrize(("commit", "expected"), RING_PODS.items(), ids=RING_PODS)
def test_controller_reads_the_pod(commit, expected):
    pod = ring_pod(sample(commit))
    assert pod.injected
    assert {path: attrgetter(path)(pod) for path in expected} == expected


def test_controller_reads_a_running_pod_of_the_first_format():
    pod = ring_pod(load("cluster-0.1.0.json")["pods/web-0"])
    assert (pod.ring, pod.service_group, pod.has_leader_topology) == (Ring("shop", "default"), "web.default", True)
    assert (pod.address, pod.peers) == ("10.0.0.1", ("10.0.0.2", "10.0.0.9"))
    assert pod.key.secret == "habitat-ring-default-key"


@pytest.mark.parametrize(
    ("commit", "startup", "stop", "launch"),
    [
        ("659b7add", {"ports": (8080,)}, {}, {}),
        ("69c80f48", {}, {}, {"fills_config": True}),
        ("204d4028", {}, {}, {"renews_member_id": True, "rejoins": True}),
        (
            "f5b31fea",
            {},
            {"sleep_seconds": 4, "handover_seconds": 17},
            {"renews_member_id": True, "rejoins": True, "orders_member_ids": True},
        ),
        (
            "8f32eb80",
            {"ports": (8080,)},
            {"sleep_seconds": 4, "handover_seconds": 17, "stop_seconds": 20},
            {"renews_member_id": True, "rejoins": True, "orders_member_ids": True, "fills_config": True},
        ),
    ],
)
def test_scripts_are_understood(commit, startup, stop, launch):
    pod = sample(commit)
    injection, [container] = record.read(pod["metadata"]["annotations"]), pod["spec"]["containers"]
    assert (
        known_scripts.of_startup_probe(container["startupProbe"], injection),
        known_scripts.of_pre_stop_hook(container["lifecycle"]["preStop"], injection),
        known_scripts.of_launch_script(pod, injection),
    ) == (ScriptFacts(checks_process=True, **startup), ScriptFacts(**stop), ScriptFacts(**launch))


def test_record_describes_each_script():
    """Without its entry, a script would silently be recognized by its text instead."""
    scripts = record.read(sample("8f32eb80")["metadata"]["annotations"]).scripts
    assert len([entry for entry in scripts.values() if any(ScriptFacts.from_json(entry))]) == 3


def test_typed_settings_keep_their_types():
    template = env(sample("7900565e")["spec"]["containers"][0])["HAB_WEB"]
    assert dict(template_variables(template)) == {"TLS": "boolean", "WORKERS": "number", "POD_NAME": ""}


def test_copy_report_says_which_versions_were_copied():
    run = load("volumes/copy-report-69c80f48.json") | {"exitCode": 0}
    status = {"initContainerStatuses": [{"name": "habitat-files", "state": {"terminated": run}}]}
    config = ring_pod(sample("69c80f48") | {"status": status}).config
    assert (config.files_filled_at, config.filled_at) == (1797768000, 1797768120)


def test_only_the_hardened_pod_of_0_6_may_bypass_its_claim():
    assert [commit for commit in RING_PODS if may_bypass_volume(sample(commit))] == ["b77fff5e"]


@pytest.mark.parametrize("release", ARCHIVES)
def test_doctor_finds_no_error_in_the_pods_that_a_release_has_injected(release):
    shop = Namespace("shop", {"habitat.sh/injection": "enabled"}, {})
    dry_run = SimpleNamespace(webhook_version="today", restart_obstacle="")
    examiner = Examiner([], DEFAULT_INSTALLATION, {"shop": shop}, dry_run, injects_like_webhook=True)
    pods = ARCHIVES[release]
    for name, pod in pods.items():
        examiner.examine_pod(pod | {"metadata": pod["metadata"] | {"name": name}})
    assert pods
    errors = {finding.subject for finding in examiner.findings if finding.kind.severity is Severity.ERROR}
    # Only these have a gateway that cannot be closed by default. Since 0.12.0, the webhook refuses them.
    assert errors == {f"Pod/{name}" for name in ("--certs in args", "--key in args") if name in pods}


@pytest.mark.parametrize("release", ARCHIVES)
def test_scripts_of_a_release_are_recognized_without_their_messages(release):
    has_ordered_ids = tuple(map(int, release.split(".")[:2])) >= (0, 10)
    for pod in ARCHIVES[release].values():
        script = pod["metadata"]["annotations"].get("habitat.sh/launch-script", "")
        silent = {"metadata": {"annotations": {"habitat.sh/launch-script": re.sub("echo .*", "echo", script)}}}
        launch = known_scripts.of_launch_script(silent, None)
        assert launch.rejoins is ("its saved rumors" in script)
        assert launch.orders_member_ids is (launch.rejoins and has_ordered_ids)
        for hook in (container.get("lifecycle", {}).get("preStop", {}) for container in pod["spec"]["containers"]):
            facts = known_scripts.of_pre_stop_hook(hook, None)
            assert bool(facts.stop_seconds) is ("hab svc unload any/" in str(hook))
            assert bool(facts.handover_seconds) is (shutdown.KEEP_RUNNING in str(hook))
