"""Run the runbook's commands on a real API server whose webhook is down, and check that each can be undone."""

import json
import shlex
from collections.abc import Sequence
from datetime import UTC, datetime
from itertools import pairwise

import pytest

from certs import dev
from testbed.controlplane.client import Cluster
from testbed.installation.webhook_config import registration
from testbed.manual.page import DOCS, commands, inline
from testbed.processes.command_line import run
from tests.docs.shop import ANNOTATIONS, UNREACHABLE_URL, admission_error, deploy, shell, try_command, web_pods
from tests.support.promql import selectors
from tools.docs.metrics_page import rules

COMMANDS = commands("runbook.md")
PAGES = (
    *("../README.md", "quick-start.md", "install.md", "upgrade-uninstall.md", "security.md", "runbook.md"),
    *("what-is-injected.md", "configuration.md", "rings.md", "hardened-pods.md", "move-in.md"),
    *("data-volumes.md", "leaders.md", "redis.md", "passwords.md", "leader-packages.md"),
)
DOCUMENTED_COMMANDS = {
    line: None
    for page in PAGES
    for line in [*inline(page), *(command for section in commands(page).values() for command in section)]
}
FAILED_CREATE = COMMANDS["First look"][2]


def off_and_on(title: str) -> Sequence[str]:
    """Return the command of a section that turns injection off, and the one that turns it on again."""
    assert len(COMMANDS[title]) == 2, f"{title}: {COMMANDS[title]}"
    return COMMANDS[title]


def test_first_look_probe_shows_the_error(webhook_down: Cluster) -> None:
    probe = COMMANDS["First look"][-1]
    assert "failed calling webhook" in try_command(webhook_down, probe).stdout
    shell(webhook_down, off_and_on("Fail open")[0])
    webhook_down.wait(
        "the probe to pass", lambda: "created (server dry run)" in try_command(webhook_down, probe).stdout
    )


@pytest.mark.parametrize("command", [command for command in COMMANDS["First look"][:-1] if " logs " not in command])
def test_first_look_commands_succeed(webhook_down: Cluster, command: str) -> None:
    shell(webhook_down, command)


def test_one_workload_is_switched_off_and_on(webhook_down: Cluster) -> None:
    off, on = off_and_on("One workload")
    deploy(webhook_down, "web", "shop", ANNOTATIONS)
    webhook_down.wait("a FailedCreate Event", lambda: "failed calling webhook" in shell(webhook_down, FAILED_CREATE))
    assert web_pods(webhook_down) == []
    shell(webhook_down, off)
    webhook_down.wait("a pod that bypasses the webhook", lambda: len(web_pods(webhook_down)) == 1)
    shell(webhook_down, on)
    template = webhook_down.get("deployment", "web", "--namespace=shop")["spec"]["template"]
    assert template["metadata"]["annotations"] == ANNOTATIONS


def test_one_namespace_is_switched_off_and_on(webhook_down: Cluster) -> None:
    off, on = off_and_on("One namespace")
    shell(webhook_down, off)
    webhook_down.wait("pods to bypass the webhook", lambda: not admission_error(webhook_down))
    shell(webhook_down, on)
    webhook_down.wait("pods to be sent to the webhook", lambda: admission_error(webhook_down))


def test_failure_policy_is_relaxed_and_restored(webhook_down: Cluster) -> None:
    off, on = off_and_on("Fail open")
    shell(webhook_down, off)
    webhook_down.wait("the webhook to fail open", lambda: not admission_error(webhook_down))
    shell(webhook_down, on)
    webhook_down.wait("the webhook to fail closed", lambda: admission_error(webhook_down))
    webhooks = webhook_down.get("mutatingwebhookconfiguration", "habitat-webhook")["webhooks"]
    shipped = registration(UNREACHABLE_URL, b"")["webhooks"]
    assert [webhook["failurePolicy"] for webhook in webhooks] == [webhook["failurePolicy"] for webhook in shipped]


def test_removing_the_configurations_stops_calls_to_the_webhook(webhook_down: Cluster) -> None:
    (off,) = COMMANDS["Remove the webhook configurations"]
    shell(webhook_down, off)
    webhook_down.wait("pods to bypass the webhook", lambda: not admission_error(webhook_down))
    shell(webhook_down, off)  # The command is idempotent.


def test_uninjected_pods_are_found(webhook_down: Cluster) -> None:
    (find,) = COMMANDS["Find pods that were not injected"]
    assert shell(webhook_down, find) == ""
    shell(webhook_down, off_and_on("Fail open")[0])
    annotations = {
        "plain": {},
        "by-service": ANNOTATIONS,
        "by-package": {"habitat.sh/package": "core/web"},
        "opted-out": ANNOTATIONS | {"habitat.sh/inject": "false"},
    }
    for name, pod_annotations in annotations.items():
        deploy(webhook_down, name, "shop", pod_annotations)
    items = webhook_down.wait(
        "the pods", lambda: len(p := webhook_down.get("pods", "--namespace=shop")["items"]) == 4 and p
    )
    uninjected = [p["metadata"]["name"] for p in items if p["metadata"]["labels"]["app"].startswith("by-")]
    assert sorted(shell(webhook_down, find).split()) == sorted(f"shop/{name}" for name in uninjected)


