"""Take settings from the keys of a Secret with `habitat.sh/config-from-env`, under Pod Security `restricted`."""

import base64
import functools
import json
import time
from collections.abc import Mapping

from testbed.installation.chart import NAMESPACE
from testbed.node.pods import Manifest, Pods, secret
from testbed.services import bound_databases, consumers, containers, postgresql
from testbed.services.evidence import query_gateway
from testbed.services.packages import GREETER, POSTGRESQL, REPORT, REPORT_PATH
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Workload, until

ANNOTATION = "habitat.sh/config-from-env"
MARK = "hunter2"
"""Each value contains this text, which must appear nowhere else."""

PASSWORD = f"""{MARK} 'single' "double" \\n $(X) $(POD_IP) ü"""
VALUES = {
    "PASSWORD": PASSWORD,
    "COMMENT": f"{MARK} # ''",
    "LINES": f"\n{MARK}\nLF\r\nCR LF\r\n\n",
    "LITERAL_END": f"{MARK}'''\ninjected = '''",
    "BASIC_END": f'{MARK}", injected = "<PASSWORD>\\',
    "CONTROLS": MARK + "".join(map(chr, (*range(1, 32), 127))),
    "UNICODE": f"{MARK}\x85\u2028\ufeff\U0001f600",
    "LONG": MARK * 10_000,
    "NUMBER": "007",
    "EMPTY": "",
}
UNUSABLE = {"missing": None, "not-utf-8": f"{MARK}ü".encode("latin-1"), "nul": f"{MARK}\0".encode()}
FINDING_SECONDS = 90
PER_SECOND = 2

_QUERY = """\
#!/bin/sh
PGPASSWORD=$(/bin/cat {{pkg.svc_config_path}}/password) PGCONNECT_TIMEOUT=2 {{pkg.path}}/bin/psql -c 'select 1' \\
  -h {{bind.database.first.sys.ip}} -U {{bind.database.first.cfg.superuser_name}} postgres >/dev/null ||
  printf 'Status: 503 Unavailable\\r\\n'
printf 'Content-Type: text/plain\\r\\n\\r\\n'
"""


def _restrict(run: Run) -> None:
    run.product.cluster.kubectl("label", "namespace", run.namespace, "pod-security.kubernetes.io/enforce=restricted")


def _require_no_leak(run: Run, result: Result, kinds: str = "pods,services,events") -> None:
    kubectl = run.product.cluster.kubectl
    logs = ("logs", "--tail=-1", "--ignore-errors")  # A container that was never created has no log.
    texts = {
        "a pod, a Service, or an Event": kubectl("get", kinds, "-n", run.namespace, "-o", "json"),
        "the log of a pod": kubectl(*logs, "-n", run.namespace, "-l", "habitat.sh/service"),
        "the product's log": kubectl(*logs, "-n", NAMESPACE, "-l", "app.kubernetes.io/name"),
        "the output of status": run.status().stdout,
    }
    for place, text in texts.items():
        result.require(MARK not in text, f"{place} has a value")


# A login to a database


def _login(name: str) -> Manifest:
    """Return a Secret with the type and two of the keys that CloudNativePG writes (pkg/specs/secrets.go)."""
    return secret(name, username=name, password=PASSWORD + name) | {"type": "kubernetes.io/basic-auth"}


def _use_login(report: Workload, name: str) -> None:
    report.manifests.append(_login(name))
    report.container["env"] = [
        {"name": variable, "valueFrom": {"secretKeyRef": {"name": name, "key": key}}}
        for variable, key in (("DB_USER", "username"), ("DB_PASSWORD", "password"))
    ]


def _read_password_from_file(report: Workload) -> None:
    """Replace the package's template, which would paste the password into a shell script."""
    data = {"query": _QUERY, "password": "{{bind.database.first.cfg.superuser_password}}"}
    report.manifests.append({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "templates"}, "data": data})
    volume = {"name": "templates", "configMap": {"name": "templates"}}
    report.spec["template"]["spec"].setdefault("volumes", []).append(volume)
    report.container.setdefault("volumeMounts", []).extend(
        {"name": "templates", "mountPath": f"/hab/pkgs/{REPORT}/config/{name}", "subPath": name} for name in data
    )


def _sql(pods: Pods, statement: str) -> None:
    psql = (f"/hab/pkgs/{POSTGRESQL}/bin/psql", "-h", "/data", "-U", postgresql.USER, "postgres", "-c", statement)
    pods.kubectl("exec", "plain", "--", "env", f"PGPASSWORD={bound_databases.PASSWORD}", *psql)


def _rotate_login(run: Run) -> None:
    """Log in to a PostgreSQL without Habitat, and change to a second login as docs/binds.md says."""
    _restrict(run)
    name, pods = run.scenario.name, Pods(run.product.cluster, run.namespace)
    pods.apply(bound_databases.plain_server(run))
    pods.kubectl("wait", "pod/plain", "--for=condition=Ready", "--timeout=180s")
    _sql(pods, f"CREATE ROLE first LOGIN PASSWORD $p${PASSWORD}first$p$")
    report = consumers.consumer(run, REPORT, "report", "database:service/plain")
    report.annotations["habitat.sh/gateway-auth"] = "managed"
    report.annotations[ANNOTATION] = (
        "bind_exports.database.superuser_name=DB_USER,\nbind_exports.database.superuser_password=DB_PASSWORD\n"
    )
    _read_password_from_file(report)
    _use_login(report, "first")
    report.start()

    def rotate() -> None:
        _sql(pods, f"CREATE ROLE second LOGIN PASSWORD $p${PASSWORD}second$p$ IN ROLE first")
        _use_login(report, "second")
        report.start()
        _sql(pods, "ALTER ROLE first NOLOGIN")

    result = consumers.observe(rotate, {name: report}, REPORT_PATH, PER_SECOND)[name]
    _require_no_leak(run, result)
    run.record(consumers.require_undisturbed(result))


