"""Run real services under a real Supervisor on a real kubelet, and print one table of results.

The exit status is 1 if a criterion is missed, and 2 if the tests cannot run.
"""

import argparse
import contextlib
import dataclasses
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

from testbed import ROOT
from testbed.controlplane.cache import ProgramError
from testbed.controlplane.client import KubectlError
from testbed.controlplane.programs import ensure_program
from testbed.image.product import cached_image
from testbed.installation.chart import HelmError
from testbed.node.machine import NodeError
from testbed.releases import LAST_RELEASE
from testbed.servers.builder import fake_builder
from testbed.services import (
    age,
    apiserver_outage,
    applied,
    availability,
    bind_edits,
    bind_restarts,
    binds,
    bound_databases,
    charts,
    config_from_env,
    config_sources,
    configuration,
    cuts,
    data,
    defaults,
    edits,
    fencing,
    fields,
    first,
    gateway,
    hardening,
    isolation,
    kept_ring,
    neighbors,
    new_again,
    operations,
    orders,
    outage,
    own_builder,
    own_elections,
    peerless,
    postgresql_lifecycle,
    probes,
    rejections,
    releases,
    restarts,
    restores,
    rollouts,
    saved_state,
    schedule,
    stopping,
    stopping_databases,
    two_groups,
    upgrade,
    volume,
    web,
)
from testbed.services.alerts import delivery
from testbed.services.connection import connected, require_tools
from testbed.services.hazards import (
    evictions,
    followers,
    hangs,
    no_controller,
    postgresql_volumes,
    redis_volumes,
    restart_script,
    stalls,
    starvation,
)
from testbed.services.installation import limits, permissions, readme, repairs
from testbed.services.maintenance import drains, failures, parallel_drains
from testbed.services.packages import (
    BINDING_GREETER,
    CACHING_WEB,
    COPYING_GREETER,
    GREETER,
    HTTP_PORT,
    PLANS,
    POSTGRESQL,
    POSTGRESQL_PORT,
    PROXIES,
    PUBLIC_REDIS,
    RECONFIGURING_GREETER,
    RECONFIGURING_REDIS,
    REDIS,
    REDIS_DEFAULTS,
    REDIS_PORT,
    REPORT,
    SCHEDULER,
    SLOW_GREETERS,
    WEB,
    packages,
)
from testbed.services.procedures import data as data_procedures
from testbed.services.procedures import keys as key_procedures
from testbed.services.procedures import logins as login_procedures
from testbed.services.procedures import overlays as overlay_procedures
from testbed.services.product import Product, tree_of
from testbed.services.results import report, table
from testbed.services.scenario import Options, Run, Scenario, matches
from tools.image.base import ImageBuildError
from webhook.packages.images.oci.errors import RegistryError

MODULES = (operations, cuts, web, volume, outage, data, availability, fencing, restarts, edits, new_again, upgrade)
MODULES += (gateway, orders, postgresql_lifecycle, binds, first, bound_databases, age, configuration, charts)
MODULES += (fields, own_builder, rollouts, two_groups, isolation, kept_ring)
MODULES += (stopping, stopping_databases, probes)
MODULES += (config_sources, config_from_env, applied)
MODULES += (bind_restarts, bind_edits, saved_state, own_elections, restores)
MODULES += (peerless, releases, defaults)
MODULES += (rejections, apiserver_outage, hardening, neighbors)
MODULES += (readme, limits, permissions, repairs)
MODULES += (data_procedures, key_procedures, login_procedures, overlay_procedures)
MODULES += (drains, parallel_drains, failures)
MODULES += (followers, starvation, hangs, evictions, restart_script)
MODULES += (postgresql_volumes,)
MODULES += (redis_volumes, stalls, no_controller)
MODULES += (delivery,)
SCENARIOS = [scenario for module in MODULES for scenario in module.SCENARIOS]
ERRORS = (
    NodeError,
    ProgramError,
    ImageBuildError,
    RegistryError,
    HelmError,
    KubectlError,
    AssertionError,
)
SIGNALS = (signal.SIGINT, signal.SIGTERM)
PLAN = "pkg_exports=([port]=port)\npkg_exposes=(port)"


