"""Part (c): measure what a user waits for, which is the creation of a pod on a real API server.

The requests are dry runs (`?dryRun=All`). They go through authorization, every admission plugin, this webhook (its
sideEffects are None) and validation, but nothing is stored. So etcd's disk does not hide a difference of a millisecond,
no controller or scheduler runs beside the measurement, and nothing is left to clean up.
"""

import contextlib
import json
import urllib.parse
from dataclasses import asdict, dataclass
from pathlib import Path

from bench.errors import BenchError
from bench.load import Endpoint, LoadGenerator, Requests, Result
from bench.report import Section
from bench.reviews import VARIANTS, Pod, reviews, written_pod
from bench.run_size import RunSize
from bench.servers import BARE_WITH_OUR_PATCH, FIXED_LABEL, Server
from bench.summary import Summary, summarize
from testbed.controlplane.client import Cluster, wait_for
from testbed.controlplane.cluster import ControlPlane
from testbed.controlplane.progress import Progress
from testbed.installation.webhook_config import registration
from webhook.common.names.keys import INJECTED, PREFIX
from webhook.inject.annotations.context import InjectionContext
from webhook.inject.decide import INJECTION_LABEL
from webhook.inject.engine import inject
from webhook.inject.patch import Operation

SIZE = "7 KiB"
_BASELINE = "no webhook called (namespace disabled)"
_BARE = "bare Go handler, fixed patch"
_INJECTED = "habitat-webhook, injects"
_WARM_UP_CREATES = 30
_TIMEOUT_SECONDS = 60.0
_COLUMNS = ("pod create, dry run", "p50 ms", "±", "p99 ms", "±", "p50 more", "±", "p99 more", "±")


@dataclass(frozen=True, slots=True)
class PodKind:
    """Pods of one kind. `marker` is the label or annotation that a patch must have added, or "" for none."""

    name: str
    namespace: str
    annotated: bool
    marker: str

    @property
    def path(self) -> str:
        return f"/api/v1/namespaces/{self.namespace}/pods?dryRun=All"

    def pod(self, variant: int) -> Pod:
        """Return a pod without an owner, whose name the API server generates."""
        pod: Pod = {"apiVersion": "v1", "kind": "Pod"} | written_pod(SIZE, variant)
        annotations = pod["metadata"]["annotations"]
        pod["metadata"] = {
            "generateName": "redis-",
            "namespace": self.namespace,
            "labels": pod["metadata"]["labels"],
            "annotations": {n: v for n, v in annotations.items() if self.annotated or not n.startswith(PREFIX)},
        }
        return pod

    def requests(self, directory: Path) -> Requests:
        files = [directory / f"pod-{self.namespace}-{self.annotated}-{variant}.json" for variant in range(VARIANTS)]
        for variant, file in enumerate(files):
            file.write_text(json.dumps(self.pod(variant)))
        return Requests(self.name, self.path, files)


def our_patch() -> list[Operation]:
    """Return the patch that habitat-webhook makes for a pod of SIZE. It also applies to the other variants."""
    return inject(reviews(SIZE)[0].pod, InjectionContext(namespace="shop")).operations


def measure(
    run_size: RunSize, binary: Path, ours: Server, bare: Server, bare_with_our_patch: Server, directory: Path
) -> Section:
    """Measure each kind of pod. `bare_with_our_patch` is the bare handler that responds with `our_patch`."""
    section = Section("c", f"Pod of a {SIZE} review, on a real API server, milliseconds", _COLUMNS, text_columns=1)
    section.notes = [
        "One connection; the kinds take turns, request by request. more: compared to the first row in each round.",
        "The Go handlers are registered the same way. With our patch: the cost of any webhook that changes as much.",
    ]
    with ControlPlane() as cluster, contextlib.ExitStack() as cleanup:
        labels = {INJECTION_LABEL: "enabled"}
        disabled = cleanup.enter_context(cluster.namespace(labels={INJECTION_LABEL: "disabled"}))
        enabled, bare_namespace, patch_namespace = (
            cleanup.enter_context(cluster.namespace(labels=labels)) for _ in range(3)
        )
        pod_kinds = [
            PodKind(_BASELINE, disabled, annotated=True, marker=""),
            PodKind("not annotated (matchConditions say no)", enabled, annotated=False, marker=""),
            PodKind(_BARE, bare_namespace, annotated=True, marker=FIXED_LABEL),
            PodKind(BARE_WITH_OUR_PATCH, patch_namespace, annotated=True, marker=INJECTED),
            PodKind(_INJECTED, enabled, annotated=True, marker=INJECTED),
        ]
        _register(cluster, ours, [disabled, enabled])
        _register(cluster, bare, [bare_namespace])
        _register(cluster, bare_with_our_patch, [patch_namespace])
        wait_for(
            "the API server to call all webhooks",
            lambda: _patched_as_expected(cluster, pod_kinds),
            seconds=_TIMEOUT_SECONDS,
        )
        results = _measure(run_size, binary, _endpoint(cluster), [kind.requests(directory) for kind in pod_kinds])
    for kind in pod_kinds:
        _add_row(section, kind.name, results)
    return section


