"""Run the commands of docs/postgresql.md, which connect the application in deploy/examples/orders to its database."""

import functools
import json
import shutil
from pathlib import Path

import urllib3

from testbed import ROOT
from testbed.installation.manifests import parse
from testbed.manual import backups
from testbed.manual.reader import Reader
from testbed.samples.harts import BUSYBOX, GLIBC, Origins
from testbed.services.clients import ResponseError, client
from testbed.services.evidence import GATEWAY_PORT
from testbed.services.packages import HTTP_PORT, POSTGRESQL, RELEASE
from testbed.services.procedures.setting import reader_for, restrict
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import REPLICAS, Workload, until

EXAMPLE = Path("deploy/examples/orders")
PAGE = "postgresql.md"
PER_SECOND = 1
REQUEST_SECONDS = 45
"""This is longer than the application retries."""
ORDERS_AFTER_SWITCHOVER = 10


def build_package(results: Path, dependencies: Path) -> None:
    """Stand in for `hab pkg build`, which needs a Studio from Builder. The folder gets the dependencies, too."""
    shutil.copytree(dependencies, results, ignore=shutil.ignore_patterns("acme-*"))
    plan = ROOT / EXAMPLE / "plan"
    files = {str(file.relative_to(plan)): file.read_text() for file in [plan / "default.toml", *plan.glob("*/*")]}
    files["www/cgi-bin/orders"] = (plan / "orders.sh").read_text()
    metadata = {"EXPOSES": str(HTTP_PORT), "EXPORTS": "port=port", "BINDS_OPTIONAL": "database=port"}
    package = Origins(results).package(f"acme/orders/1.0.0/{RELEASE}", files, GLIBC, BUSYBOX, POSTGRESQL, **metadata)
    (results / "last_build.env").write_text(f"pkg_artifact={package.name}\n")


def _create_checkout(run: Run) -> Reader:
    """Return a reader whose folder has the example, and the results of its build."""
    reader = reader_for(run)
    reader.words["orders:1.0.0"] = f"orders:{run.namespace}"  # Nodes would keep an earlier image under the same tag.
    reader.words["hab pkg build"] = "true"
    (reader.folder / EXAMPLE).mkdir(parents=True)
    for manifest in (ROOT / EXAMPLE).glob("*.yaml"):
        (reader.folder / EXAMPLE / manifest.name).write_text(reader.adapt(manifest.read_text()))
    build_package(reader.folder / "results", run.product.packages.folder)
    return reader


def _request(address: str, method: str, order: object = "") -> set[str]:
    """Store an order or list all of them, and return the orders in the response."""
    url = f"http://{address}/cgi-bin/orders?{order}"
    try:
        response = urllib3.request(method, url, timeout=REQUEST_SECONDS, retries=False)
    except urllib3.exceptions.HTTPError as error:
        raise ResponseError(str(error)) from error
    if response.status != 200:
        raise ResponseError(f"status {response.status}")
    return set(response.data.decode().split())


def _migrate(run: Run, reader: Reader, database: Workload) -> Result:
    result = Result(f"{run.scenario.name}/migration")
    reader.follow(PAGE, "Run a migration")
    query = "SELECT count(*) FROM information_schema.columns WHERE (table_name, column_name) = ('orders', 'note')"
    leader = f"service/{database.name}-leader"
    columns = database.kubectl("exec", leader, "--", "psql", "host=/tmp user=admin dbname=orders", "-Atc", query)
    result.require(columns.strip() == "1", "the table lacks the new column")
    return result