def _parser(available: Sequence[Scenario]) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="python -m testbed.services",
        description=__doc__,
        epilog="operations:\n  "
        + "\n  ".join(operation for scenario in available for operation in scenario.operations),
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add(
        "patterns",
        nargs="*",
        metavar="OPERATION",
        help="such as web, web/restart, or 'redis/*/drain' (default: all)",
    )
    add(
        "--supervisor",
        type=Path,
        action="append",
        required=True,
        metavar="FOLDER",
        help="contains hab, hab-sup, and hab-launch; repeat it to test several versions",
    )
    add("--kubeconfig", type=Path, help="a cluster whose only node is this machine (default: start three workers)")
    add("--commit", help="test the product of this release or commit instead of this tree")
    add("--groups", type=_parse_count, default=2, help="groups of each data, availability, and upgrade scenario (2)")
    add("--tries", type=_parse_count, default=3, help="failures of each data and availability group (3)")
    add("--with-controller", action="store_true", help="put the active controller on the worker before each failure")
    add("--probe-period", type=_parse_count, metavar="SECONDS", help="run the readiness command less often")
    add("--scale", type=_parse_positive, default=1.0, help="multiply the repeat counts; 0.1 runs most operations once")
    add("--entries", type=_parse_count, default=2_000_000, help="hash fields in Redis (default: %(default)s)")
    add("--rings", type=_parse_count, default=5, help="rings that are cut side by side (default: %(default)s)")
    add("--jobs", type=_parse_count, default=1, help="scenarios that run side by side (default: %(default)s)")
    add("--kept-connection", action="store_true", help="add a Redis client that keeps its connection; not judged")
    add("--annotation", type=_parse_pair, action="append", default=[], metavar="NAME=VALUE", help="add it to all pods")
    add("--former-members", type=_parse_count, default=0, metavar="N", help="start each ring with N former members")
    add("--keep", action="store_true", help="leave the cluster and the installation running")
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
def _installed_product(
    arguments: argparse.Namespace, scratch: Path, scenarios: Sequence[Scenario]
) -> Iterator[list[Product]]:
    """Build and install the product, and yield it once for each Supervisor.

    Whatever was not running before is removed at the end, unless --keep.
    """
    keep = arguments.keep or arguments.install_only
    tree = tree_of(arguments.commit) if arguments.commit else ROOT
    # These steps can download, so they precede the change to the cluster's network.
    ensure_program("helm")
    if any(scenario.name == "installation/argo-cd" for scenario in scenarios):
        ensure_program("argocd")
    upgrades = [scenario.batch.name for scenario in scenarios if scenario.batch and scenario in upgrade.SCENARIOS]
    upgrades += [config_sources.BEFORE_REPORTS for scenario in scenarios if scenario.name == config_sources.UPGRADE]
    upgrades += [hardening.FIRST_VOLUMES for s in scenarios if s.name.startswith("hardened/upgrade")]
    upgrades += [LAST_RELEASE for s in scenarios if s.name in (delivery.NAME, no_controller.NAME)]
    upgrades += [kept_ring.RELEASE for s in scenarios if s.name == kept_ring.NAME]
    for commit in upgrades:
        cached_image(tree_of(commit))
    if upgrades or not arguments.reuse:
        cached_image(tree)
    built = [packages(supervisor.absolute()) for supervisor in dict.fromkeys(arguments.supervisor)]
    with contextlib.ExitStack() as cleanup:
        cluster, registry = cleanup.enter_context(connected(arguments.kubeconfig, scratch, keep=keep))
        product = Product(cluster, registry, cleanup.enter_context(fake_builder()), built[0], tree)
        greeters = (GREETER, BINDING_GREETER, COPYING_GREETER, RECONFIGURING_GREETER, *SLOW_GREETERS.values())
        for ident in (*WEB.values(), *PROXIES.values(), REPORT, CACHING_WEB, SCHEDULER, *greeters):
            product.builder.publish(ident, PLAN, f"port = {HTTP_PORT}\n", (HTTP_PORT,))
        for ident in (REDIS, RECONFIGURING_REDIS):
            product.builder.publish(ident, PLAN, REDIS_DEFAULTS, (REDIS_PORT,))
        product.builder.publish(PUBLIC_REDIS, PLAN, (PLANS / "redis/default.toml").read_text(), (REDIS_PORT,))
        product.builder.publish(POSTGRESQL, PLAN, f"port = {POSTGRESQL_PORT}\n", (POSTGRESQL_PORT,))
        if product.revision() is None:
            if arguments.reuse:
                raise NodeError("--reuse needs an installation; create one with --install-only")
            if not keep:
                cleanup.callback(product.uninstall)
        if not arguments.reuse:
            report(f"installing {arguments.commit or 'this tree'}")
            product.install()
        yield [dataclasses.replace(product, packages=supervisor) for supervisor in built]