def _register(cluster: Cluster, server: Server, namespaces: list[str]) -> None:
    if server.ca is None:
        raise BenchError(f"{server.name} has no CA of ours to put into its configuration")
    name = server.name.lower().replace(" ", "-")
    configuration = registration(server.url, server.ca.read_bytes(), name=name, namespaces=namespaces)
    cluster.apply(json.dumps(configuration))


def _patched_as_expected(cluster: Cluster, pod_kinds: list[PodKind]) -> bool:
    """Return whether each kind of pod is patched by the right server, and by no other."""
    return all(_markers(cluster, kind) == {kind.marker} - {""} for kind in pod_kinds)


def _markers(cluster: Cluster, kind: PodKind) -> set[str]:
    status, body = cluster.request("POST", kind.path, kind.pod(0))
    if status != 201:
        raise BenchError(f"the API server responded to a dry-run Pod create with {status}: {body}")
    metadata = body["metadata"]
    return {INJECTED, FIXED_LABEL} & {*metadata.get("annotations", {}), *metadata["labels"]}


def _endpoint(cluster: Cluster) -> Endpoint:
    pair = cluster.access.client
    if pair is None:
        raise BenchError("the control plane gave no client certificate to send Pods with")
    return Endpoint("kube-apiserver", urllib.parse.urlsplit(cluster.url).netloc, cluster.ca, pair.certificate, pair.key)


def _measure(run_size: RunSize, binary: Path, endpoint: Endpoint, kinds: list[Requests]) -> list[Result]:
    results = []
    with (
        Progress("(c) Pod create") as progress,
        LoadGenerator(binary, endpoint, kinds, connections=1, status=201) as load,
    ):
        load.run_phase(len(kinds) * _WARM_UP_CREATES, _TIMEOUT_SECONDS)
        for number in range(run_size.rounds):
            progress.label = f"(c) Pod create, round {number + 1} of {run_size.rounds}"
            results.append(load.run_phase(len(kinds) * run_size.pod_creates, _TIMEOUT_SECONDS))
            progress.tick()
    return results


def _add_row(section: Section, name: str, results: list[Result]) -> None:
    timings = [result.by_name[name] for result in results]
    baseline = [result.by_name[_BASELINE] for result in results]
    p50, p99 = summarize([timing.p50 for timing in timings]), summarize([timing.p99 for timing in timings])
    added_p50 = summarize([a.p50 - b.p50 for a, b in zip(timings, baseline, strict=True)])
    added_p99 = summarize([a.p99 - b.p99 for a, b in zip(timings, baseline, strict=True)])
    differences = [*_cells(added_p50), *_cells(added_p99)] if name != _BASELINE else [""] * 4
    section.add(
        [name, *_cells(p50), *_cells(p99), *differences],
        (),
        {
            "pod": name,
            "p50_ms": p50.median,
            "p99_ms": p99.median,
            "p50_more_ms": added_p50.median,
            "p99_more_ms": added_p99.median,
            "rounds": [asdict(timing) for timing in timings],
        },
    )


def _cells(summary: Summary) -> tuple[str, str]:
    return f"{summary.median:.2f}", f"{summary.spread:.2f}"