def test_replicaset_in_backoff_retries_immediately(webhook_down: Cluster) -> None:
    (retry,) = COMMANDS["The webhook does not answer"]
    deploy(webhook_down, "web", "shop", ANNOTATIONS)
    # The ReplicaSet's backoff starts at 5 ms and doubles, so it is 10 s after eleven failures.
    webhook_down.wait("eleven refusals", lambda: _count_failed_creates(webhook_down) >= 11)
    shell(webhook_down, off_and_on("Fail open")[0])
    webhook_down.wait("the webhook to fail open", lambda: not admission_error(webhook_down))
    shell(webhook_down, retry)
    webhook_down.wait("its pod", lambda: web_pods(webhook_down), seconds=5)
    shell(webhook_down, retry)  # The command can be repeated.


def _count_failed_creates(cluster: Cluster) -> int:
    events = cluster.get("events", "--field-selector=reason=FailedCreate", "--namespace=shop")["items"]
    return sum(event.get("count") or 1 for event in events)


def test_certificate_and_the_bundle_can_be_read(webhook_down: Cluster) -> None:
    status, served, trusted, leader, label = COMMANDS["Certificate errors"]
    assert status == "habitat-webhook certs status"  # tests/cli runs it
    certificate = {
        "data": {
            "tls.crt": registration(UNREACHABLE_URL, _serving_certificate())["webhooks"][0]["clientConfig"]["caBundle"]
        }
    }
    webhook_down.kubectl(
        "-n", "habitat-webhook", "patch", "secret", "habitat-webhook-tls", "-p", json.dumps(certificate)
    )
    assert "notAfter=" in shell(webhook_down, served)
    assert "DNS:habitat-webhook.habitat-webhook.svc" in shell(webhook_down, served)
    assert "sha256 Fingerprint=" in shell(webhook_down, trusted)
    assert shell(webhook_down, leader).startswith("controller-0 ")
    assert shell(webhook_down, label) == "\n"
    webhook_down.kubectl("label", "mutatingwebhookconfiguration/habitat-webhook", "habitat.sh/ca-bundle=managed")
    assert shell(webhook_down, label) == "managed\n"


def _serving_certificate() -> bytes:
    return dev.issue(["habitat-webhook.habitat-webhook.svc"], now=datetime.now(UTC)).certificate


def test_documented_api_server_metrics_exist(webhook_down: Cluster) -> None:
    (command,) = COMMANDS["API server metrics"]
    shell(webhook_down, off_and_on("Fail open")[0])
    webhook_down.wait("the webhook to fail open", lambda: not admission_error(webhook_down))
    lines = shell(webhook_down, command).splitlines()
    assert all("habitat.sh" in line for line in lines)
    text = (DOCS / "runbook.md").read_text()
    table = text[text.index("## API server metrics") :]
    documented = {row.split("`")[1].partition("{")[0] for row in table.splitlines() if row.startswith("| `apiserver")}
    exported = {line.partition("{")[0].removesuffix("_count").removesuffix("_sum") for line in lines}
    absent_until_failure = {"apiserver_admission_match_condition_evaluation_errors_total"}  # No condition fails here.
    assert documented - absent_until_failure <= {name + end for name in exported for end in ("", "_count")}
    assert any('error_type="calling_webhook_error"' in line for line in lines)
    for selector in (
        candidate
        for rule in rules()
        for candidate in selectors(rule["expr"])
        if candidate.name.startswith("apiserver_")
    ):
        sample = next((line for line in lines if line.startswith(selector.name + "{")), None)
        assert sample, f"{selector.name} is used by an alert, but not exported"
        # Prometheus adds the first two (https://prometheus.io/docs/concepts/jobs_instances/), and a store the third.
        assert all(f'{label}="' in sample for label in selector.labels - {"job", "instance", "cluster"}), sample


def test_selectors_for_velero_parse(cluster: Cluster) -> None:
    """Velero and this command of kubectl both use `ParseToLabelSelector`, which refuses the operator `!=`."""
    lines = (shlex.split(command) for command in DOCUMENTED_COMMANDS if command.startswith("velero "))
    values = (value for words in lines for flag, value in pairwise(words) if flag in ("--selector", "--or-selector"))
    documented = {selector for value in values for selector in value.split(" or ")}
    parse = ("create", "poddisruptionbudget", "any", "--min-available=1", "--dry-run=client", "--selector")
    assert documented
    assert [text for text in (*documented, "a!=b") if cluster.run_kubectl(*parse, text).returncode] == ["a!=b"]


@pytest.mark.parametrize(
    "command", [command for command in DOCUMENTED_COMMANDS if command.startswith(("kubectl ", "habitat-webhook "))]
)
def test_every_documented_command_and_flag_exists(cluster: Cluster, command: str) -> None:
    """Both programs reject an unknown command or flag before they print their help."""
    command = command.replace("kubectl habitat", "habitat-webhook")
    program, *words = shlex.split(command.partition(" | ")[0].partition(" -- ")[0], comments=True)
    if program == "habitat-webhook":
        result = run(*words, "--help")
        assert result.exit_code == 0, result.output
    else:
        result = cluster.run_kubectl(*words, "--help")
        assert (result.returncode, result.stderr) == (0, ""), command
        assert "SUBCOMMAND" not in result.stdout, f"{command}: the subcommand is missing"