def _heading(arguments: argparse.Namespace) -> str:
    """Name the settings that change the results."""
    settings = [f"Product: {arguments.commit or 'this tree'}", f"{arguments.entries:,} entries in redis/*"]
    settings += [f"{name}={value}" for name, value in arguments.annotation]
    settings += [f"readiness command every {arguments.probe_period} s"] if arguments.probe_period else []
    settings += ["the active controller fails with the worker"] if arguments.with_controller else []
    settings += [f"{arguments.former_members:,} former members in each ring"] if arguments.former_members else []
    return ", ".join(settings)


def _run_and_report(
    products: list[Product], scenarios: Sequence[Scenario], arguments: argparse.Namespace, scratch: Path
) -> int:
    options = _options(arguments)
    evidence = ROOT / "build" / "services" / time.strftime("%Y%m%d-%H%M%S")
    runs = [
        Run(scenario, product, options, scratch, evidence, number)
        for scenario in scenarios
        for number, product in enumerate(products * (options.groups if scenario.grouped else 1))
    ]
    try:
        schedule.execute(runs, arguments.jobs)
    finally:
        results = [result for run in runs for result in run.results]
        print(f"\n{_heading(arguments)}\n{table(results)}")
        if evidence.exists():
            print(f"\nThe output of status, and the logs and Events of misses: {evidence}")
        for run in runs:
            run.delete_namespace()
    return int(any(result.misses for result in results) or not all(run.finished for run in runs))


def _options(arguments: argparse.Namespace) -> Options:
    values = vars(arguments) | {"annotations": dict(arguments.annotation)}
    return Options(**{field.name: values[field.name] for field in dataclasses.fields(Options)})


def _needs_workers(operation: str) -> bool:
    areas = ("data/", "availability/", "supervisor/", "gateway/cost", "stop/node/", "own-builder/", "rollout/webhook")
    areas += ("rejected/", "apiserver-down/", "hardened/", "neighbors/", "installation/", "maintenance/")
    areas += ("hazards/", "defaults/", "applied/other-group", delivery.NAME, kept_ring.NAME)
    return operation.startswith(areas) or operation.endswith((*upgrade.NODE_OPERATIONS, "node-dies", "binds/restart"))


def _select(
    parser: argparse.ArgumentParser, arguments: argparse.Namespace, available: Sequence[Scenario]
) -> list[Scenario]:
    """Return the scenarios that the patterns select. A cluster from --kubeconfig has no workers that can fail."""
    options = _options(arguments)
    known = [operation for scenario in available for operation in scenario.operations]
    possible = [operation for operation in known if not (arguments.kubeconfig and _needs_workers(operation))]
    for pattern in options.patterns:
        if not any(matches(operation, pattern) for operation in known):
            parser.error(f"no operation matches {pattern!r}; --help lists them")
        if not any(matches(operation, pattern) for operation in possible):
            parser.error(f"{pattern!r} needs workers that can fail; run it without --kubeconfig")
    if arguments.install_only:
        return []
    selected = set(filter(options.selects, known))
    if omitted := sorted(selected.difference(possible)):
        print(f"not run, because they need workers that can fail: {', '.join(omitted)}", flush=True)
    return [scenario for scenario in available if selected.intersection(possible, scenario.operations)]


def _interrupt(*_: object) -> None:
    """Interrupt only once: make repeats a signal, which must not stop the cleanup that restores the webhook."""
    for number in SIGNALS:
        signal.signal(number, lambda *_: None)
    raise KeyboardInterrupt


def main(available: Sequence[Scenario] = SCENARIOS) -> int:
    parser = _parser(available)
    arguments = parser.parse_intermixed_args()
    scenarios = _select(parser, arguments, available)
    for number in SIGNALS:
        signal.signal(number, _interrupt)
    try:
        require_tools(arguments.supervisor, arguments.kubeconfig)
        with (
            tempfile.TemporaryDirectory(prefix="habitat-services-", ignore_cleanup_errors=True) as scratch,
            _installed_product(arguments, Path(scratch), scenarios) as products,
        ):
            return _run_and_report(products, scenarios, arguments, Path(scratch)) if scenarios else 0
    except (*ERRORS, subprocess.CalledProcessError) as error:
        print(f"error: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main())
