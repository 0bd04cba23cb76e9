"""Run real services under a real Supervisor on a real kubelet, and print one table of results.

The exit status is 1 if a criterion is missed, and 2 if the tests cannot run.
"""

from __future__ import annotations

import argparse
import contextlib
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

from testbed import ROOT
from testbed.controlplane.cache import ProgramError
from testbed.controlplane.client import KubectlError
from testbed.controlplane.programs import ensure_program
from testbed.image.product import cached_image
from testbed.installation.chart import HelmError
from testbed.node.local import NodeError, NodeUnavailableError
from testbed.servers.builder import fake_builder
from testbed.services import cuts, outage, redis, upgrade, volume, web
from testbed.services.connection import connected, require_tools
from testbed.services.packages import HTTP_PORT, RECONFIGURING_REDIS, REDIS, REDIS_PORT, WEB, packages
from testbed.services.product import Product, previous_tree
from testbed.services.registry import running_registry
from testbed.services.results import table
from testbed.services.scenario import Options, Run, Scenario, matches
from tools.image.base import ImageBuildError
from webhook.images.oci.errors import RegistryError

SCENARIOS = [scenario for module in (redis, cuts, web, volume, outage, upgrade) for scenario in module.SCENARIOS]
OPERATIONS = [operation for scenario in SCENARIOS for operation in scenario.operations]
ERRORS = (
    NodeError,
    NodeUnavailableError,
    ProgramError,
    ImageBuildError,
    RegistryError,
    HelmError,
    KubectlError,
    AssertionError,
)
SIGNALS = (signal.SIGINT, signal.SIGTERM)
PLAN = "pkg_exports=([port]=port)\npkg_exposes=(port)"


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="python -m testbed.services",
        description=__doc__,
        epilog="operations:\n  " + "\n  ".join(OPERATIONS),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("patterns", nargs="*", metavar="OPERATION", help="such as web, web/restart, or 'redis/*/drain' (default: all)")
    add("--supervisor", type=Path, required=True, metavar="FOLDER", help="contains hab, hab-sup, and hab-launch")
    add("--kubeconfig", type=Path, help="a cluster whose only node is this machine (default: ../shared/node)")
    add("--scale", type=_parse_positive, default=1.0, help="multiply the repeat counts; 0.1 runs most operations once")
    add("--entries", type=_parse_count, default=2_000_000, help="hash fields in Redis (default: %(default)s)")
    add("--rings", type=_parse_count, default=5, help="rings that are cut side by side (default: %(default)s)")
    add("--jobs", type=_parse_count, default=1, help="scenarios that run side by side (default: %(default)s)")
    add("--kept-connection", action="store_true", help="add a Redis client that keeps its connection; not judged")
    add("--annotation", type=_parse_pair, action="append", default=[], metavar="NAME=VALUE", help="add it to all pods")
    add("--keep", action="store_true", help="leave the node and the installation running")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--reuse", action="store_true", help="test the installed product, without upgrading it")
    mode.add_argument("--install-only", action="store_true", help="upgrade to this tree and exit; implies --keep")
    return parser


def _parse_positive(text: str) -> float:
    if not 0 < float(text) < float("inf"):
        raise argparse.ArgumentTypeError("must be greater than 0")
    return float(text)


def _parse_pair(text: str) -> tuple[str, str]:
    name, equals, value = text.partition("=")
    if not (name and equals):
        raise argparse.ArgumentTypeError("expected NAME=VALUE")
    return name, value


def _parse_count(text: str) -> int:
    return int(_parse_positive(str(int(text))))


