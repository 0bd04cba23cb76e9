"""Test what `habitat-webhook status` reads, once and with -w. tests/diagnosis/status tests the findings."""

import json
import signal
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from click.testing import Result

from testbed.controlplane.client import Cluster
from testbed.processes.command_line import run
from testbed.samples.ring_pods import injected_pod, labeled_pod, stored
from testbed.servers.apiserver import FakeApiServer
from tests.cli.running import running_command
from tests.support.notes import other_notes
from tests.support.ring_on_server import RingNamespace
from webhook.common.names.rings import Ring
from webhook.diagnosis.cluster.watch_errors import WatchErrors
from webhook.rings.core import service


@pytest.fixture
def place(cluster: Cluster, namespace: str) -> RingNamespace:
    return RingNamespace(cluster, namespace)


def codes(report: dict[str, Any]) -> list[str]:
    ignored = other_notes("SeenInPart", "RingEmpty", "RingChanging", "RingKeyUnknown", "NoRingKey")
    return [f["code"] for part in [*report["rings"], report] for f in part["findings"] if f["code"] not in ignored]


def status(place: RingNamespace, *options: str) -> Result:
    return run("status", "--kubeconfig", place.cluster.kubeconfig, "-n", place.namespace, *options)


def status_json(place: RingNamespace, *options: str | Path) -> dict[str, Any]:
    return dict(json.loads(status(place, "-o", "json", *options).stdout))


def test_status_reads_a_real_api_server_and_follows_it(place: RingNamespace) -> None:
    pods = place.pods("web-0", "web-1")
    place.connect(pods)
    place.service()
    result = status(place)
    assert (result.exit_code, result.stderr) == (0, "")
    assert result.stdout.endswith("\n2 workloads, 2 pods: nothing is wrong in what could be checked\n")
    watch = ("status", "-w", f"--kubeconfig={place.cluster.kubeconfig}", "-n", place.namespace)
    with (
        running_command(*watch) as pipe,
        running_command(*watch, "-o", "json") as documents,
        running_command(*watch, terminal=(24, 100)) as terminal,
    ):
        assert pipe.until("nothing is wrong").splitlines()[1:4] == result.stdout.splitlines()[:3]
        assert json.loads(documents.until("\n}\n"))["ok"] is True
        assert terminal.until("nothing is wrong").startswith("\x1b[H\x1b[2JWORKLOAD")
        place.set_peers("web-0", [pods["web-1"], "192.0.2.9"])
        assert pipe.until("error DeadPeer: 192.0.2.9").lstrip().startswith("--- 20")
        assert codes(json.loads(documents.until("\n}\n"))) == ["DeadPeer"]
        assert "\x1b[H\x1b[2J" in terminal.until("\x1b[31merror DeadPeer:\x1b[0m")
        place.cluster.kubectl("delete", "service", "habitat-ring-default", "-n", place.namespace)
        assert "ServiceMissing" in pipe.until("2 errors")
        # The annotation is not shown, so it causes no block. The next block comes from the labeled pod.
        place.cluster.kubectl("annotate", "pod", "web-1", "-n", place.namespace, "note=mine")
        place.create(labeled_pod("hand", place.namespace), "pods")
        between = pipe.until("3 errors")
        assert between.count("--- 20") == between.count("NotInjected")
        assert (pipe.end(signal.SIGINT), pipe.errors()) == (130, "")
    assert status(place).exit_code == 1
    assert codes(status_json(place)) == ["ServiceMissing", "NotInjected", "DeadPeer"]


@pytest.fixture
def team(cluster: Cluster) -> Iterator[RingNamespace]:
    """Create the namespace of a shared ring."""
    with cluster.namespace() as name:
        yield RingNamespace(cluster, name)


def test_shared_ring_is_whole_with_all_namespaces_and_seen_in_part_with_one(
    place: RingNamespace, team: RingNamespace
) -> None:
    host, guest = team.pods("host", ring="shared"), place.pods("guest", ring=f"shared.{team.namespace}")
    team.set_peers("host", guest.values())
    place.set_peers("guest", host.values())
    team.service("shared")

    def ring_of(report: dict[str, Any]) -> dict[str, Any]:
        (ring,) = [r for r in report["rings"] if r["namespace"] == team.namespace]
        return dict(ring)

    whole = ring_of(status_json(place, "-A"))
    assert (whole["inPart"], whole["findings"]) == (False, [])
    assert sorted(pod["name"] for pod in whole["pods"]) == ["guest", "host"]
    # In its own namespace, only the unknown address suggests that the ring is shared, so the cluster is queried.
    for namespace_place in (place, team):
        result = status(namespace_place)
        assert result.exit_code == 0, result.stdout
        assert "members in other namespaces are not shown" in result.stdout
        part = ring_of(status_json(namespace_place))
        assert part["inPart"] is True
        assert [peer["alive"] for pod in part["pods"] for peer in pod["peers"]] == [None]


