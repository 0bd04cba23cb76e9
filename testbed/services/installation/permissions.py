"""Make a new installation do everything that it can, and compare the API server's audit log with its roles."""

import contextlib
import functools
import http.client
import json
import ssl
import time
from collections.abc import Callable

from testbed.installation import audit
from testbed.installation.rights import ACCOUNT, NAMESPACE, SERVE_ACCOUNT, user_name
from testbed.node.installation import Installation
from testbed.samples import reviews
from testbed.services.connection import audit_folder
from testbed.services.group import Group, Setup
from testbed.services.installation.limits import CORE, exclusive, reinstalled, watching
from testbed.services.installation.readme import readme_deployment
from testbed.services.packages import REDIS, WEB
from testbed.services.results import Result
from testbed.services.scenario import Run
from testbed.services.workload import Workload, until

_QUICK = "--set=controller.extraArgs={--ring-linger=1,--key-check=2%s}"
_REPEAT_SECONDS = 5
_DEADLINE_SECONDS = 180
"""A repeated Event is written after 30 s, and the kubelet needs up to a minute to update a mounted policy."""


def _start_workloads(run: Run, *, is_core: bool) -> Workload:
    """Start a ring with a key, and one without. The latter has a ConfigMap, a warning, and pods that never start."""
    web = readme_deployment(run)
    web.annotations["habitat.sh/ring"] = "default"
    web.start()
    for name in ("first", "second"):  # The controller copies the keys of their rings, and later removes these rings.
        brief = run.new(WEB["healthy"], f"--name={name}", f"--group={name}", "--replicas=1").start()
        brief.kubectl("delete", brief.reference)
    web.kubectl("create", "configmap", "settings", "--from-literal=user.toml=port = 8080")
    other = run.new(WEB["hangs"], "--name=other")
    other.annotations.pop("habitat.sh/ready-port", None)
    options = {"ring": "other", "ring-key": "none", "config-map": "settings", "misspelled": "true"}
    other.annotations.update({f"habitat.sh/{name}": value for name, value in options.items()})
    other.apply()
    if not is_core:
        Group.create(run, Setup(REDIS, volumes=True)).workload.restart()
    return other


def _review_unknown_namespace(run: Run) -> None:
    """Send the review that the API server would send before the webhook's watch has reported a new namespace."""
    address = run.product.cluster.get("service", "habitat-webhook", "-n", NAMESPACE)["spec"]["clusterIP"]
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    body = json.dumps(reviews.review(reviews.pod({"habitat.sh/service": "web"}), namespace="not-cached", dryRun=True))
    with contextlib.closing(http.client.HTTPSConnection(address, timeout=10, context=context)) as connection:
        connection.request("POST", "/mutate", body, {"Content-Type": "application/json"})
        connection.getresponse().read()


def _damage(run: Run, other: Workload, number: int) -> None:
    """Cause repairs and their Events. An Event is patched when it is repeated."""
    installation = Installation(run.product.cluster, 0.0)
    other.kubectl("delete", "secret", "habitat-ring-default-key", "--ignore-not-found")
    other.kubectl("patch", "service", "habitat-ring-default", "-p", '{"spec": {"selector": {"damaged": "true"}}}')
    remove = '[{"op": "replace", "path": "/webhooks/0/clientConfig/caBundle", "value": ""}]'
    installation.kubectl("patch", "validatingwebhookconfiguration/habitat-webhook", "--type=json", "-p", remove)
    policy = {"data": {"policy.yaml": "rules: []" if number % 2 else "rules: invalid"}}
    installation.kubectl("patch", "configmap", "habitat-webhook-policy", "-p", json.dumps(policy))
    # An edit of a pod makes the kubelet update its volumes at once.
    installation.kubectl(
        "annotate", "pods", "-l", "app.kubernetes.io/component=admission", f"n={number}", "--overwrite"
    )


def _compare(run: Run) -> tuple[list[audit.Call], list[audit.Permission]]:
    """Return the denied requests and the unused permissions of both roles."""
    denied, unused = [], []
    for account, component in ((ACCOUNT, "controller"), (SERVE_ACCOUNT, "admission")):
        labels = f"app.kubernetes.io/name=habitat-webhook,app.kubernetes.io/component={component}"
        roles = run.product.cluster.get("clusterroles,roles", "-A", "-l", labels)["items"]
        assert roles, f"{account} has no roles"
        calls = audit.calls(audit_folder(), user_name(NAMESPACE, account))
        # The tokens of the last installation's pods end before these pods do.
        denied += [call for call in audit.forbidden(calls) if call.code == 403]
        unused += audit.unused_rules(roles, calls)
    return denied, unused


def _audit(run: Run, name: str, values: Callable[[Run], list[str]]) -> None:
    product, arguments = run.product, values(run)
    is_core = CORE in arguments
    with reinstalled(run), contextlib.ExitStack() as cleanup:
        cleanup.callback(product.uninstall)  # kubectl takes over fields of the release.
        product.uninstall()
        audit.log(audit_folder()).write_text("")
        product.install(None, *arguments, _QUICK % ("" if is_core else ",--injection-check=10"))
        other = _start_workloads(run, is_core=is_core)
        _review_unknown_namespace(run)
        product.run("certs", "rotate", "--wait", "180")
        other.kubectl("delete", other.reference)
        until("the other ring to end", lambda: "habitat-ring-other" not in other.kubectl("get", "services"))
        deadline, number = time.monotonic() + _DEADLINE_SECONDS, 0
        while {p for p in _compare(run)[1] if p.name != "habitat-ring-default-key"} and time.monotonic() < deadline:
            _damage(run, other, number := number + 1)
            time.sleep(_REPEAT_SECONDS)
        # The controller reads a ring's key only if it cannot derive it.
        revision = "habitat.sh/ring-key-revision=default-20200101000000"
        other.kubectl("annotate", "service", "habitat-ring-default", revision, "--overwrite")
        product.cluster.kubectl("delete", "pods", "-l", "app.kubernetes.io/component=controller", "-n", NAMESPACE)
        product.wait_until_running()
        time.sleep(_REPEAT_SECONDS)
        denied, unused = _compare(run)
        result = Result(name)
        result.require(not denied, f"requests were denied\n{denied}")
        result.require(not unused, f"permissions were not used\n{unused}")
        run.record(result)


_VALUES: dict[str, Callable[[Run], list[str]]] = {
    "default": lambda _: [],
    "limited": lambda run: [watching(run.namespace)],
    "core": lambda _: [CORE],
}
SCENARIOS = [exclusive(f"audit/{name}", functools.partial(_audit, values=values)) for name, values in _VALUES.items()]
