"""`make run` works as its user sees it: a service that stays up, or the playground alone and the reason.

The tests that use `run` share one cluster, and each leaves its scene healthy.
"""

import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from testbed import ROOT
from testbed.browser import Page, start_browser
from testbed.controlplane.cache import GUARD_VARIABLE
from testbed.controlplane.client import wait_for
from testbed.demo import scene
from testbed.manual.page import shows, transcript
from testbed.processes.command_line import policy
from tests.demo.running import COMMAND, WITH_PAGE, Parts, Run, assert_ends, running
from tests.diagnosis.web.playground.marks import needs_browser

STANDALONE = (ROOT / "deploy" / "examples" / "standalone.yaml").read_text()
POLICY = scene.POLICY.read_text()
_SUMMARY = re.compile(r"Page requests: (\S+) served, (\S+) failed\. Writes: (\S+) served, (\S+) failed, (\S+) lost\.")


@pytest.fixture(scope="module")
def run(programs: dict[str, Path]) -> Iterator[Run]:
    with running(*WITH_PAGE) as demo:
        yield demo


def is_idle(parts: Parts) -> bool:
    """Return whether no action runs. Two actions also depend on where the pods are, or on the release of web."""
    return all(
        action["enabled"] for action in parts["actions"] if action["id"] not in ("turn-off-node", "change-config")
    )


def assert_succeeded(entry: dict[str, Any]) -> None:
    assert entry["succeeded"], "\n".join([*(line["text"] for line in entry["lines"]), entry["result"]])


def perform(run: Run, action: str) -> dict[str, Any]:
    """Carry out an action, and return its entry with the client's counts."""
    run.follow(is_idle)
    entry = run.finished_entry(run.post("/live/action", action=action)["entry"])
    assert_succeeded(entry)
    counts = [int(count.replace(",", "")) for count in _SUMMARY.findall(entry["result"])[0]]
    assert entry["lost"] == counts[-1]
    return entry | dict(zip(("pages", "pages_failed", "writes", "writes_failed", "lost"), counts, strict=True))


def apply(run: Run, manifest: str, rules: str = POLICY) -> dict[str, Any]:
    """Select Apply, and return the response together with the finished entry."""
    response = run.post("/live/apply", manifest=manifest, policy=rules)
    story = run.follow(bool)["story"]
    return run.finished_entry(next(entry["id"] for entry in story if entry["title"].startswith("Apply"))) | {
        "accepted": response["accepted"],
        "output": " ".join(response["lines"]),
    }


def leader(run: Run) -> str:
    return next(str(pod["name"]) for pod in run.follow(is_idle)["pods"] if pod["leads"])


def assert_tools_agree(run: Run, exit_code: int = 0) -> None:
    """Assert that the page, `status` and `doctor` all report errors, or that none of them does."""
    run.follow(lambda parts: bool(parts["status"]["errors"]) if exit_code else parts["status"]["settled"])
    for tool in ("status -A", "doctor"):
        wait_for(f"{tool} to agree", lambda tool=tool: run.exit_code(tool) == exit_code, seconds=120)
    codes = {finding["code"] for finding in run.follow(bool)[scene.RING]["findings"]}
    assert codes.isdisjoint({"PortsNotOpened", "ConfigurationOutdated", "DataLost"})


def test_scene_starts_with_a_bound_web_service_and_traffic(run: Run) -> None:
    parts = run.follow(lambda parts: is_idle(parts) and all(stream["served"] for stream in parts["traffic"]))
    assert {step["state"] for step in parts["cluster"]["steps"]} == {"done"}
    names = ["db A", "db B", "db C", "proxy A", "proxy B", "web A", "web B"]
    assert sorted(pod["nickname"] for pod in parts["pods"]) == names
    binds = {(pod["group"], b["service"], b["group"]) for pod in parts["pods"] for b in pod["binds"].values()}
    assert binds == {("proxy.default", scene.WEB, "web.default"), ("web.default", scene.LEADER_SERVICE, "db.default")}
    assert parts["story"][0]["succeeded"]
    assert_tools_agree(run)