def _switch_over(run: Run, reader: Reader, application: Workload, database: Workload) -> Result:
    result = Result(f"{run.scenario.name}/switchover")
    address, former_leader = application.address(), database.leader()
    with client(functools.partial(_request, address, "POST"), PER_SECOND) as traffic:
        result.require("first" in reader.follow(PAGE, "Handle a failover").split(), "the manual's order is not listed")
        wanted = traffic.sent + ORDERS_AFTER_SWITCHOVER
        until("more orders", lambda: traffic.sent >= wanted)
    result.traffic = traffic
    result.require_no_failed_request()
    lost = set(map(str, traffic.succeeded)) - _request(address, "GET")
    result.lost = 0, len(lost)
    result.require(not lost, "acknowledged orders were lost")
    result.require(database.leader().uid != former_leader.uid, "the leader has not changed")
    result.require(not any(pod.restarts for pod in application.pods()), "the application has restarted")
    for pod in (*application.pods(), *database.pods()):
        census = urllib3.request("GET", f"http://{pod.address}:{GATEWAY_PORT}/census", timeout=10)
        result.require(census.status == 401, f"the gateway of {pod.name} is open")
    query = "SELECT rolsuper FROM pg_roles JOIN pg_tables ON rolname = tableowner WHERE tablename = 'orders'"
    is_superuser = database.kubectl(
        "exec", database.reference, "--", "psql", "host=/tmp user=admin dbname=orders", "-Atc", query
    )
    result.require(is_superuser.strip() == "f", "the application is a superuser")
    return result


def _change_passwords(run: Run, reader: Reader, application: Workload) -> Result:
    result = Result(f"{run.scenario.name}/passwords")
    with client(functools.partial(_request, application.address(), "POST"), PER_SECOND) as result.traffic:
        followers = reader.follow("passwords.md", "Change the password of PostgreSQL").split()[-1]
        reader.follow("passwords.md", "Change the login of an application")
    result.require(followers == "2", f"the leader has {followers} followers")
    result.require_no_failed_request()
    return result


def _restore(run: Run, reader: Reader, application: Workload, *, binds: bool) -> Result:
    result, address = Result(f"{run.scenario.name}/restore"), application.address()
    dumped = _request(address, "GET")
    if binds:
        reader.follow(backups.PAGE, "Back up PostgreSQL")
    else:
        backups.back_up_nightly(reader, "postgresql15")
    _request(address, "POST", "after-the-dump")
    for _ in backups.damaged_copies(reader, "backup"):
        backups.assert_refused(reader, "Restore PostgreSQL", 1)
    counts = reader.follow(backups.PAGE, "Restore PostgreSQL", 1, 2, 3, 4).splitlines()
    result.require(counts.count(str(len(dumped))) == REPLICAS, "a member lacks orders")
    if binds:
        template = {"metadata": {"annotations": {"habitat.sh/bind": "database:service/restored-leader"}}}
        application.kubectl("patch", application.reference, "-p", json.dumps({"spec": {"template": template}}))
    reader.follow(backups.PAGE, "Restore PostgreSQL", 5, 6, 7)
    application.wait_for_rollout()
    _request(address, "POST", "after-the-restore")
    result.require(_request(address, "GET") == dumped | {"after-the-restore"}, "the orders differ from the dump")
    return result


def _scenario(run: Run, *, binds: bool) -> None:
    reader, database = _create_checkout(run), run.new(POSTGRESQL, "--topology=leader", "--storage=10Gi")
    restrict(reader)
    for heading in ("Create the group", "Create an account", "Connect with a Secret"):
        reader.follow(PAGE, heading)
    if binds:
        reader.follow(PAGE, "Bind to PostgreSQL")
    application = Workload(run.product, run.namespace, list(parse((ROOT / EXAMPLE / "with-secret.yaml").read_text())))
    application.wait_for_rollout()
    run.record(_migrate(run, reader, database))
    run.record(_switch_over(run, reader, application, database))
    run.record(_change_passwords(run, reader, application))
    run.record(_restore(run, reader, application, binds=binds))


SCENARIOS = [
    Scenario(name, [name], functools.partial(_scenario, binds=binds))
    for name, binds in (("postgresql/orders/secret", False), ("postgresql/orders/bind", True))
]
