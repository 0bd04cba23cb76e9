"""Cause incidents, and require that each alert arrives once at the right receiver, and is resolved."""

import contextlib
import json
import time
from base64 import b64decode, b64encode
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from certs import authorities
from testbed.node.installation import DEPLOYMENTS, NAMESPACE, Installation
from testbed.releases import LAST_RELEASE
from testbed.services import consumers, nodes
from testbed.services.alerts.servers import Delivery, Monitoring, monitoring
from testbed.services.former_members import make_old
from testbed.services.packages import PUBLIC_REDIS, WEB
from testbed.services.product import tree_of
from testbed.services.results import Result, report
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import until
from tools.docs.dashboard import queries

NAME = "alerts"
_LONGEST_DELAY_SECONDS = 20 * 60
_SETTLE_SECONDS = 180
"""A second page for the same cause would arrive within this time."""
_FIRING = 'ALERTS{alertstate="firing"}'
_TLS_SECRET, _BROKEN = "habitat-webhook-tls", "/dev/shm/broken"
_BUILDER = "follow.enabled=true,follow.builder=http://127.0.0.1:9,images.build=true,images.origins={acme}"
"""These values add the last role and its metrics. No workload follows a channel, so nothing asks that Builder."""


@dataclass
class _Incident:
    """An alert that is expected at a receiver, and the time at which its cause has begun or ended."""

    test: _Test
    receiver: str
    alert: str
    since: float
    seconds: float = 0.0

    def _wait_for(self, status: str) -> float:
        expected = Delivery(self.receiver, self.alert, status)
        self.test.expected.append(expected)
        arrivals = self.test.servers.deliveries
        arrived_at = until(f"{self.alert} to be {status}", lambda: arrivals.get(expected), _LONGEST_DELAY_SECONDS)[0]
        report(f"{self.alert} is {status} at {self.receiver}")
        return arrived_at - self.since

    def wait(self) -> None:
        self.seconds = self._wait_for("firing")

    def end(self) -> None:
        self.since = time.time()

    def wait_until_resolved(self) -> None:
        note = f"time: until {self.receiver} has it; resolved {self._wait_for('resolved'):.0f} s after the cure"
        self.test.run.record(Result(f"{NAME}/{self.alert}", self.seconds, note=note))