@pytest.fixture
def api(api: FakeApiServer) -> FakeApiServer:
    """Add a healthy ring."""
    api["shop/pods"] = [stored(injected_pod("web"), "10.0.0.1")]
    api["services"] = [service.desired_service(Ring("shop", "default"))]
    api["secrets/habitat-ring-default-key"] = {"metadata": {}}
    return api


@pytest.mark.parametrize(
    ("responses", "exit_code", "text"),
    [
        ({}, 0, "ring key: managed, Secret habitat-ring-default-key: present"),
        ({}, 0, "web.default  -      node-1\n"),
        ({"secrets/habitat-ring-default-key": 404}, 1, "the Secret shop/habitat-ring-default-key is missing"),
        ({"secrets/habitat-ring-default-key": 403}, 0, "habitat-ring-default-key: not checked"),
        ({"services": 403}, 0, "Service habitat-ring-default: not checked"),
        ({"services": [{"metadata": {"name": "habitat-ring-default", "namespace": "shop"}}]}, 1, "ForeignService"),
        ({"shop/pods": [], "services": []}, 0, "namespace shop has no injected pods; "),
    ],
)
def test_status_judges_what_it_may_read(
    api: FakeApiServer, responses: dict[str, Any], exit_code: int, text: str
) -> None:
    api.update(responses)
    result = api.run("status", "-o", "wide")
    assert text in result.stdout
    assert result.exit_code == exit_code


@pytest.mark.parametrize("code", [403, 500])
def test_status_shows_the_followers_that_it_can_list_and_names_the_other_kinds(api: FakeApiServer, code: int) -> None:
    metadata = {"name": "web", "namespace": "shop", "annotations": {"habitat.sh/follow": "stable"}}
    metadata["labels"] = {"habitat.sh/followed": "true"}
    api.update({"deployments": [{"metadata": metadata}], "statefulsets": code})
    report = api.json("status")
    assert ([follower["name"] for follower in report["followers"]], report["unlistedKinds"]) == (
        ["web"],
        ["StatefulSet"],
    )


def test_status_uses_the_named_context(api: FakeApiServer) -> None:
    api.kubeconfig.write_text(api.kubeconfig.read_text().replace("current-context: here", "current-context: none"))
    assert "1 workload, 1 pod" in run("status", "--context=here", KUBECONFIG=str(api.kubeconfig)).stdout


def test_status_calls_an_address_dead_only_if_no_other_namespace_can_have_it(api: FakeApiServer) -> None:
    api["shop/pods"] = [stored(injected_pod("web"), "10.0.0.1", peers=["192.0.2.9"])]
    assert codes(api.json("status")) == ["DeadPeer"]
    api["api/v1/pods"] = 403
    assert codes(api.json("status")) == ["SeenInPart"]
    assert codes(api.json("status", "--shared-rings=")) == ["DeadPeer"]


def test_status_watch_says_that_it_is_stale_and_fits_a_small_terminal(api: FakeApiServer) -> None:
    api["services"] = []
    watch = ("status", "-w", f"--kubeconfig={api.kubeconfig}")
    with running_command(*watch) as pipe, running_command(*watch, terminal=(4, 200), NO_COLOR="1") as terminal:
        for process in (pipe, terminal):
            assert "out of date, because the API server does not respond: " in process.until("sorry")
            assert process.until("ROLLOUT").split()[0] == "WORKLOAD"
        last_line = terminal.until("-w").strip()
    hidden = len(api.run("status").stdout.splitlines()) - 1
    assert last_line == f"… {hidden} more lines: enlarge the window, or run the command without -w"


def test_watch_errors_keeps_an_error_until_its_informer_recovers() -> None:
    calls: list[str] = []
    errors = WatchErrors(lambda: calls.append(errors.text))
    errors.record("pods0", "refused")
    errors.record("services", "informer failed")
    errors.record("pods0", "")
    errors.record("pods1", "")
    errors.record("services", "")
    assert calls == ["refused", "refused", "informer failed", ""]
