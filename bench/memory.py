"""Part (d): measure the memory of a server at startup, and after many reviews."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager
from dataclasses import asdict
from pathlib import Path

from bench import targets
from bench.load import LoadGenerator, Requests
from bench.mutate import write_bodies
from bench.process import Memory, memory
from bench.report import Section, Verdict, at_most
from bench.run_size import RunSize
from bench.servers import OURS, OURS_INSTALLED, Server
from testbed.controlplane.progress import Progress

_CONNECTIONS = 16
_STEP_REQUESTS = 1000
_STEP_SECONDS = 60.0
_MIXTURE = {"3 KiB": 5, "7 KiB": 4, "47 KiB": 1}
"""How many of every ten reviews have each size."""

Launcher = Callable[[], AbstractContextManager[Server]]


def measure(
    run_size: RunSize, binary: Path, launchers: Sequence[Launcher], directory: Path, annotations: Mapping[str, str]
) -> Section:
    """Start each server, and sample its memory before the first review, and after 1 %, 10 % and all of them."""
    total = run_size.memory_reviews
    checkpoints = [0, total // 100, total // 10, total]
    columns = (
        "server",
        "RSS MiB at start",
        *(f"after {checkpoint:,}" for checkpoint in checkpoints[1:]),
        "Pss at the end",
    )
    section = Section("d", "memory", columns, text_columns=1)
    section.notes = [
        f"{_CONNECTIONS} connections; of ten reviews {', '.join(f'{n} of {size}' for size, n in _MIXTURE.items())}.",
        "RSS: sum over the server's processes. Pss: each page is divided among the processes that map it.",
    ]
    bodies = write_bodies(directory, annotations)
    for launch in launchers:
        with launch() as server:
            _add_row(section, server.name, _sample_memory(binary, server, bodies, checkpoints))
    return section


def _sample_memory(
    binary: Path, server: Server, bodies: Mapping[str, Sequence[Path]], checkpoints: Sequence[int]
) -> list[Memory]:
    kinds = [Requests(f"{size} {turn}", server.path, bodies[size]) for size, n in _MIXTURE.items() for turn in range(n)]
    samples = [memory(server.pid)]
    done = 0
    with (
        Progress(f"(d) memory of {server.name}") as progress,
        LoadGenerator(binary, server.endpoint, kinds, connections=_CONNECTIONS) as load,
    ):
        for checkpoint in checkpoints[1:]:
            while done < checkpoint:
                done += load.run_phase(min(_STEP_REQUESTS, checkpoint - done), _STEP_SECONDS).requests
                progress.label = f"(d) memory of {server.name}, {done:,} of {checkpoints[-1]:,} reviews"
                progress.tick()
            samples.append(memory(server.pid))
    return samples


def _add_row(section: Section, name: str, samples: Sequence[Memory]) -> None:
    resident = [sample.resident for sample in samples]
    pss = samples[-1].proportional
    section.add(
        (name, *(f"{mib:.1f}" for mib in resident), "not readable" if pss is None else f"{pss:.1f}"),
        _verdicts(resident, pss) if name in (OURS, OURS_INSTALLED) else (),
        {"server": name, "looks": [asdict(sample) for sample in samples]},
    )


def _verdicts(resident: Sequence[float], pss: float | None) -> list[Verdict]:
    growth = (resident[-1] - resident[-2]) * 1.048576
    return [
        at_most("memory, Pss at the end", max(resident) if pss is None else pss, targets.SERVE_MIB, " MiB"),
        at_most("memory is flat over the last nine tenths", growth, targets.FLAT_MB, " MB more"),
    ]
