"""Compare what `new` prints for an empty namespace, as in a pipeline, for each known plan and shape."""

import itertools
import json
import lzma
import re
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from testbed.compatibility import RECORD
from testbed.compatibility.behavior import running_driver
from testbed.compatibility.situations import REGISTRY, Run
from testbed.controlplane.documents import parse
from testbed.samples.harts import SERVICE, Origins
from testbed.servers.apiserver import fake_api_server
from testbed.servers.builder import fake_builder
from webhook.common.plans.catalog import PLANS
from webhook.common.plans.model import Plan

Printed = dict[str, dict[str, str]]
"""The fields of all objects that each line prints, and its exit code."""

SHAPES = ("", "--replicas=3", "--storage=1Gi", "--topology=leader", "--topology=leader --storage=1Gi", "--clustered")
_VARIANTS = ("", "--restricted --namespace=shop")
_WITH_PORT, _WITHOUT_PORT = "acme/web", "acme/worker"
_DEFAULTS = """
port = 7000
protected-mode = "yes"
etcd-http-proto = "https"
etcd-client-end = "2379"
ports.http = 8500
runtime.heapsize = "1g"
"""
"""All packages have these. They are the defaults of the public plans that presets read."""
_PASSWORD = re.compile(r"\b[0-9a-f]{32,}\b|(?<=habitat\.sh/passwords-)[0-9a-f]{8}\b")
"""A generated password, or the random end of its Secret's type."""
_FILE = RECORD / "empty-namespace.json.xz"
_MAX_SHOWN = 60


def _packages() -> list[str]:
    """Return one package of each plan, with a version. A plan's other names lead to the same presets."""
    known = [f"{plan.origin}/{plan.names[0]}/{_version(plan)}" for plan in PLANS]
    return [*known, f"{_WITH_PORT}/1.0.0", f"{_WITHOUT_PORT}/1.0.0"]


def _version(plan: Plan) -> str:
    return ".".join(map(str, plan.min_version or (plan.max_version or 1,))) + ".0"


def printed(tree: Path) -> Printed:
    """Run each line with a source tree, against an API server that has only the context's namespace."""
    with (
        tempfile.TemporaryDirectory() as home,
        fake_api_server(Path(home)) as api,
        fake_builder() as builder,
        running_driver(tree) as driver,
    ):
        origins, results = Origins(Path(home)), {}
        common = [f"--image={REGISTRY}", "--accept-license", f"--kubeconfig={api.kubeconfig}"]
        variables = {"HOME": home, "HAB_BLDR_URL": builder.url}
        for package in _packages():
            hart = _package(origins, package)
            for shape, variant in itertools.product(SHAPES, _VARIANTS):
                options = f"{shape} {variant}".split()
                line = " ".join((package, *options))
                exit_code, output, _ = driver.send(Run(["new", str(hart), *options, *common], home, variables, ""))
                results[line] = {"the exit code": str(exit_code), **_fields(output)}
    return results


def _package(origins: Origins, package: str) -> Path:
    files = SERVICE | {"default.toml": _DEFAULTS, "config/settings": "{{toToml cfg}}{{pkg.svc_data_path}}"}
    if package.startswith(_WITHOUT_PORT):
        return origins.package(f"{package}/20261102120000", files | {"default.toml": "threads = 1"})
    return origins.package(f"{package}/20261102120000", files, EXPOSES="7000", EXPORTS="port=port")


def _fields(manifest: str) -> dict[str, str]:
    documents = parse(_PASSWORD.sub("PASSWORD", manifest))
    pairs = (_flatten(document, f"{document['kind']}/{document['metadata']['name']}") for document in documents)
    return dict(itertools.chain.from_iterable(pairs))


def _flatten(value: Any, path: str) -> Iterator[tuple[str, str]]:
    """Yield each value with its path. Items with a name have that as their key, so that a new one moves no other."""
    if isinstance(value, list) and value and all(isinstance(item, dict) and "name" in item for item in value):
        value = {"/".join(filter(None, (item["name"], item.get("subPath")))): item for item in value}
    if isinstance(value, dict) and value:
        for key, part in value.items():
            yield from _flatten(part, f"{path} {key}")
    else:
        yield path, json.dumps(value)


def differences(old: Printed, new: Printed) -> Iterator[str]:
    """Yield the differences for the lines that have worked in `old`."""
    for line, before in old.items():
        if before["the exit code"] == "0":
            after = new.get(line, {})
            if after.get("the exit code") != "0":
                yield f"new {line}: is refused"
            elif _kind(before) != _kind(after):
                yield f"new {line}: {_kind(before)} -> {_kind(after)}"
            else:
                for field in (field for field in before | after if before.get(field) != after.get(field)):
                    was, now = (fields.get(field, "absent")[:_MAX_SHOWN] for fields in (before, after))
                    yield f"new {line}: {field}: {was} -> {now}"


def _kind(fields: dict[str, str]) -> str:
    """Return the kind of the workload, which is the first object."""
    return next(field.partition("/")[0] for field in fields if field.endswith(" kind"))


def write(results: Printed) -> None:
    _FILE.write_bytes(lzma.compress(json.dumps(results).encode()))


def read() -> Printed:
    results: Printed = json.loads(lzma.decompress(_FILE.read_bytes()))
    return results
