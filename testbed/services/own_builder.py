"""Use a Builder that is filled as in Chef's on-premises manual, and has a certificate from a private CA."""

import base64
import dataclasses
import os
import shlex
import shutil
import subprocess
import time
from pathlib import Path

from testbed.installation.manifests import parse
from testbed.installation.tls import CertificateFiles
from testbed.manual.page import commands
from testbed.node.network import CONTROL_PLANE_ADDRESS
from testbed.samples.harts import SUPERVISOR_NAMES, Origins, name_of
from testbed.servers.depot import FakeDepot, empty_depot
from testbed.services.clients import http_get
from testbed.services.packages import HTTP_PORT, WEB
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Workload, host_volumes, until
from webhook.packages.images.habitat.hart import Hart

WRITES = 100
_CA_FOLDER = "/hab/cache/ssl"


def start_builder(run: Run, tls: CertificateFiles | None = None) -> FakeDepot:
    """Start a Builder on the cluster's network, with core in `base`, and the Supervisor and the rest in `stable`."""
    folder = run.product.packages.folder
    builder = run.cleanup.enter_context(empty_depot(Origins(folder), tls, CONTROL_PLANE_ADDRESS))
    for file in folder.glob("*.hart"):
        ident = str(Hart.open(file).ident())
        is_in_base = ident.startswith("core/") and name_of(ident) not in SUPERVISOR_NAMES
        builder.upload(file, "base" if is_in_base else "stable")
    return builder


def _redis(address: str, password: str, lines: list[str]) -> list[str]:
    environment = os.environ | {"REDISCLI_AUTH": password}
    command = ["redis-cli", "-h", address]
    result = subprocess.run(
        command, input="\n".join(lines), capture_output=True, text=True, env=environment, timeout=60
    )
    return result.stdout.splitlines()


def _readme(run: Run, builder: FakeDepot, tls: CertificateFiles, home: Path) -> Result:
    """Run the lines of docs/redis.md for Redis, with nothing changed but the registry and the namespace."""
    shutil.copytree(tls.directory, home / _CA_FOLDER.lstrip("/"), ignore=shutil.ignore_patterns("tls.*", "*.key"))
    variables = dict.fromkeys(("HOME", "FS_ROOT", "XDG_CACHE_HOME"), str(home))
    product = dataclasses.replace(run.product, builder=builder, variables=variables)
    names = {"registry.example.com": f"{product.registry.host}/{run.namespace}", "shop": run.namespace}
    image, new = (
        [names.get(word, word) for word in shlex.split(line.partition("|")[0])[1:]]
        for line in commands("redis.md")["Run a group that keeps data"]
        if "core/redis" in line
    )
    began = time.time()
    pushed = product.run(*image)
    workload = Workload(product, run.namespace, list(parse(product.run(*new))))
    run.cleanup.enter_context(host_volumes(workload, run.scratch, 0o777))
    pods = workload.start().pods()
    secret = product.cluster.get("secret", f"{workload.name}-passwords", "-n", run.namespace)
    password, leader = base64.b64decode(secret["data"]["password"]).decode(), workload.address("-leader")
    until("the leader's Service to accept a write", lambda: _redis(leader, password, ["SET ready 1"]) == ["OK"], poll=1)
    result = Result("own-builder/readme", time.time() - began, note=pushed.strip().rpartition(": ")[2])
    replies = _redis(leader, password, [f"SADD numbers {number}" for number in range(WRITES)])
    result.require(replies == ["1"] * WRITES, "a write has failed")

    def replicated() -> bool:
        return all(_redis(pod.address, password, ["SCARD numbers"]) == [str(WRITES)] for pod in pods)

    until("every member to have the writes", replicated, 60, 1)
    return result


def _downloading_pod(run: Run, builder: FakeDepot, name: str, folder: str = "") -> Workload:
    """Return a pod whose Supervisor has to download its service. The CA is mounted at `folder`."""
    workload = run.new(WEB["healthy"], f"--name={name}")
    workload.annotations.update({"habitat.sh/package": WEB["slow"], "habitat.sh/builder-url": builder.url})
    workload.annotations["habitat.sh/ring"] = name
    workload.spec.update(replicas=1, minReadySeconds=0)
    if folder:
        workload.spec["template"]["spec"]["volumes"] = [{"name": "ca", "configMap": {"name": "builder-ca"}}]
        workload.container["volumeMounts"] = [{"name": "ca", "mountPath": folder}]
    return workload


def _pods(run: Run, builder: FakeDepot, tls: CertificateFiles) -> Result:
    """Give the CA to pods in the two ways of the manual, and to a control in none."""
    control = _downloading_pod(run, builder, "control")
    root = _downloading_pod(run, builder, "root", _CA_FOLDER)
    user = _downloading_pod(run, builder, "user", "/builder-ca")
    user.container["securityContext"] = {"runAsUser": 1000, "runAsGroup": 0}
    user.container["env"] = [{"name": "SSL_CERT_FILE", "value": f"/builder-ca/{tls.ca.name}"}]
    root.kubectl("create", "configmap", "builder-ca", f"--from-file={tls.ca}")
    result = Result("own-builder/pods")
    for workload in (control, root, user):
        workload.apply()
    for workload in (root, user):
        workload.wait_for_rollout()
        page = http_get(workload.pods()[0].address, HTTP_PORT)
        result.require(page == b"slow\n", f"{workload.name} does not run the downloaded release")
    result.require(not control.pods()[0].ready, "the pod without the CA is Ready, so the test proves nothing")
    return result


def _own_builder(run: Run) -> None:
    folder = run.scratch / run.namespace
    tls = CertificateFiles(folder / "tls", (CONTROL_PLANE_ADDRESS,))
    tls.issue()
    builder = start_builder(run, tls)
    if run.options.selects("own-builder/readme"):
        run.record(_readme(run, builder, tls, folder / "home"))
    if run.options.selects("own-builder/pods"):
        run.record(_pods(run, builder, tls))


SCENARIOS = [Scenario("own-builder", ["own-builder/readme", "own-builder/pods"], _own_builder)]
