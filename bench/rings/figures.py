"""Format the results as a table with one row for each scale."""

from collections.abc import Sequence

from bench import targets
from bench.report import Section, Verdict, at_most
from bench.rings.run import Result

_MB_PER_MIB = 1.048576
"""The number of megabytes in a mebibyte."""

_FILE_SECONDS = 0.17
"""The longest time that an idle kubelet takes to write an annotation to its file (testbed/supervisor.md#kubelet)."""

_COLUMNS = (
    "pods",
    "pods/s",
    "p50 s",
    "p99 s",
    "+file",
    "writes/pod",
    "KiB",
    "CPU s",
    "API CPU s",
    "API %",
    "Pss",
    "RSS",
    "peak",
    "1/10 dies",
    "writes",
    "worst",
    "writes",
)
_NOTES = """
pods/s: how fast pods got their addresses. All programs of the cluster share this machine.

p50, p99: seconds from a pod's address to its peers, as a third process sees both. The first pod of each ring is left
out, because it has no peers.

+file: p99 until the Supervisor can read it from a file: 0.17 s more (testbed/supervisor.md#kubelet). This part is
calculated, because simulated nodes have no files.

writes: the controller's requests in the API server's audit log, without those for its Lease.

KiB: the total size of all lists that were written.

CPU s, API CPU s: the CPU time of the controller and of the API server while the pods were created.

API %: the API server's share of one core meanwhile. If it nears 100 on two cores, requests queue, and p50 and p99
measure the machine: lower the rate.

Pss, RSS, peak: the controller's memory in MiB once all pods existed, and its highest RSS.

1/10 dies: a tenth of each ring is deleted at once; seconds until all lists are full and live again. worst: the same,
with the pods that are in the most lists.
"""


def section(results: Sequence[Result]) -> Section:
    table = Section("e", "rings: distributing peers on a real API server", _COLUMNS, text_columns=1)
    table.notes = [" ".join(note.split()) for note in _NOTES.split("\n\n")]
    interrupted = [run for run in results if run.cuts]
    if interrupted:
        counts = "; ".join(f"{run.scale} pods: {run.cuts} times" for run in interrupted)
        busy = "The API server was too busy and closed the benchmark's own watch, so these times are rough"
        table.notes.append(f"{busy}: {counts}.")
    for result in results:
        cells = [format(value, spec) for value, spec in _figures(result)]
        table.add([str(result.scale), *cells], _verdicts(result), result.document())
    return table


def _figures(result: Result) -> list[tuple[float, str]]:
    """Return the value and the format of each column after the first."""
    up, pods = result.up, result.scale.pods
    figures: list[tuple[float, str]] = [
        (up.pods_a_second, ".0f"),
        (result.wait_percentile(50), ".3f"),
        (result.wait_percentile(99), ".3f"),
        (result.wait_percentile(99) + _FILE_SECONDS, ".2f"),
        (up.cost.writes / pods, ".2f"),
        (up.cost.list_bytes / 1024, ",.0f"),
        (up.cost.cpu_seconds, ".2f"),
        (up.cost.server_seconds, ".1f"),
        (100 * up.cost.server_seconds * up.pods_a_second / pods, ".0f"),
        (result.proportional, ".0f"),
        (result.at_scale, ".0f"),
        (result.at_most, ".0f"),
    ]
    for recovery in (result.any_tenth, result.worst_tenth):
        figures += [(recovery.seconds, ".2f"), (recovery.cost.writes, ",.0f")]
    return figures


def _verdicts(result: Result) -> list[Verdict]:
    label = f"rings, {result.scale} pods"
    return [
        at_most(f"{label}: p99 from address to peers", result.wait_percentile(99), targets.PEERS_P99_S, " s"),
        at_most(
            f"{label}: writes per pod", result.up.cost.writes / result.scale.pods, targets.WRITES_PER_POD, " per pod"
        ),
        at_most(f"{label}: peak RSS", result.at_most * _MB_PER_MIB, targets.CONTROLLER_MB, " MB"),
        at_most(
            f"{label}: p50 compared with the Supervisor's 4 s", result.wait_percentile(50), targets.PEERS_P50_S, " s"
        ),
    ]