@pytest.mark.parametrize("page", ["../README.md", "quick-start.md"])
def test_page_shows_what_make_run_prints(page: str, run: Run) -> None:
    assert shows(dict(transcript(page))["make run"], run.output), run.output


def test_tour_shows_the_three_ways_with_their_results(run: Run) -> None:
    parts = run.follow(is_idle)
    [label], [_, pod], [members], [typo], [_, refusal] = (chapter["exhibits"] for chapter in parts["tour"])
    assert label["output"] == ["namespace/habitat-demo labeled"]
    assert pod["added"].keys() >= {"args", "env", "ports", "probes", "peers"}
    assert {line.split()[2] for line in members["output"]} == {member["name"] for member in parts["pods"]}
    assert "leeder" in " ".join(typo["output"])
    assert "HAB_SUP_GATEWAY_AUTH_TOKEN" in pod["added"]["env"]
    assert "platform" in " ".join(refusal["output"])


def test_command_of_a_pod_prints_its_log(run: Run) -> None:
    member = run.follow(is_idle)[scene.RING]["groups"][0]["members"][0]
    assert member["command"].startswith("kubectl logs ")
    assert "db.default(SV): Starting service" in run.assert_works(member["command"])


def test_config_change_replaces_the_web_pods_and_reaches_the_editor(run: Run) -> None:
    before = {pod["uid"] for pod in run.follow(is_idle)["pods"]}
    entry = perform(run, "change-config")
    parts = run.follow(lambda parts: is_idle(parts) and len(parts["pods"]) == len(before))
    assert [pod["greeting"] for pod in parts["pods"] if pod["uid"] not in before] == ["Bonjour"] * 2
    assert 'greeting = "Bonjour"' in parts["manifest"]
    assert entry["pages_failed"] == 0
    assert entry["command"].endswith(f"kubectl rollout restart deployment/{scene.WEB}")


def test_proxy_keeps_the_address_of_the_service_in_a_rollout_of_web(run: Run) -> None:
    def uids(group: str) -> set[str]:
        return {pod["uid"] for pod in run.follow(is_idle)["pods"] if pod["group"] == group}

    proxies, providers = uids("proxy.default"), uids("web.default")
    address = run.assert_works(f"kubectl get service {scene.WEB} -o jsonpath='{{.spec.clusterIP}}'").strip()
    entry = perform(run, "roll-out-web")
    assert (entry["pages"] > 0, entry["pages_failed"]) == (True, 0)
    assert any(f"has kept the address {address}," in line["text"] for line in entry["lines"])
    assert (uids("proxy.default"), uids("web.default") & providers) == (proxies, set())


@pytest.mark.nightly("test_services_in_model.py::test_broken_release_stops_the_rollout_and_fails_no_request")
def test_broken_release_stops_and_no_page_request_fails(run: Run) -> None:
    entry = perform(run, "broken-release")
    assert (entry["pages"] > 0, entry["pages_failed"]) == (True, 0)
    assert_tools_agree(run, exit_code=1)
    assert perform(run, "roll-back")["pages_failed"] == 0
    assert_tools_agree(run)


@pytest.mark.nightly("test_switchover.py::test_switchover_reports_a_refusal_and_then_moves_the_leader")
def test_switchover_moves_the_leader_and_loses_no_write(run: Run) -> None:
    former = leader(run)
    entry = perform(run, "switchover")
    assert entry["command"].startswith("habitat-webhook switchover ")
    assert leader(run) != former
    assert entry["lost"] == 0
    assert entry["pages_failed"] <= entry["writes_failed"]  # Only the wait for the leader fails a page.


