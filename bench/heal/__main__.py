"""Run the benchmarks of healing: `python -m bench.heal`."""

import argparse
import json
import signal
import sys
from pathlib import Path

from bench.__main__ import FAILURES
from bench.heal import cost, crowd, neighbors, trials, watches
from bench.heal.idle import Variant
from bench.machine import describe_machine
from bench.report import Section, document, table
from bench.rings.scale import Scale
from testbed.controlplane.rundir import RunDirectory
from testbed.releases import LAST_RELEASE

PARTS = {
    "f": "how fast rings heal",
    "g": "what idle rings cost",
    "h": "what a busy namespace costs another",
    "i": "what the controller reads",
    "j": "what a ring for each workload costs",
}
SCALES = (Scale(5000, 500), Scale(1000, 25), Scale(1000), Scale(3000, 1000))
_PACKAGES = ("kubernetes", "urllib3", "orjson", "PyNaCl")


def main() -> int:
    arguments = _parser().parse_args()
    if not sys.platform.startswith("linux"):
        print("This benchmark needs Linux, because it gives each pod its own loopback address.", file=sys.stderr)
        return 1
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))  # Exit normally, so that cleanup runs.
    machine = describe_machine(_PACKAGES)  # Describe the machine before the benchmark loads it.
    run = RunDirectory()  # If this run is killed, a later one removes the directory.
    try:
        sections = _run(arguments, run.path)
    except FAILURES as error:
        print(f"bench: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    finally:
        run.remove()
    print(json.dumps(document(sections, machine), indent=2) if arguments.output == "json" else table(sections, machine))
    return 0


def _run(arguments: argparse.Namespace, directory: Path) -> list[Section]:
    sections = []
    for part in arguments.only or PARTS:
        part_directory = directory / part
        part_directory.mkdir()
        if part == "f":
            sections.append(trials.measure(1 if arguments.quick else 2, part_directory, arguments.former_members))
        elif part == "h":
            sections.append(neighbors.measure(1 if arguments.quick else 3, part_directory))
        elif part == "i":
            sizes = (100,) if arguments.quick else (5000, 20_000)
            sections.append(watches.measure(sizes, arguments.compare or LAST_RELEASE, part_directory))
        elif part == "j":
            pods, rounds = (60, 1) if arguments.quick else (1000, 7)
            sections.append(crowd.measure(pods, rounds, arguments.compare or LAST_RELEASE, part_directory))
        else:
            scales = arguments.scale or ((Scale(60, 6),) if arguments.quick else SCALES)
            variant = Variant(arguments.former_members, arguments.consumers, arguments.compare)
            variants = cost.WITH_AND_WITHOUT_PEERS if arguments.peerless else [variant]
            sections.append(cost.measure(scales, part_directory, variants))
    return sections


def _parse_scale(text: str) -> Scale:
    pods, rings = map(int, text.split("/"))
    return Scale(pods, rings)


def _parser() -> argparse.ArgumentParser:
    parts = "; ".join(f"{letter}: {text}" for letter, text in PARTS.items())
    parser = argparse.ArgumentParser(
        prog="python -m bench.heal", description="Measure how fast rings heal, and what idle rings cost."
    )
    parser.add_argument("--quick", action="store_true", help="run each trial once and with few pods, as a smoke test")
    parser.add_argument("--only", action="append", choices=PARTS, help=f"{parts}; may be repeated")
    add = parser.add_argument
    add("--former-members", type=int, default=0, metavar="N", help="age each ring of f, and one ring of g")
    add("--scale", type=_parse_scale, action="append", metavar="PODS/RINGS", help="the size of g; may be repeated")
    add("--consumers", action="store_true", help="give each pod of g a bind to a Service")
    add("--peerless", action="store_true", help="compare standalone consumers with discovery managed and services in g")
    add("--compare", default="", metavar="COMMIT", help="compare g with a commit instead of with --gossip=none")
    parser.add_argument("-o", "--output", choices=("table", "json"), default="table")
    return parser


if __name__ == "__main__":
    sys.exit(main())
