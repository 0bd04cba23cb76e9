"""The controller tells a closed port from a firewall that rejects with ICMP. Only a real kernel shows that."""

import subprocess
import sys

import pytest

from testbed import ROOT

PROBE = """
from testbed.node.machine import run
from testbed.rings.model.pods import numbered_pod
from webhook.controller.rounds.client import HttpGossipClient

client, pod = HttpGossipClient(lambda _: None), numbered_pod(1, address="127.0.0.1")
run("ip", "link", "set", "lo", "up")
print(client.identify(pod), client.refuses_ports(pod, [6379]))
run("nft", "table ip test { chain input { type filter hook input priority 0; ip protocol tcp reject; }; }")
print(client.identify(pod), client.refuses_ports(pod, [6379]))
"""


@pytest.mark.usefixtures("nodes")  # With these nodes, the tests run as root, and have nftables.
def test_rejection_by_icmp_is_no_closed_port() -> None:
    output = subprocess.check_output(["unshare", "--net", sys.executable, "-c", PROBE], cwd=ROOT, text=True)
    assert output.splitlines() == ["closed True", "unreachable False"]
