"""Test binds to the Service of a database, with a password that the consumer gets from a Secret."""

import json
import time

from testbed.node.pods import Manifest
from testbed.services import postgresql
from testbed.services.consumers import consumer, observe, require_undisturbed, serves
from testbed.services.group import Group, Setup
from testbed.services.packages import POSTGRESQL, POSTGRESQL_PORT, REPORT, REPORT_PATH
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Workload, until

PER_SECOND = 3
FINDING_SECONDS = 30
SWITCHOVER_SECONDS = 5
PASSWORD = "the-password-of-the-test"

_PLAIN_SERVER = f"""\
export PATH=/hab/pkgs/{POSTGRESQL}/bin:$PATH
echo {PASSWORD} >/data/password
initdb -D /data/pgdata -U {postgresql.USER} --pwfile /data/password -A scram-sha-256 --no-sync
echo 'host all all all scram-sha-256' >>/data/pgdata/pg_hba.conf
exec postgres -D /data/pgdata -h '*' -k /data
"""


def report_for(run: Run, service: str, exports: dict[str, object]) -> Workload:
    """Return the manifests of pods that query the database behind a Service, with these exports from a Secret."""
    report = consumer(run, REPORT, "report", f"database:service/{service}")
    report.annotations["habitat.sh/config-secret"] = "exports"
    report.manifests.append(_secret(exports))
    return report


def _secret(exports: dict[str, object]) -> Manifest:
    lines = ["[bind_exports.database]", *(f"{name} = {json.dumps(value)}" for name, value in exports.items())]
    metadata = {"name": "exports"}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"user.toml": "\n".join(lines)}}


def _service(name: str, spec: Manifest) -> Manifest:
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec}


def plain_server(run: Run) -> list[Manifest]:
    """Return a pod that runs PostgreSQL without a Supervisor, and its Service."""
    container = {
        "name": "postgres",
        "image": run.product.image(POSTGRESQL),
        "command": ["/bin/sh", "-ec", _PLAIN_SERVER],
        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
        "readinessProbe": {"tcpSocket": {"port": POSTGRESQL_PORT}, "periodSeconds": 1},
        "resources": {"requests": {"cpu": "500m"}},  # Each login hashes a password, which starves on a busy machine.
        "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
    }
    spec = {
        "containers": [container],
        "securityContext": {"runAsUser": 42, "runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}},
        "volumes": [{"name": "data", "emptyDir": {}}],
    }
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "plain", "labels": {"app": "plain"}}, "spec": spec}
    return [pod, _service("plain", {"selector": {"app": "plain"}, "ports": [{"port": POSTGRESQL_PORT}]})]


def _require_finding(run: Run, name: str, code: str, report: Workload) -> None:
    began = time.monotonic()
    until(f"status to report {code}", lambda: code in run.status().stdout, 2 * FINDING_SECONDS, 1)
    result = Result(f"{name}/{code}", time.monotonic() - began, note="time until status reports it")
    result.require(not any(pod.restarts for pod in report.pods()), "a container restarted")
    run.record(result)


def _external(run: Run) -> None:
    """Bind to a database outside of Habitat by an ExternalName, and make the mistakes on the way there."""
    name, exports = run.scenario.name, {"superuser_name": postgresql.USER, "superuser_password": PASSWORD}
    report = report_for(run, "database", exports)
    report.manifests += plain_server(run)
    report.apply()
    _require_finding(run, name, "BoundServiceMissing", report)
    external = _service(
        "database", {"type": "ExternalName", "externalName": f"plain.{run.namespace}.svc.cluster.local"}
    )
    report.manifests.append(external)
    report.apply()
    _require_finding(run, name, "BindExportMissing", report)
    external["spec"]["ports"] = [{"port": POSTGRESQL_PORT}]
    report.start()

    def lose_the_service() -> None:
        for code, spec in ("BoundServiceMissing", None), ("BoundServiceHeadless", {"clusterIP": "None"}):
            report.kubectl("delete", "service", "database", "--ignore-not-found")
            if spec:
                external["spec"] = spec
                report.apply()
            _require_finding(run, f"{name}/running", code, report)

    run.record(require_undisturbed(observe(lose_the_service, {name: report}, REPORT_PATH, PER_SECOND)[name]))
    report.kubectl("delete", "service", "database")
    external["spec"] = {"selector": {"app": "other"}, "ports": [{"port": POSTGRESQL_PORT}]}
    report.apply()
    _require_finding(run, f"{name}/running", "BoundServiceEmpty", report)
    external["spec"]["selector"]["app"] = "plain"
    report.apply()
    until(
        "the consumers to use the new Service", lambda: all(serves(p.address, REPORT_PATH) for p in report.pods()), 30
    )


def _leader_service(run: Run) -> None:
    """Bind to the leader's Service of our own PostgreSQL, which exports its port and its user."""
    name, group = run.scenario.name, Group.create(run, Setup(POSTGRESQL, volumes=True))
    database = group.workload
    postgresql.sql(database.address("-leader"), f"CREATE ROLE report LOGIN PASSWORD '{PASSWORD}'")
    report = report_for(run, f"{database.name}-leader", {"superuser_name": "report", "superuser_password": PASSWORD})
    report.start()

    def switch_over() -> None:
        run.product.run("switchover", database.reference, "-n", run.namespace)
        group.settle()

    for _ in range(run.options.repeats(3)):
        result = observe(switch_over, {name: report}, REPORT_PATH, PER_SECOND)[name]
        result.require(not result.note, result.note)
        result.require(result.traffic and result.traffic.longest_gap <= SWITCHOVER_SECONDS, "the pause was too long")
        run.record(result)


SCENARIOS = [
    Scenario(name, [name], run)
    for name, run in (("binds/postgresql/external", _external), ("binds/postgresql/leader-service", _leader_service))
]
