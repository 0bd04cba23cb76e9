"""Run the selected parts of the benchmark, and print the results: `python -m bench`."""

import argparse
import contextlib
import json
import signal
import sys
from dataclasses import replace
from functools import partial
from pathlib import Path

from bench import engine, memory, mutate, pod_create, policy
from bench.errors import BenchError
from bench.load import build_load_generator
from bench.machine import describe_machine
from bench.process import ProcessGoneError
from bench.report import Section, document, table
from bench.run_size import FULL, QUICK
from bench.servers import VAULT_ANNOTATIONS, ServerLauncher, parse_server_option
from testbed.controlplane.cache import ProgramError
from testbed.controlplane.client import KubectlError, WaitError
from testbed.controlplane.cluster import ClusterError
from testbed.controlplane.processes import ProcessError
from testbed.controlplane.rundir import RunDirectory

PARTS = {
    "a": "the engine alone",
    "b": "/mutate over TLS beside other servers",
    "c": "Pod create on a real API server",
    "d": "memory",
    "e": "a cluster-wide policy",
}
FAILURES = (
    BenchError, ProgramError, ClusterError, KubectlError, ProcessError, ProcessGoneError, WaitError,
)  # fmt: skip


def main() -> int:
    arguments = _parser().parse_args()
    if not sys.platform.startswith("linux"):
        print("The benchmarks read CPU time and memory from Linux's /proc; run them on Linux.", file=sys.stderr)
        return 1
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))  # This runs the cleanup.
    machine = describe_machine()  # Read the load average before the benchmark adds to it.
    try:
        sections = _run(arguments)
    except FAILURES as error:
        print(f"bench: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    if arguments.output == "json":
        print(json.dumps(document(sections, machine), indent=2))
    else:
        print(table(sections, machine))
    return 0


def _run(arguments: argparse.Namespace) -> list[Section]:
    parts = arguments.only or list(PARTS)
    run_size = QUICK if arguments.quick else FULL
    run_size = replace(run_size, rounds=max(1, arguments.rounds or run_size.rounds))
    others = [parse_server_option(text) for text in arguments.server]
    annotations = dict(_parse_annotation(text) for text in arguments.annotation)
    annotations |= VAULT_ANNOTATIONS if arguments.vault_k8s else {}
    sections = []
    if "a" in parts:
        sections.append(engine.measure(run_size))
    if "e" in parts:
        sections.append(policy.measure(run_size))
    if not {"b", "c", "d"} & set(parts):
        return sections
    with contextlib.ExitStack() as cleanup:
        run = RunDirectory()  # If this run is killed, a later one removes the directory.
        cleanup.callback(run.remove)
        directory = run.path
        binary = build_load_generator()
        launcher = ServerLauncher(directory)
        compared: list[memory.Launcher] = [partial(launcher.earlier, commit) for commit in arguments.compare]
        compared += [partial(launcher.vault, arguments.vault_k8s)] if arguments.vault_k8s else []
        if "b" in parts:
            with contextlib.ExitStack() as running:
                launchers = [launcher.bare, launcher.flask, launcher.ours, launcher.ours_with_two_workers, *compared]
                servers = [running.enter_context(start()) for start in launchers]
                connections = arguments.connections or mutate.CONNECTIONS
                sections.append(
                    mutate.measure(run_size, binary, [*servers, *others], directory, annotations, connections)
                )
        if "c" in parts:
            with (
                launcher.ours() as ours,
                launcher.bare() as bare,
                launcher.bare(pod_create.our_patch()) as bare_with_our_patch,
            ):
                sections.append(pod_create.measure(run_size, binary, ours, bare, bare_with_our_patch, directory))
        if "d" in parts:
            own = (launcher.bare, launcher.ours, launcher.ours_installed)
            sections.append(memory.measure(run_size, binary, [*own, *compared], directory, annotations))
    return sections


def _parse_annotation(text: str) -> tuple[str, str]:
    name, equals, value = text.partition("=")
    if not name or not equals:
        raise BenchError(f"--annotation {text}: allowed: NAME=VALUE")
    return name, value


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="python -m bench", description="Measure what habitat-webhook costs, beside references."
    )
    parser.add_argument("--quick", action="store_true", help="run fewer rounds; the figures are rough")
    parser.add_argument("--rounds", type=int, metavar="N", help="run N rounds, for a machine whose speed varies")
    parts = "; ".join(f"{letter}: {description}" for letter, description in PARTS.items())
    parser.add_argument("--only", action="append", choices=PARTS, help=f"one part, may be repeated ({parts})")
    parser.add_argument(
        "--compare",
        action="append",
        default=[],
        metavar="COMMIT",
        help="also measure this commit in (b) and (d); may be repeated",
    )
    parser.add_argument("--vault-k8s", type=Path, metavar="PROGRAM", help="also measure this program in (b) and (d)")
    parser.add_argument(
        "--connections",
        action="append",
        type=int,
        choices=mutate.CONNECTIONS,
        help="measure (b) only with this number of connections; may be repeated",
    )
    parser.add_argument(
        "--server",
        action="append",
        default=[],
        metavar="NAME=URL,PID[,CA]",
        help="another running webhook to measure in (b): its https URL with port and path, its process id, and the PEM "
        "file of its CA (default: the system's CAs); may be repeated",
    )
    parser.add_argument(
        "--annotation",
        action="append",
        default=[],
        metavar="NAME=VALUE",
        help="an additional annotation for the pods in (b) and (d), to trigger the other webhook; may be repeated",
    )
    parser.add_argument("-o", "--output", choices=("table", "json"), default="table")
    return parser


if __name__ == "__main__":
    sys.exit(main())
