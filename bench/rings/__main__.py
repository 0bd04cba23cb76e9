"""Measure the controller at every scale, and print one table: `python -m bench.rings`."""

import argparse
import json
import re
import signal
import sys

from bench.__main__ import FAILURES
from bench.machine import describe_machine
from bench.report import document, table
from bench.rings.figures import section
from bench.rings.run import Result, measure
from bench.rings.scale import Scale
from testbed.controlplane.rundir import RunDirectory

_RATE = 10
"""The pods created per second. It is half of kube-controller-manager's default limit, which can saturate two cores that
run the whole control plane."""

FULL = (
    Scale(100, rate=_RATE),
    Scale(1000, rate=_RATE),
    Scale(1000, rings=25, rate=_RATE),
    Scale(5000, rate=_RATE),
)
QUICK = (Scale(100, rate=_RATE),)
_MIN_PODS_PER_RING = 40
"""A ring needs this many pods, so that a tenth of it includes all the pods that appear in the most peer lists."""

_PACKAGES = ("kubernetes", "urllib3", "orjson")


def main() -> int:
    arguments = _parser().parse_args()
    if not sys.platform.startswith("linux"):
        print("The benchmarks read CPU time and memory from Linux's /proc; run them on Linux.", file=sys.stderr)
        return 1
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))  # Exit normally, so that cleanup runs.
    machine = describe_machine(_PACKAGES)  # Describe the machine before the benchmark loads it.
    results: list[Result] = []
    exit_code = 0
    try:
        for scale in arguments.scale or (QUICK if arguments.quick else FULL):
            results.append(_measure(scale))
    except FAILURES as error:
        print(f"bench: {error}", file=sys.stderr)
        exit_code = 1
    except KeyboardInterrupt:
        exit_code = 130
    if results:  # Print partial results too, because a whole run takes about 20 minutes.
        sections = [section(results)]
        print(
            json.dumps(document(sections, machine), indent=2)
            if arguments.output == "json"
            else table(sections, machine)
        )
    return exit_code


def _measure(scale: Scale) -> Result:
    run = RunDirectory()  # If this run is killed, a later one removes the directory.
    try:
        return measure(scale, run.path)
    finally:
        run.remove()


def scale(text: str) -> Scale:
    """Parse PODS[/RINGS][@RATE]."""
    match = re.fullmatch(r"(\d+)(?:/(\d+))?(?:@(\d+))?", text)
    parts = match.groups() if match else ("0", None, None)
    pods, rings, rate = (int(part or default) for part, default in zip(parts, (0, 1, 0), strict=True))
    if not rings or pods < _MIN_PODS_PER_RING * rings:
        raise argparse.ArgumentTypeError(
            f"{text}: expected PODS[/RINGS][@RATE] with at least {_MIN_PODS_PER_RING} pods per ring"
        )
    return Scale(pods, rings, rate)


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="python -m bench.rings",
        description=f"Measure the cost of distributing peers, while {_RATE} pods are created per second.",
    )
    parser.add_argument("--quick", action="store_true", help="use small scales, as a smoke test")
    parser.add_argument(
        "--scale",
        action="append",
        type=scale,
        metavar="PODS[/RINGS][@RATE]",
        help="measure PODS pods in RINGS rings (default: 1), created at about RATE per second (default: unlimited), "
        "instead of the default scales; may be repeated",
    )
    parser.add_argument("--alone", action="store_true", help=argparse.SUPPRESS)  # Older scripts may still pass it.
    parser.add_argument("-o", "--output", choices=("table", "json"), default="table")
    return parser


if __name__ == "__main__":
    sys.exit(main())
