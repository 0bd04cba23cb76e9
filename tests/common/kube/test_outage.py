"""Informers, elections and Events survive an outage of the API server. This needs its own control plane."""

import shutil
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from testbed.controlplane.client import wait_for
from testbed.controlplane.cluster import ControlPlane
from tests.common.kube.conftest import CapturedLog, assert_api_error
from tests.common.kube.test_election import Candidate
from tests.common.kube.test_events import recording, service
from tests.common.kube.test_informer import running, values
from tests.support.outages import kills_server
from webhook.common.findings.event_reasons import EventReason
from webhook.common.kube.client import ApiError, Client

MAPS = "/api/v1/namespaces/default/configmaps"


@kills_server
@pytest.mark.usefixtures("programs")
def test_informer_election_and_events_survive_an_outage(log: CapturedLog) -> None:
    """One test covers all three, because an outage takes seconds."""
    with ControlPlane(nodes=1) as cluster, closing(Client.connect(cluster.kubeconfig)) as client, ExitStack() as stack:
        ((_, version),) = client.list(MAPS)
        client.create(MAPS, {"metadata": {"name": "a"}, "data": {"value": "1"}})
        informer, changes = stack.enter_context(running(client, log, path=MAPS, fields="metadata.name=a"))
        recorder, dropped = stack.enter_context(recording(client, log))
        terms: list[str] = []
        for name in ("one", "two"):
            stack.enter_context(Candidate(client, "default", name, log, terms))
        wait_for("the list and a leader", lambda: informer.synced and terms == ["started"])

        cluster.stop_apiserver()
        wait_for("the end of the term", lambda: terms == ["started", "stopped"])
        recorder.event(service("default"), EventReason.RING_HEALED, "during the outage")
        wait_for("the informer's warning", lambda: log.with_message("informer interrupted"))
        assert assert_api_error(client.get, MAPS).status == 0
        cluster.start_apiserver()

        client.patch(f"{MAPS}/a", {"data": {"value": "2"}})
        with pytest.raises(ApiError, match="410 Expired"), client.watch(MAPS, version, seconds=2) as watch:
            list(watch)
        wait_for("what happened since", lambda: values(changes) == ["+a=1", "-a=1 +a=2"])
        wait_for("a leader", lambda: terms[-1] == "started")
        wait_for("the event", lambda: "during the outage" in cluster.kubectl("get", "events"))
    assert terms == ["started", "stopped"] * (len(terms) // 2), "never two at once"
    assert dropped == []
    assert log.with_message("informer recovered")


@kills_server
@pytest.mark.usefixtures("programs")
def test_informer_recovers_from_a_restore_of_etcd(log: CapturedLog, tmp_path: Path) -> None:
    """The restored server accepts a watch from a version that it has not reached, and reports nothing."""
    with ControlPlane(nodes=1) as cluster, closing(Client.connect(cluster.kubeconfig)) as client:
        etcd = cluster.processes["etcd"]
        data = Path(f"/proc/{etcd.pid}/cwd").resolve() / "etcd"

        def copy_while_stopped(source: Path, target: Path) -> None:
            cluster.stop_apiserver()
            etcd.stop()
            shutil.rmtree(target, ignore_errors=True)
            shutil.copytree(source, target)
            for socket_file in data.parent.glob("etcd-*.sock*"):  # A killed etcd leaves them behind.
                socket_file.unlink()
            etcd.start()
            cluster.start_apiserver()

        client.create(MAPS, {"metadata": {"name": "a"}, "data": {"value": "saved"}})
        copy_while_stopped(data, tmp_path / "backup")
        with running(client, log, path=MAPS, fields="metadata.name=a") as (informer, _):

            def wait_for_value(value: str) -> None:
                wait_for(f"the value {value}", lambda: [seen.value for seen in informer.store.values()] == [value])

            for number in range(300):
                client.patch(f"{MAPS}/a", {"data": {"value": str(number)}})
            wait_for_value("299")
            copy_while_stopped(tmp_path / "backup", data)
            wait_for_value("saved")
            client.patch(f"{MAPS}/a", {"data": {"value": "later"}})
            wait_for_value("later")
            assert informer.relists >= 1
