"""Try a source tree in setups that the manual does not show, and describe what works as a set of sentences.

Only results that users rely on become sentences: a correct setup works, and a broken ring fails `status`. A release
that got a setup wrong promises nothing about it.
"""

import json
import lzma
import socket
import tempfile
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, fields
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from testbed.compatibility.behavior import Driver, running_driver
from testbed.compatibility.packages import supervisor
from testbed.compatibility.sample_pods import Pod, sample_pods
from testbed.compatibility.situations import Run
from testbed.installation.chart import CONTROLLER, command_line, container
from testbed.installation.manifests import parse
from testbed.samples.clusters import with_ring_state
from testbed.samples.harts import GLIBC, REDIS, SERVICE, Origins
from testbed.samples.ring_pods import injected_pod, stored
from testbed.servers.apiserver import fake_api_server
from webhook.common.names.rings import Ring
from webhook.common.runtime.settings import flag
from webhook.controller.settings import ControllerSettings
from webhook.rings.core import service
from webhook.rings.reporting.health import RingHealth
from webhook.rings.reporting.health_json import to_text

_PODS_FILE = "pods.json.xz"
_POLICY = "apiVersion: policy.habitat.sh/v1\nkind: Policy\nrules: [{name: all, defaults: {channel: stable}}]\n"


@dataclass(frozen=True, slots=True)
class _Commands:
    """Runs the commands of a tree in a folder, which is also the home folder."""

    driver: Driver
    folder: Path
    unreachable_url: str
    """The proxy of all HTTPS requests, so that no release can reach the public Builder."""

    def run(self, *arguments: str, stdin: str = "") -> list[Any]:
        """Return the exit code, the output and the messages of a command."""
        variables = {"HOME": str(self.folder), "FS_ROOT": str(self.folder), "NO_PROXY": "127.0.0.1"}
        variables["HTTPS_PROXY"] = self.unreachable_url
        return self.driver.send(Run(list(arguments), str(self.folder), variables, stdin))


def try_setups(tree: Path) -> tuple[set[str], dict[str, Pod]]:
    """Return the facts of a source tree, and the sample pods that it injects without a warning, as it injects them."""
    with tempfile.TemporaryDirectory() as directory, running_driver(tree) as driver, socket.socket() as closed_port:
        closed_port.bind(("127.0.0.1", 0))
        commands = _Commands(driver, Path(directory), f"http://127.0.0.1:{closed_port.getsockname()[1]}")
        pods = dict(_injected_pods(commands))
        facts = {
            *_pod_facts(pods),
            *_status_facts(commands),
            *_patched_controller_facts(commands, tree),
            *_local_package_facts(commands),
        }
    return facts, pods


def write_pods(pods: Mapping[str, Pod], folder: Path) -> None:
    """Record the injected pods in the folder of their release."""
    (folder / _PODS_FILE).write_bytes(lzma.compress(json.dumps(pods).encode()))


def read_pods(folder: Path) -> dict[str, Pod]:
    """Return the pods that a release has injected."""
    return json.loads(lzma.decompress((folder / _PODS_FILE).read_bytes()))


def _injected_pods(commands: _Commands) -> Iterator[tuple[str, Pod]]:
    """Yield the sample pods that pass a test of a policy which expects no warning, after their injection."""
    pods = dict(sample_pods())
    expect = {"decision": "inject", "warnings": []}
    cases = [{"name": name, "namespace": "shop", "workload": pod, "expect": expect} for name, pod in pods.items()]
    suite = {"apiVersion": "policy.habitat.sh/v1", "kind": "PolicyTest", "policy": "policy.yaml", "cases": cases}
    (commands.folder / "policy.yaml").write_text(_POLICY)
    (commands.folder / "suite.yaml").write_text(json.dumps(suite, indent=1))
    _, results, _ = commands.run("policy", "test", "suite.yaml", "-o", "json")
    for name, result in zip(pods, json.loads(results), strict=True):
        if not result["differences"]:
            _, output, _ = commands.run("inject", "-f", "-", "-o", "json", stdin=json.dumps(pods[name]))
            yield name, json.loads(output)


def _pod_facts(pods: Mapping[str, Pod]) -> Iterator[str]:
    for name, pod in pods.items():
        yield f"a pod with {name}: passes a policy test that expects no warning"
        if "habitat.sh/ready-port" in pod["metadata"]["annotations"] and "/bin/sh" not in json.dumps(pod["spec"]):
            yield f"a pod with {name}: needs no shell"


def _status_facts(commands: _Commands) -> Iterator[str]:
    """Run `status` on a group in which the election is open, and no pod has the leader label."""
    ring_service = service.desired_service(Ring.from_label("default", "shop"))
    with fake_api_server(commands.folder) as api:
        api["services"] = [with_ring_state(ring_service, to_text(RingHealth(3, {"web.default": ""})))]
        for name, age, is_stuck in (
            ("are old", 600, False),
            ("are 20 s old", 20, False),
            ("include a stuck one", 600, True),
        ):
            api["pods"] = [_member(number, age, is_stuck=number == 4) for number in range(1, 4 + is_stuck)]
            if commands.run("status", "--kubeconfig", str(api.kubeconfig))[0] == 1:
                yield f"status of a group without a leader, whose pods {name}: fails"


def _member(number: int, age: int, *, is_stuck: bool) -> Pod:
    """Return a pod that has started `age` seconds ago. A stuck one has been terminating since then."""
    peers = [f"10.0.0.{other}" for other in (1, 2, 3) if other != number]
    pod = stored(injected_pod(f"web-{number}", topology="leader", ring_key="none"), f"10.0.0.{number}", peers=peers)
    start = datetime.fromtimestamp(time.time() - age, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    pod["metadata"] |= dict.fromkeys(("creationTimestamp", "deletionTimestamp")[: 1 + is_stuck], start)
    pod["status"]["containerStatuses"][0]["state"]["running"]["startedAt"] = start
    return pod


def _patched_controller_facts(commands: _Commands, tree: Path) -> Iterator[str]:
    """Add a flag to the controller of install.yaml. If it accepts its settings, it stops at the missing kubeconfig."""
    arguments = command_line(container(parse((tree / "deploy" / "install.yaml").read_text()), CONTROLLER))
    numbers = (setting for setting in fields(ControllerSettings) if type(setting.default) in (int, float))
    for setting in numbers:
        for factor in (0.6, 1.2, 4):
            added = f"{flag(setting.name)}={type(setting.default)(setting.default * factor):g}"
            if "missing-file" in commands.run(*arguments, added, "--kubeconfig=missing-file")[2]:
                yield f"the controller of install.yaml with {added}: starts"


def _local_package_facts(commands: _Commands) -> Iterator[str]:
    """Use local packages while the settings of `hab` are broken."""
    (commands.folder / "packages").mkdir()
    origins = Origins(commands.folder / "packages")
    for origin in ("chef", "core"):
        supervisor(origins, origin)
    origins.package(REDIS, SERVICE, GLIBC, EXPOSES="6379")
    settings = commands.folder / ".hab" / "etc" / "cli.toml"
    settings.parent.mkdir(parents=True)
    for text in ('bldr_url = "not a URL"', 'auth_token = "not a token"', "bldr_url = not TOML"):
        settings.write_text(text)
        for command in ("image core/redis --output redis.tar", "new core/redis"):
            if commands.run(*command.split(), "--from", "packages", "--offline")[0] == 0:
                yield f"{command} from local files, with {text} in cli.toml: works"
