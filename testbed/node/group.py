"""Run the leader group of deploy/examples with simulated Supervisors and real Redis, and check what it stores."""

import contextlib
import itertools
import socket
import time
from collections.abc import Iterator
from dataclasses import dataclass, field

from testbed.controlplane.client import WaitError
from testbed.installation.manifests import DEPLOY, parse
from testbed.node import redis_image
from testbed.node.pods import POLL_SECONDS, Manifest, Pods, is_ready
from testbed.processes.server import repeating

NAME = "redis-leader"
"""The name of the Deployment and of the leader's Service, and the value of the label `app`."""
REPLICAS = 3
LEADER, FOLLOWER = "habitat.sh/leader", "habitat.sh/follower"
SETTLE_SECONDS = 300
REQUEST_SECONDS = 5
WRITE_INTERVAL_SECONDS = 0.05


def manifests() -> list[Manifest]:
    """Return the example's Deployment, its PodDisruptionBudget, and its Services."""
    files = (DEPLOY / "examples" / name for name in ("leader.yaml", "leader-service.yaml"))
    documents = [document for file in files for document in parse(file.read_text())]
    documents[0]["spec"]["template"]["spec"]["containers"][0] |= {"image": redis_image.NAME, "imagePullPolicy": "Never"}
    return documents


def redis(address: str, *commands: str) -> list[str]:
    """Send commands on a new connection, and return the lines of the responses. Raises OSError."""
    with socket.create_connection((address, 6379), REQUEST_SECONDS) as connection, connection.makefile() as responses:
        connection.sendall("".join(f"{command}\r\n" for command in (*commands, "QUIT")).encode())
        return responses.read().splitlines()[:-1]


@dataclass(slots=True)
class Group:
    """The group in one namespace, and the entries whose writes it has acknowledged."""

    pods: Pods
    acknowledged: set[str] = field(default_factory=set)
    _numbers: Iterator[int] = field(default_factory=itertools.count)

    def members(self) -> list[Manifest]:
        items: list[Manifest] = self.pods.cluster.get("pods", "-l", f"app={NAME}", "-n", self.pods.namespace)["items"]
        return items

    def wait_until_settled(self) -> list[Manifest]:
        """Wait for one leader and two followers that are Ready, and return them, the leader first."""

        def settled() -> list[Manifest] | None:
            time.sleep(POLL_SECONDS)
            members = self.members()
            leaders, followers = (
                [pod for pod in members if role in pod["metadata"]["labels"]] for role in (LEADER, FOLLOWER)
            )
            assert len(leaders) <= 1, f"two pods have the leader label:\n{self.describe()}"
            stable = all(is_ready(pod["status"]) and "deletionTimestamp" not in pod["metadata"] for pod in members)
            complete = (len(members), len(leaders), len(followers)) == (REPLICAS, 1, REPLICAS - 1)
            return leaders + followers if stable and complete else None

        with self._described_on_timeout():
            return self.pods.cluster.wait("a leader and two followers", settled, seconds=SETTLE_SECONDS)

    def write(self, *, copies: int) -> None:
        """Write one entry through the leader's Service. Try again until `copies` followers have confirmed one."""
        address = self._service_address()
        with self._described_on_timeout():
            self.pods.cluster.wait("a write", lambda: self._try_write(address, copies), seconds=SETTLE_SECONDS)

    @contextlib.contextmanager
    def writing(self) -> Iterator[None]:
        """Keep writing during the block. A write counts when a follower has confirmed it."""
        address = self._service_address()
        with repeating(lambda: self._try_write(address, copies=1), pause=WRITE_INTERVAL_SECONDS):
            yield

    def lost(self, member: Manifest) -> set[str]:
        """Return the acknowledged entries that a member does not have."""
        return self.acknowledged - set(redis(member["status"]["podIP"], "SMEMBERS entries"))

    def describe(self) -> str:
        """Return the pods, the Events, and the ends of the members' logs."""
        commands = (
            ("get", "pods", "--output=wide", f"--label-columns={LEADER},{FOLLOWER}"),
            ("events",),
            ("logs", f"--selector=app={NAME}", "--prefix", "--tail=20", "--ignore-errors", "--request-timeout=10s"),
        )
        namespace = f"--namespace={self.pods.namespace}"
        return "\n".join(self.pods.cluster.kubectl(namespace, *command, check=False) for command in commands)

    def _try_write(self, address: str, copies: int) -> bool:
        entry = f"entry-{next(self._numbers)}"
        try:
            responses = redis(address, f"SADD entries {entry}", f"WAIT {copies} 1000")
        except OSError:
            return False
        match responses:
            case [":1", confirmations] if confirmations.startswith(":") and int(confirmations[1:]) >= copies:
                self.acknowledged.add(entry)
                return True
        return False

    def _service_address(self) -> str:
        return str(self.pods.cluster.get("service", NAME, "-n", self.pods.namespace)["spec"]["clusterIP"])

    @contextlib.contextmanager
    def _described_on_timeout(self) -> Iterator[None]:
        try:
            yield
        except WaitError as error:
            raise AssertionError(f"{error}\n{self.describe()}") from None
