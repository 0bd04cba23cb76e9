"""Part (b): measure CPU time, throughput and latency of `/mutate` over TLS keep-alive, for each server in turn."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from bench import targets
from bench.load import LoadGenerator, Requests
from bench.process import CpuClock, memory
from bench.report import Section, Verdict, at_most
from bench.reviews import SIZES, reviews
from bench.run_size import RunSize
from bench.servers import BARE, EARLIER, FLASK, OURS, OURS_TWO_WORKERS, Server, responds_with_patch
from bench.summary import ratios, summarize
from testbed.controlplane.progress import Progress

CONNECTIONS = (1, 16, 64)
_WARM_UP_REQUESTS = 100
_WARM_UP_SECONDS = 0.2
_COLUMNS = ("body", "conns", "server", "CPU ms", "±", "× bare", "±", "req/s", "p50 ms", "p99 ms", "RSS MiB")


@dataclass(frozen=True, slots=True)
class Sample:
    """One server in one round. `cpu`, `p50` and `p99` are in milliseconds, and `resident` and `proportional` in MiB."""

    cpu: float
    per_second: float
    p50: float
    p99: float
    requests: int
    reconnects: int
    resident: float
    proportional: float | None


@dataclass(frozen=True, slots=True)
class Scenario:
    size: str
    connections: int


Samples = dict[tuple[Scenario, str], list[Sample]]


def write_bodies(directory: Path, annotations: Mapping[str, str]) -> dict[str, list[Path]]:
    """Write every review to a file, and return the files of each size."""
    files: dict[str, list[Path]] = {}
    for size in SIZES:
        for number, review in enumerate(reviews(size, annotations)):
            file = directory / f"review-{size.replace(' ', '')}-{number}.json"
            file.write_bytes(review.content)
            files.setdefault(size, []).append(file)
    return files


def measure(
    run_size: RunSize,
    binary: Path,
    servers: Sequence[Server],
    directory: Path,
    annotations: Mapping[str, str],
    connections: Sequence[int],
) -> Section:
    """Measure every server in every scenario. The bare handler must be among the servers."""
    scenarios = [Scenario(size, count) for size in SIZES for count in connections]
    samples: Samples = {}
    with Progress("(b) /mutate") as progress:
        bodies = write_bodies(directory, annotations)
        unpatched = _servers_without_patch(servers, annotations)
        for number in range(run_size.rounds):
            for scenario in scenarios:
                progress.label = (
                    f"(b) /mutate, round {number + 1} of {run_size.rounds}, "
                    f"{scenario.size}, {scenario.connections} conns"
                )
                # Rotate the order, so that the same server does not always run first.
                for server in [*servers[number % len(servers) :], *servers[: number % len(servers)]]:
                    sample = _sample(run_size, binary, server, scenario, bodies[scenario.size])
                    samples.setdefault((scenario, server.name), []).append(sample)
                    progress.tick()
    section = Section("b", f"/mutate over TLS keep-alive, median of {run_size.rounds} interleaved rounds", _COLUMNS, 3)
    section.notes = [
        "CPU: of the server's processes alone. × bare: median of the rounds' ratios. ±: half the range of the rounds.",
        "RSS: sum over the server's processes, so shared pages are counted in each.",
        *(
            f"{name} responded without a patch, so it did not do an injector's work; see --annotation"
            for name in unpatched
        ),
    ]
    names = [server.name for server in servers]
    if not _other_injectors(names):
        section.notes.append(
            "The targets for CPU time and p99 are judged when another injector is given with --vault-k8s or --server."
        )
    for scenario in scenarios:
        for name in names:
            _add_row(section, scenario, name, samples, names)
    return section


def _servers_without_patch(servers: Sequence[Server], annotations: Mapping[str, str]) -> list[str]:
    requests = [reviews(size, annotations)[0] for size in SIZES]
    return [
        server.name
        for server in servers
        if sum(responds_with_patch(server, review) for review in requests) < len(requests)
    ]


def _sample(run_size: RunSize, binary: Path, server: Server, scenario: Scenario, bodies: Sequence[Path]) -> Sample:
    requests = Requests(scenario.size, server.path, bodies)
    with LoadGenerator(binary, server.endpoint, [requests], connections=scenario.connections) as load:
        load.run_phase(_WARM_UP_REQUESTS, _WARM_UP_SECONDS)
        clock = CpuClock(server.pid)
        result = load.run_phase(run_size.load_requests, run_size.load_seconds)
        cpu_seconds = clock.seconds()
        usage = memory(server.pid)
    return Sample(
        cpu=cpu_seconds * 1000 / result.requests,
        per_second=result.per_second,
        p50=result.all.p50,
        p99=result.all.p99,
        requests=result.requests,
        reconnects=result.reconnects,
        resident=usage.resident,
        proportional=usage.proportional,
    )


def _add_row(section: Section, scenario: Scenario, name: str, samples: Samples, names: Sequence[str]) -> None:
    rounds = samples[scenario, name]
    cpu = summarize([sample.cpu for sample in rounds])
    ratio = ratios([sample.cpu for sample in rounds], [sample.cpu for sample in samples[scenario, BARE]])
    medians = {field: summarize([getattr(sample, field) for sample in rounds]).median for field in _MEDIANS}
    data: dict[str, Any] = {"body": scenario.size, "connections": scenario.connections, "server": name}
    section.add(
        (
            scenario.size,
            str(scenario.connections),
            name,
            f"{cpu.median:.3f}",
            f"{cpu.spread:.3f}",
            f"{ratio.median:.2f}",
            f"{ratio.spread:.2f}",
            f"{medians['per_second']:.0f}",
            f"{medians['p50']:.2f}",
            f"{medians['p99']:.2f}",
            f"{medians['resident']:.0f}",
        ),
        _verdicts(scenario, samples, names) if name == OURS else (),
        data
        | {"cpu_ms": cpu.median, "times_bare": ratio.median}
        | medians
        | {"rounds": [asdict(sample) for sample in rounds]},
    )


_MEDIANS = ("per_second", "p50", "p99", "resident")


def _verdicts(scenario: Scenario, samples: Samples, names: Sequence[str]) -> list[Verdict]:
    """Compare ours with each other injector, and with earlier commits."""
    if scenario.connections != targets.CONNECTIONS:
        return []
    label, ours, verdicts = f"{scenario.size}, {scenario.connections} conns", samples[scenario, OURS], []
    for name in _other_injectors(names):
        theirs = samples[scenario, name]
        cpu = ratios([sample.cpu for sample in ours], [sample.cpu for sample in theirs]).median
        our_p99, their_p99 = (
            summarize([sample.p99 for sample in server_rounds]).median for server_rounds in (ours, theirs)
        )
        verdicts.append(at_most(f"CPU per review, {label}", cpu, targets.CPU_TIMES_OTHER, f"× {name}"))
        verdicts.append(at_most(f"p99, {label}", our_p99, their_p99 / 2, " ms p99", f"half of {name}"))
    for name in (name for name in names if name.startswith(EARLIER)):
        cpu = ratios([sample.cpu for sample in ours], [sample.cpu for sample in samples[scenario, name]]).median
        verdicts.append(at_most(f"CPU per review, {label}", cpu, targets.CPU_TIMES_EARLIER, f"× {name}"))
    return verdicts


def _other_injectors(names: Iterable[str]) -> list[str]:
    return [
        name for name in names if name not in (BARE, FLASK, OURS, OURS_TWO_WORKERS) and not name.startswith(EARLIER)
    ]
