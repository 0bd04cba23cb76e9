"""A pod that is being created when the webhook gets SIGTERM is still created and injected."""

from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from testbed.controlplane.client import Cluster
from testbed.controlplane.manifests import ANNOTATIONS, annotated_pod
from testbed.installation.manifests import install, named
from testbed.processes.admission import injected, served_namespace
from testbed.processes.server import WebhookServer
from tests.support.relay import relay

LARGE = ANNOTATIONS | {"example.com/large": "x" * 100_000}
PARTIAL_REVIEW_BYTES = 40_000
"""This is more than a TLS handshake, and less than the review of the large pod."""


def shipped_flags() -> list[str]:
    """Return the shutdown flags that deploy/install.yaml gives to `serve`."""
    [container] = named(install(), "Deployment", "habitat-webhook")["spec"]["template"]["spec"]["containers"]
    flags = [flag for flag in container["args"] if flag.startswith(("--shutdown-delay=", "--drain-timeout="))]
    assert len(flags) == 2
    return flags


@pytest.mark.parametrize("draining", [False, True], ids=["during the delay", "when it takes no new connection"])
def test_pod_whose_review_is_half_sent_at_sigterm_is_created_and_injected(
    cluster: Cluster, tmp_path: Path, draining: bool
) -> None:
    flags = [*shipped_flags(), *(["--shutdown-delay=0"] if draining else [])]
    with (
        WebhookServer(tmp_path, *flags) as server,
        relay(server.port) as proxy,
        served_namespace(cluster, f"https://127.0.0.1:{proxy.port}", server.files.ca) as namespace,
        ThreadPoolExecutor(1) as client,
    ):
        proxy.hold(after=PARTIAL_REVIEW_BYTES)
        created = client.submit(
            cluster.administer, "POST", f"/api/v1/namespaces/{namespace}/pods", annotated_pod(LARGE)
        )
        try:
            cluster.wait("the review to begin", lambda: server.metric("in_flight_requests") == 1)
            server.terminate()
            if draining:
                server.wait_for_line("draining")
            else:
                cluster.wait("not being ready", lambda: server.get("/readyz")[0] == 503)
            assert not created.done()
        finally:
            proxy.release()
        assert injected(created.result())
        assert server.wait() == 0