@needs_browser
def test_double_click_kills_the_leader_once(run: Run) -> None:
    button = "[data-action=kill-leader][aria-disabled=false]"
    run.follow(is_idle)
    with start_browser() as driver:
        driver.get(run.address)
        page = Page(driver)
        [former] = page.until(lambda: page.texts(button) and page.texts(".pod.leader .name"))
        driver.execute_script(
            "const button = document.querySelector(arguments[0]); button.click(); button.click()", button
        )
        [entry] = [e for e in run.follow(lambda parts: "Kill" in str(parts["story"]))["story"] if "Kill" in e["title"]]
        assert entry["title"] == f"Kill the leader, {former}"
        assert_succeeded(run.finished_entry(entry["id"]))
        page.until(lambda: page.texts(".pod.leader .name") not in ([], [former]))
        assert (page.texts("#refused"), page.errors()) == ([""], [])
    assert run.follow(is_idle)["traffic"][1]["failed"] > 0


@pytest.mark.nightly("test_status_in_failures.py::test_split_is_reported_while_it_lasts_and_not_long_after")
def test_cut_is_shown_while_it_lasts_and_the_ring_heals(run: Run) -> None:
    former = leader(run)
    entry_id = run.post("/live/action", action="cut-network")["entry"]
    run.follow(lambda parts: [pod["name"] for pod in parts["pods"] if pod["cut_off"]] == [former])
    assert_succeeded(run.finished_entry(entry_id))
    assert leader(run) != former
    run.follow(lambda parts: {(pod["phase"], pod["cut_off"]) for pod in parts["pods"]} == {("ready", False)})
    assert_tools_agree(run)


@pytest.mark.nightly("test_make_run.py::test_once_begins_with_the_webhook_and_tells_the_story")
def test_dead_node_loses_no_write_and_its_pause_is_explained(run: Run) -> None:
    former = leader(run)
    entry = perform(run, "turn-off-node")
    assert leader(run) != former
    assert (entry["writes_failed"] > 0, entry["lost"]) == (True, 0)
    texts = [line["text"] for line in entry["lines"]]
    assert any("has every write that" in text for text in texts)
    assert any(text.startswith("Writes failed for") and "mainly because" in text for text in texts)
    assert not any("NoQuorum" in text for text in texts)
    assert_tools_agree(run)


@pytest.mark.nightly("test_services_in_model.py::test_planned_operation_loses_no_write")
@pytest.mark.parametrize("action", ["delete-pod", "drain-node", "roll-out"])
def test_action_with_kubectl_leaves_a_healthy_scene(run: Run, action: str) -> None:
    assert perform(run, action)["command"].startswith("kubectl ")
    assert_tools_agree(run)


def test_dry_run_says_what_apply_would_do(run: Run) -> None:
    current = run.post("/live/dry-run", manifest=run.follow(is_idle)["manifest"], policy=POLICY)
    assert current == {"accepted": True, "lines": []}
    assert run.post("/live/dry-run", manifest=STANDALONE, policy=POLICY)["lines"] == [
        "deployment.apps/redis created (server dry run)"
    ]
    typo = run.post("/live/dry-run", manifest=STANDALONE.replace("spec:\n", "spec:\n  replica: 2\n", 1), policy=POLICY)
    assert not typo["accepted"]
    assert 'unknown field "spec.replica"' in " ".join(typo["lines"])


def test_typo_in_an_existing_workload_is_reported_without_the_patch(run: Run) -> None:
    manifest = run.follow(is_idle)["manifest"].replace("replicas: 2", "replica: 2")
    output = " ".join(run.post("/live/dry-run", manifest=manifest, policy=POLICY)["lines"])
    assert 'unknown field "spec.replica"' in output
    assert "last-applied-configuration" not in output


def test_apply_reports_a_policy_that_refuses_an_unchanged_workload(run: Run) -> None:
    entry = apply(run, run.follow(is_idle)["manifest"], policy("name: no-web, deny: {service: [web]}"))
    assert apply(run, "")["succeeded"]
    assert not entry["succeeded"]
    assert "refuses new ones because of habitat.sh/service" in entry["result"]