class _Test:
    """A Redis group and two web servers, which a real Prometheus watches."""

    def __init__(self, run: Run, servers: Monitoring) -> None:
        self.run, self.servers, self.began = run, servers, time.time()
        self.installation = Installation(run.product.cluster, 0.0)
        self.expected: list[Delivery] = []
        self.redis, self.web = run.new(PUBLIC_REDIS, "--topology=leader"), run.new(WEB["healthy"], "--replicas=2")
        self.web.container["readinessProbe"] = {"exec": {"command": ["test", "!", "-e", _BROKEN]}, "periodSeconds": 2}
        self.old = run.new(WEB["healthy"], "--name=old", "--replicas=2")
        self.old.annotations["habitat.sh/ring"] = "old"
        consumers.start(self.redis, self.web, self.old)

    def begin(self, alert: str, receiver: str, namespace: str = NAMESPACE) -> _Incident:
        return _Incident(self, f"{namespace}/{receiver}", alert, time.time())

    def maintain(self) -> None:
        """Upgrade the installation, drain the node of a leader, and roll out the workloads."""
        self.run.product.install(None, f"--set={_BUILDER},images.pushSecret={_PUSH_SECRET['metadata']['name']}")
        node = self.redis.leader().node
        self.run.product.cluster.kubectl("drain", node, "--ignore-daemonsets", "--delete-emptydir-data")
        self.run.product.cluster.kubectl("uncordon", node)
        for workload in (self.redis, self.web):
            workload.wait_for_rollout()
            workload.restart()

    @contextlib.contextmanager
    def slow_incidents(self) -> Iterator[None]:
        """Let a certificate be overdue, and a ring be old, during the block. Both alerts have a long delay."""
        self.run.product.set_values("certificates.mode=none")
        self._serve_old_certificate()
        certificate = self.begin("CertificateNotRenewed", "tickets")
        make_old(self.old.pods(), 1000, binds=())
        ring = self.begin("RingOld", "tickets")
        yield
        certificate.wait()
        ring.wait()
        assert "ManyFormerMembers" in self.run.status().stdout, "status does not name the old ring"
        ring.end()
        self.old.annotations.update({"habitat.sh/ring": "fresh", "habitat.sh/discovery": "services"})
        self.old.start()
        certificate.end()
        self.run.product.set_values("certificates.mode=managed")
        certificate.wait_until_resolved()
        ring.wait_until_resolved()

    def _serve_old_certificate(self) -> None:
        """Sign the webhook's certificate again, with 5 of its 30 days left."""
        ca = authorities.decode({k: b64decode(v) for k, v in self.installation.secret("habitat-webhook-ca").items()})
        leaf = x509.load_pem_x509_certificate(b64decode(self.installation.secret(_TLS_SECRET)["tls.crt"]))
        start = datetime.now(UTC) - timedelta(days=25)
        fields = (leaf.issuer, leaf.subject, leaf.public_key(), x509.random_serial_number())
        builder = x509.CertificateBuilder(*fields, start, start + timedelta(days=30), list(leaf.extensions))
        pem = builder.sign(ca.current.key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM)
        patch = json.dumps({"data": {"tls.crt": b64encode(pem).decode()}})
        self.installation.kubectl("patch", "secret", _TLS_SECRET, "--patch", patch)

    def lose_group_and_controller(self) -> None:
        """Break a group. Its alert must be neither resolved nor sent again when the controllers stop and return."""
        group = self.begin("GroupNotServing", "pager", self.run.namespace)
        self._in_web_pods("touch", _BROKEN)
        group.wait()
        controller = self.begin("NoController", "pager")
        with nodes.without_controllers(self.run):
            controller.wait()
            controller.end()
        controller.wait_until_resolved()
        time.sleep(_SETTLE_SECONDS)
        group.end()
        self._in_web_pods("rm", _BROKEN)
        group.wait_until_resolved()

    def _in_web_pods(self, *command: str) -> None:
        for pod in self.web.pods():
            self.web.kubectl("exec", pod.name, "--", *command)

    def lose_webhook(self) -> None:
        """Stop all webhook pods while a rollout needs them."""
        absent, deployment = self.begin("Absent", "pager"), f"deployment/{DEPLOYMENTS['admission']}"
        self.installation.kubectl("scale", deployment, "--replicas=0")
        until("the webhook's pods to end", lambda: not self.installation.pods("admission"), poll=1)
        self.web.kubectl("rollout", "restart", self.web.reference)
        absent.wait()
        until("the earlier rule", lambda: "Absent" in str(self.servers.earlier.series(_FIRING, self.began)), poll=10)
        absent.end()
        self.installation.kubectl("scale", deployment, "--replicas=2")
        absent.wait_until_resolved()
        time.sleep(_SETTLE_SECONDS)

    def check_deliveries(self) -> None:
        result = Result(f"{NAME}/nothing-else")
        counts = {delivery: len(times) for delivery, times in self.servers.deliveries.items()}
        result.require(counts == dict.fromkeys(self.expected, 1), f"the receivers have got other alerts\n{counts}")
        self.run.record(result)

        result = Result(f"{NAME}/earlier-rules")
        fired = {labels["alertname"] for labels in self.servers.earlier.series(_FIRING, self.began)}
        wanted = {f"HabitatWebhook{delivery.alert}" for delivery in self.expected if delivery.alert != "RingOld"}
        result.require(wanted <= fired, f"the rules of {LAST_RELEASE} have missed {sorted(wanted - fired)}")
        self.run.record(result)

    def check_dashboard(self) -> None:
        """Run each query with one worker, after a loss of data and a crash loop, and then with four workers."""
        self.redis.kubectl("delete", "pods", "--selector=app=redis", "--force")
        self.old.release(self.run.product.image(WEB["exits"]))
        self._check_queries("one-worker", list(queries()), self.began)
        self.run.product.set_values("serve.resources.limits.cpu=4,serve.resources.limits.memory=512Mi")
        addresses = [f"{pod['status']['podIP']}:" for pod in self.installation.pods("admission").values()]
        of_webhook = [query for query in queries() if not any(word in query for word in ("group_", "apiserver_"))]
        time.sleep(_SETTLE_SECONDS / 2)
        self._check_queries("four-workers", of_webhook, time.time() - 30, addresses)

    def _check_queries(self, name: str, expressions: list[str], since: float, addresses: Sequence[str] = ()) -> None:
        """Require data from each query. Those about processes need a series for each of the addresses."""

        def lacks_data(query: str) -> bool:
            series = self.servers.current.series(query.replace("$__rate_interval", "2m").replace("$cluster", ""), since)
            return not series or ("process_" in query and not all(address in str(series) for address in addresses))

        result, deadline = Result(f"{NAME}/dashboard/{name}", note=f"{len(expressions)} queries"), time.time() + 240
        while (expressions := list(filter(lacks_data, expressions))) and time.time() < deadline:
            time.sleep(10)
        result.require(not expressions, "queries have no data\n" + "\n".join(expressions))
        self.run.record(result)


_PUSH_SECRET = {
    "apiVersion": "v1",
    "kind": "Secret",
    "metadata": {"name": "pusher", "namespace": NAMESPACE},
    "type": "kubernetes.io/dockerconfigjson",
    "stringData": {".dockerconfigjson": '{"auths": {}}'},
}


def _scenario(run: Run) -> None:
    product, earlier = run.product, tree_of(LAST_RELEASE)
    (folder := run.scratch / NAME).mkdir()
    product.install(earlier)
    try:
        with (
            product.cluster.temporary(_PUSH_SECRET),
            monitoring(
                product.cluster, run.namespace, earlier / "deploy/chart/dashboards/alerts.yaml", folder
            ) as servers,
        ):
            test = _Test(run, servers)
            test.maintain()
            with test.slow_incidents():
                test.lose_group_and_controller()
            test.lose_webhook()
            test.check_deliveries()
            test.check_dashboard()
    finally:
        nodes.restore(product)
        product.install()


SCENARIOS = [Scenario(NAME, [NAME], _scenario, exclusive=True)]