@contextlib.contextmanager
def _installed_product(arguments: argparse.Namespace, scratch: Path, *, previous: bool) -> Iterator[Product]:
    """Build and install the product. Whatever was not running before is removed at the end, unless --keep."""
    keep = arguments.keep or arguments.install_only
    # These steps can download, so they precede the change to the node's network.
    ensure_program("helm")
    if previous:
        cached_image(previous_tree())
    if previous or not arguments.reuse:
        cached_image(ROOT)
    built = packages(arguments.supervisor.absolute())
    with contextlib.ExitStack() as cleanup:
        cluster = cleanup.enter_context(connected(arguments.kubeconfig, scratch, keep=keep))
        product = Product(
            cluster, cleanup.enter_context(running_registry()), cleanup.enter_context(fake_builder()), built
        )
        ports = dict.fromkeys(WEB.values(), HTTP_PORT) | dict.fromkeys((REDIS, RECONFIGURING_REDIS), REDIS_PORT)
        for ident, port in ports.items():
            product.builder.publish(ident, PLAN, f"port = {port}\n", (port,))
        if product.revision() is None:
            if arguments.reuse:
                raise NodeError("--reuse needs an installation; create one with --install-only")
            if not keep:
                cleanup.callback(product.uninstall)
        if not arguments.reuse:
            print(f"{time.strftime('%T')} installing this tree", flush=True)
            product.install()
        yield product


def _execute(runs: Sequence[tuple[Scenario, Run]], jobs: int) -> None:
    """Run scenarios side by side, and then the exclusive ones. An interrupt does not wait for running scenarios."""
    waiting = iter([(scenario, run) for scenario, run in runs if not scenario.exclusive])

    def work() -> None:
        for scenario, run in waiting:
            run.execute(scenario)

    threads = [threading.Thread(target=work, daemon=True) for _ in range(jobs)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    for scenario, run in runs:
        if scenario.exclusive:
            run.execute(scenario)


def _run_and_report(product: Product, scenarios: Sequence[Scenario], options: Options, jobs: int, scratch: Path) -> int:
    evidence = ROOT / "build" / "services" / time.strftime("%Y%m%d-%H%M%S")
    runs = [(scenario, Run(product, options, scratch, evidence)) for scenario in scenarios]
    try:
        _execute(runs, jobs)
    finally:
        results = [result for _, run in runs for result in run.results]
        settings = "".join(f", {name}={value}" for name, value in options.annotations.items())
        print(f"\nSupervisor {product.packages.version}, {options.entries:,} entries in Redis{settings}")
        print(table(results))
        if evidence.exists():
            print(f"\nLogs and Events of the misses: {evidence}")
        for _, run in runs:
            run.delete_namespace()
    return int(any(result.misses for result in results) or not all(run.finished for _, run in runs))


def _interrupt(*_: object) -> None:
    """Interrupt only once: make repeats a signal, which must not stop the cleanup that restores the webhook."""
    for number in SIGNALS:
        signal.signal(number, lambda *_: None)
    raise KeyboardInterrupt


def main() -> int:
    parser = _parser()
    arguments = parser.parse_intermixed_args()
    options = Options(
        arguments.patterns,
        arguments.scale,
        arguments.entries,
        arguments.rings,
        arguments.kept_connection,
        dict(arguments.annotation),
    )
    for pattern in options.patterns:
        if not any(matches(operation, pattern) for operation in OPERATIONS):
            parser.error(f"no operation matches {pattern!r}; --help lists them")
    scenarios = [
        scenario
        for scenario in SCENARIOS
        if any(map(options.selects, scenario.operations)) and not arguments.install_only
    ]
    for number in SIGNALS:
        signal.signal(number, _interrupt)
    try:
        require_tools(arguments.supervisor, arguments.kubeconfig)
        with (
            tempfile.TemporaryDirectory(prefix="habitat-services-", ignore_cleanup_errors=True) as scratch,
            _installed_product(arguments, Path(scratch), previous=upgrade.SCENARIOS[0] in scenarios) as product,
        ):
            return _run_and_report(product, scenarios, options, arguments.jobs, Path(scratch)) if scenarios else 0
    except (*ERRORS, subprocess.CalledProcessError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main())
