"""Compare what `new` prints for an empty namespace, as in a pipeline, for each known plan and shape.

`python -m testbed.compatibility.empty_namespace OLD [NEW]` lists the differences between two recorded releases, or
between one and this tree.
"""

import argparse
import itertools
import json
import lzma
import re
import tempfile
from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any, NamedTuple

from testbed import ROOT
from testbed.compatibility.behavior import running_driver
from testbed.compatibility.facts import RELEASES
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
_PASSWORD = re.compile(r"\b[0-9a-f]{32,}\b")
_SEEN_BY_CLIENTS = re.compile(
    r"^(the exit code|Service/|Secret/|ConfigMap/)| (kind|metadata name|metadata namespace)$"
    r"| (env|args|command|ports|labels|volumeMounts|serviceName|habitat\.sh/\S+)( |$)"
)
"""These fields decide about addresses, logins, settings, and the commands that work in a pod."""
_FILE = "empty-namespace.json.xz"
_MAX_SHOWN = 60


class Difference(NamedTuple):
    line: str
    field: str
    old: str | None
    new: str | None

    def __str__(self) -> str:
        old, new = ("absent" if value is None else value[:_MAX_SHOWN] for value in (self.old, self.new))
        return f"new {self.line}: {self.field}: {old} -> {new}"


def _packages() -> list[str]:
    """Return one package of each plan, with a version. A plan's other names lead to the same presets."""
    known = [f"{plan.origin}/{plan.names[0]}/{_version(plan)}" for plan in PLANS]
    return [*known, f"{_WITH_PORT}/1.0.0", f"{_WITHOUT_PORT}/1.0.0"]


def _version(plan: Plan) -> str:
    return ".".join(map(str, plan.min_version or (plan.max_version or 1,))) + ".0"


def printed(tree: Path, flags: Sequence[str] = (), only: Container[str] | None = None) -> Printed:
    """Run each line with a source tree, against an API server that has only the context's namespace."""
    with (
        tempfile.TemporaryDirectory() as home,
        fake_api_server(Path(home)) as api,
        fake_builder() as builder,
        running_driver(tree) as driver,
    ):
        origins, results = Origins(Path(home)), {}
        common = [f"--image={REGISTRY}", "--accept-license", f"--kubeconfig={api.kubeconfig}", *flags]
        variables = {"HOME": home, "HAB_BLDR_URL": builder.url}
        for package in _packages():
            hart = _package(origins, package)
            for shape, variant in itertools.product(SHAPES, _VARIANTS):
                options = f"{shape} {variant}".split()
                line = " ".join((package, *options))
                if only is not None and line not in only:
                    continue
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


def differences(old: Printed, new: Printed) -> Iterator[Difference]:
    """Yield the differences for the lines that have worked in `old`."""
    for line, before in old.items():
        if before["the exit code"] == "0":
            after = new.get(line, {})
            changed = (field for field in before | after if before.get(field) != after.get(field))
            yield from (Difference(line, field, before.get(field), after.get(field)) for field in changed)


def problems(found: Iterable[Difference], accepted: Sequence[Mapping[str, str]], upgrade_notes: str) -> Iterator[str]:
    """Yield the differences that no entry of accepted-manifests.yaml accepts, and the faults of those entries."""
    unexplained = list(found)
    for entry in accepted:
        matches = [difference for difference in unexplained if fnmatchcase(str(difference), entry["difference"])]
        unexplained = [difference for difference in unexplained if difference not in matches]
        if not matches:
            yield f"{entry['difference']}: this difference is gone; remove its entry"
        if not entry.get("reason"):
            yield f"{entry['difference']}: the entry needs a reason"
        if note := entry.get("upgrade-note"):
            if note not in upgrade_notes:
                yield f"{entry['difference']}: the upgrade notes lack the text {note!r}"
        elif any(_SEEN_BY_CLIENTS.search(difference.field) for difference in matches):
            yield f"{entry['difference']}: a client could notice this, so the entry needs an upgrade-note"
    yield from map(str, unexplained)


def write(results: Mapping[str, Mapping[str, str]], folder: Path) -> None:
    (folder / _FILE).write_bytes(lzma.compress(json.dumps(results).encode()))


def read(release: str) -> Printed:
    results: Printed = json.loads(lzma.decompress((RELEASES / release / _FILE).read_bytes()))
    return results


def main() -> None:
    recorded = sorted(file.parent.name for file in RELEASES.glob(f"*/{_FILE}"))
    parser = argparse.ArgumentParser(prog="python -m testbed.compatibility.empty_namespace", description=__doc__)
    parser.add_argument("old", choices=recorded)
    parser.add_argument("new", choices=recorded, nargs="?", help="default: this tree")
    arguments = parser.parse_args()
    for difference in differences(read(arguments.old), read(arguments.new) if arguments.new else printed(ROOT)):
        print(difference)


if __name__ == "__main__":
    main()