def test_apply_puts_the_policy_in_force_and_is_narrated(run: Run) -> None:
    refused = apply(run, STANDALONE, policy("name: no-redis, deny: {service: [redis]}"))
    assert (refused["accepted"], refused["succeeded"]) == (False, False)
    assert "no-redis" in refused["output"]
    accepted = apply(run, STANDALONE)
    assert (accepted["accepted"], accepted["succeeded"], accepted["ring"]) == (True, True, "habitat-demo/redis")
    assert "deployment.apps/redis created" in [line["text"] for line in accepted["lines"]]


def test_pods_wait_for_a_bind_and_for_a_secret(run: Run) -> None:
    def variant(name: str, annotation: str) -> str:
        return STANDALONE.replace("redis", name).replace(
            "habitat.sh/service:", f"{annotation}\n        habitat.sh/service:"
        )

    manifest = "---\n".join(
        (
            variant("bound", "habitat.sh/bind: db:other.default\n        habitat.sh/ring: other"),
            variant("secret", "habitat.sh/config-secret: absent"),
        )
    )
    assert not apply(run, manifest)["succeeded"]
    expected = {"other.default", "Secret absent"}
    run.follow(lambda parts: {pod["waits_for"] for pod in parts["pods"] if pod["phase"] == "waiting"} == expected)
    run.follow(lambda parts: "WaitsForBind" in [error["code"] for error in parts["status"]["errors"]])
    run.assert_works("kubectl create secret generic absent --from-literal=user.toml=a=1")
    run.assert_works("kubectl rollout status deployment/secret --timeout=5m")


def test_run_ends_everything_that_it_started(run: Run) -> None:
    """This is the last test that uses `run`."""
    assert_ends(run, min_processes=6)


@pytest.mark.usefixtures("programs")
def test_once_begins_with_the_webhook_and_tells_the_story() -> None:
    completed = subprocess.run([*COMMAND, "--once"], cwd=ROOT, capture_output=True, text=True)
    assert completed.returncode == 0, completed.stdout + completed.stderr
    headings = re.findall(r"^── (\S+ \w+)", completed.stdout, re.MULTILINE)
    tour = ["1. Label", "2. Annotate", "3. The", "4. A", "5. Set"]
    expected = ["Start a", *tour, "Roll out", "Turn off", "What you"]
    assert [heading for heading in headings if heading != "Other changes"] == expected
    assert [lost for *_, lost in _SUMMARY.findall(" ".join(completed.stdout.split()))] == ["0"] * 2
    assert "so the proxy needed no restart" in " ".join(completed.stdout.split())
    assert "The database has lost no acknowledged write." in " ".join(completed.stdout.split())
    assert not re.search(r"✓[^✓]*\b[1-9][\d,]* failed", completed.stdout.partition("── Turn off")[2])


WITHOUT_PROGRAMS = f"{GUARD_VARIABLE}=none"


def test_once_without_kubernetes_shows_the_injection_and_what_is_missing() -> None:
    environment = os.environ | {GUARD_VARIABLE: "none"}
    completed = subprocess.run([*COMMAND, "--once"], cwd=ROOT, capture_output=True, text=True, env=environment)
    assert (completed.returncode, completed.stderr) == (0, "")
    assert "Installing etcd" in " ".join(completed.stdout.split())  # This is part of the reason.
    assert "habitat.sh/bind: database:service/demo-db-leader" in completed.stdout
    assert "--bind=database:" in completed.stdout


def test_page_without_kubernetes_stays_up_and_says_why() -> None:
    with running("env", WITHOUT_PROGRAMS, *WITH_PAGE, until="http://") as demo:
        cluster = demo.follow(lambda parts: parts["cluster"]["phase"] != "starting")["cluster"]
    assert cluster["phase"] == "unavailable"
    assert "Installing etcd" in cluster["reason"]
    assert demo.process.returncode == 0