# Values


def _write(workload: Workload, values: Mapping[str, bytes]) -> None:
    data = {name: base64.b64encode(value).decode() for name, value in values.items()}
    manifest = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "values"}, "data": data}
    Pods(workload.product.cluster, workload.namespace).apply([manifest])


def _greeter(run: Run, values: Mapping[str, str]) -> Workload:
    """Return one pod that gets each value from an `envFrom`, in the table `values`."""
    _restrict(run)
    workload = run.new(GREETER, "--restricted", "--replicas=1")
    workload.annotations[ANNOTATION] = ",".join(f"values.{name}={name}" for name in values) + ",greeting=POD_NAME"
    workload.container["envFrom"] = [{"secretRef": {"name": "values"}}]
    workload.container["resources"] = {"requests": {"cpu": "200m"}, "limits": {"memory": "256Mi"}}
    workload.spec["minReadySeconds"] = 0
    _write(workload, {name: value.encode() for name, value in values.items()})
    return workload


def _configuration(workload: Workload) -> Manifest:
    config: Manifest = json.loads(query_gateway(workload.pods()[0], "/services/greeter/default/config"))
    return config


def _values(run: Run, mode: str) -> None:
    """Pass difficult values beside the other sources, and change the Secret before the container restarts."""
    workload = _greeter(run, VALUES)
    workload.annotations[ANNOTATION] += ",values.memory=MEMORY,values.pod=POD_NAME"
    workload.annotations["habitat.sh/config"] = '[values]\ninline = "$(PASSWORD) <PASSWORD>"'
    workload.annotations.update({"habitat.sh/config-secret": "file", "habitat.sh/config-update": mode})
    workload.manifests.append(secret("file", **{"user.toml": 'greeting = "the file wins"'}))
    workload.container["env"] = [{"name": "MEMORY", "valueFrom": {"resourceFieldRef": {"resource": "limits.memory"}}}]
    workload.start()
    result, (pod,), before = Result(run.scenario.name), workload.pods(), _configuration(workload)
    others = {"memory": str(256 << 20), "pod": pod.name, "inline": "$(PASSWORD) <PASSWORD>"}
    result.require(before["values"] == VALUES | others, "a value has changed")
    result.require(before["greeting"] == "the file wins", "user.toml does not take precedence")
    result.require("injected" not in before, "a value has set another key")

    changed = VALUES | {"PASSWORD": VALUES["LITERAL_END"] + VALUES["BASIC_END"]}
    _write(workload, {name: value.encode() for name, value in changed.items()})
    containers.kill(pod)
    until("the container to restart", lambda: all(pod.restarts and pod.ready for pod in workload.pods()))
    result.require(_configuration(workload) == before | {"values": changed | others}, "the restart has other values")
    _require_no_leak(run, result)
    run.record(result)


def _wrapper(run: Run) -> None:
    """Take a setting from a variable that the container declares with a fallback, and that its command sets."""
    workload = _greeter(run, {"TOKEN": ""})
    workload.annotations["habitat.sh/entrypoint"] = "custom"
    workload.container.update(envFrom=[], env=[{"name": "TOKEN", "value": "fallback"}])
    workload.container["command"] = ["/bin/env", "TOKEN=wrapped", "/init.sh"]
    result, values = Result(run.scenario.name), _configuration(workload.start())["values"]
    result.require(values == {"TOKEN": "wrapped"}, f"the service has {values}")
    result.require(run.status().returncode == 0, "status reports an error")
    run.record(result)


def _unusable(run: Run, value: bytes | None) -> None:
    """Restart a container after its Secret has lost a key, or has got a value that no variable can hold."""
    workload = _greeter(run, {"PASSWORD": PASSWORD}).start()
    _write(workload, {} if value is None else {"PASSWORD": value})
    containers.kill(workload.pods()[0])
    began, codes = time.monotonic(), ("ConfigVariableUnusable", "ContainerNotCreated")

    def reported() -> str | None:
        text = run.status().stdout
        return next((code for code in codes if code in text), None)

    code = until("status to report the value", reported, FINDING_SECONDS, 5)
    result = Result(run.scenario.name, time.monotonic() - began, note=code)
    result.require(not workload.pods()[0].ready, "the pod is Ready")
    # runc quotes a value with a NUL byte in its error, which the kubelet copies into the pod's status and an Event.
    _require_no_leak(run, result, "services" if value == UNUSABLE["nul"] else "pods,services,events")
    _write(workload, {"PASSWORD": b"corrected"})
    workload.wait_for_rollout()
    result.require(_configuration(workload)["values"] == {"PASSWORD": "corrected"}, "the correction has not arrived")
    run.record(result)


_OPERATIONS = {
    "rotation": _rotate_login,
    "wrapper": _wrapper,
    **{f"values/{mode}": functools.partial(_values, mode=mode) for mode in ("live", "rollout")},
    **{f"unusable/{name}": functools.partial(_unusable, value=value) for name, value in UNUSABLE.items()},
}
SCENARIOS = [Scenario(f"from-env/{name}", [f"from-env/{name}"], run) for name, run in _OPERATIONS.items()]
