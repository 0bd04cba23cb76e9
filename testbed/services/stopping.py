"""Test that a service gets the time and the signal to stop that its pod and its package ask for."""

import contextlib
import functools
import http.client
import signal
import statistics
import time
from collections.abc import Callable, Mapping
from concurrent.futures import ThreadPoolExecutor

from testbed.installation.manifests import parse
from testbed.releases import LAST_RELEASE
from testbed.services import containers, nodes, previous
from testbed.services.clients import FAILURES
from testbed.services.packages import GREETER, HTTP_PORT, RELEASE, WEB
from testbed.services.results import Result
from testbed.services.scenario import Batch, Run, Scenario
from testbed.services.web import requests
from testbed.services.workload import Pod, Workload, until
from webhook.inject.lifecycle import DEFAULT_GRACE_SECONDS

USERS = {"root": (), "restricted": ("--restricted",)}
"""The options of `new` for each kind of pod."""
WORK_SECONDS, GRACE_SECONDS, LONG_GRACE_SECONDS = 45, 60, 300
SAVE_SECONDS = 20
MAX_DELAY_SECONDS = 2
"""How much later than with the previous release a pod may be gone."""
MAX_STUCK_SECONDS = 45
"""How much of the long grace period a pod may use if its service or its Supervisor is stuck."""
REQUEST_SECONDS, PER_SECOND = 15, 10

_JOURNAL, _SICK = "/hab/svc/web/var/journal", "/hab/svc/web/var/sick"
_WORKER = f"""\
#!/bin/sh
rm -f {_SICK}
finish() {{ trap '' TERM; echo "$1" >>{_JOURNAL}; sleep @SECONDS@; echo finished >>{_JOURNAL}; exit 0; }}
trap 'finish TERM' TERM
trap 'finish USR1' USR1
touch {_JOURNAL}
httpd -f -p {HTTP_PORT} -h {{{{pkg.path}}}}/www &
wait
"""
_SLOW_PROXY = f"""\
global
  maxconn 256
  nbthread 1
listen slow
  mode http
  timeout connect 1s
  timeout client 30s
  timeout server 30s
  timeout tarpit {REQUEST_SECONDS}s
  bind :{HTTP_PORT}
  http-request tarpit deny_status 200 if {{ path /slow }}
  http-request return status 200
"""
_SOFT_STOP = f"acme/greeter/2.0.0/{RELEASE}"
"""GREETER with a signal and a timeout. Only Builder knows it, and its pods mount the files that differ."""
_SOFT_STOP_PLAN = "pkg_exports=([port]=port)\npkg_exposes=(port)\npkg_shutdown_signal=USR1\npkg_shutdown_timeout_sec=40"


def enforce(workload: Workload, user: str) -> None:
    """Make the namespace enforce Pod Security `restricted`, if the pods are meant to pass it."""
    if user == "restricted":
        label = "pod-security.kubernetes.io/enforce=restricted"
        workload.kubectl("label", "--overwrite", "namespace", workload.namespace, label)


def _prepare(workload: Workload, user: str, ident: str, files: Mapping[str, str]) -> Workload:
    """Make it one pod, with other files in its package. Without root, its state also survives its container."""
    enforce(workload, user)
    workload.spec.update(replicas=1, minReadySeconds=0)
    workload.container["resources"] = {"requests": {"cpu": "50m"}}  # Otherwise, pods with a request can starve it.
    if user == "restricted":
        workload.container["securityContext"]["readOnlyRootFilesystem"] = True
    keys = {path: path.replace("/", "-") for path in files}
    data = {keys[path]: text for path, text in files.items()}
    metadata = {"name": workload.name}
    workload.manifests.insert(0, {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data})
    workload.spec["template"]["spec"]["volumes"] = [{"name": "files", "configMap": metadata}]
    workload.container["volumeMounts"] = [
        {"name": "files", "mountPath": f"/hab/pkgs/{ident}/{path}", "subPath": key} for path, key in keys.items()
    ]
    return workload


def _web(run: Run, user: str, grace: int, files: Mapping[str, str], name: str = "web") -> Workload:
    workload = run.new(WEB["healthy"], f"--name={name}", *USERS[user])
    workload.spec["template"]["spec"]["terminationGracePeriodSeconds"] = grace
    return _prepare(workload, user, WEB["healthy"], files)


def _worker(run: Run, user: str, seconds: int = WORK_SECONDS, grace: int = GRACE_SECONDS, **files: str) -> Workload:
    """Return a worker that needs some seconds after its signal."""
    return _web(run, user, grace, {"hooks/run": _WORKER.replace("@SECONDS@", str(seconds)), **files})


def _wait_until_gone(workload: Workload, pod: Pod) -> None:
    cluster = workload.product.cluster
    until(f"{pod.name} to be gone", lambda: cluster.request("GET", pod.path)[0] == 404, 2 * GRACE_SECONDS, 0.1)


def _delete(workload: Workload, pod: Pod) -> float:
    """Delete a pod, and return the seconds until it is gone."""
    began = time.time()
    workload.product.cluster.administer("DELETE", pod.path)
    _wait_until_gone(workload, pod)
    return time.time() - began


def _finishes(name: str, worker: Workload, stop: Callable[[Pod], object], expected: str = "TERM finished") -> Result:
    """Stop the worker's pod, and compare what it has written. The open file outlives the container."""
    (pod,) = worker.start().pods()
    with containers.path(pod, _JOURNAL).open() as journal:
        began = time.time()
        stop(pod)
        result, written = Result(name, time.time() - began), " ".join(journal.read().split())
    result.require(written == expected, f"the worker wrote {written!r} instead of {expected!r}")
    return result


def _rollout(run: Run, name: str, user: str) -> Result:
    worker = _worker(run, user)
    with requests(worker.start(), PER_SECOND) as traffic:
        result = _finishes(name, worker, lambda _: worker.restart())
    result.traffic = traffic
    result.require_no_failed_request()
    return result


def _by_default(run: Run, name: str, user: str) -> Result:
    """Delete a pod with the default grace period. Without `exec`, the run hook dies while its child still works."""
    script = _WORKER.replace("@SECONDS@", str(SAVE_SECONDS))
    hook = f"#!/bin/sh\n{'' if 'without-exec' in name else 'exec '}/bin/sh {{{{pkg.svc_config_path}}}}/worker\nexit\n"
    worker = _web(run, user, DEFAULT_GRACE_SECONDS, {"hooks/run": hook, "config/worker": script})
    return _finishes(name, worker, functools.partial(_delete, worker))


def _liveness(run: Run, name: str, user: str) -> Result:
    worker = _worker(run, user)
    command = ["/bin/sh", "-c", f"[ ! -e {_SICK} ]"]
    worker.container["livenessProbe"] = {"exec": {"command": command}, "periodSeconds": 2, "timeoutSeconds": 10}

    def fail_probe(pod: Pod) -> None:
        containers.path(pod, _SICK).touch()
        until("the pod to leave its Service while it works", lambda: not worker.pods()[0].ready, WORK_SECONDS, 1)
        until("the container to serve again", lambda: serves_again(*worker.pods()), 3 * GRACE_SECONDS, 1)

    def serves_again(pod: Pod) -> bool:
        return pod.ready and pod.restarts == 1

    return _finishes(name, worker, fail_probe)


def _own_hook(run: Run, name: str, user: str) -> Result:
    """Stop a worker with SIGINT, which a shell's background process would ignore, after a hook of the pod's own."""
    script = _WORKER.replace("@SECONDS@", str(SAVE_SECONDS)).replace("USR1", "INT")
    worker = _web(run, user, DEFAULT_GRACE_SECONDS, {"hooks/run": script, "SHUTDOWN_SIGNAL": "INT\n"})
    worker.container["lifecycle"] = {"preStop": {"exec": {"command": ["sh", "-c", f"sleep 2; echo hook >>{_JOURNAL}"]}}}
    return _finishes(name, worker, functools.partial(_delete, worker), "hook INT finished")


def _native_sidecar(run: Run, name: str, user: str) -> Result:
    """Delete a pod whose main container needs the service for 4 seconds more."""
    worker = _worker(run, user, SAVE_SECONDS, DEFAULT_GRACE_SECONDS)
    sidecar, pod = worker.container, worker.spec["template"]["spec"]
    request = f"wget -q -O /dev/null http://127.0.0.1:{HTTP_PORT}/"
    script = f"trap 'sleep 4; {request} || sleep 60; exit' TERM; sleep 3600 & wait"
    main = {key: sidecar[key] for key in ("image", "securityContext", "resources") if key in sidecar}
    worker.annotations["habitat.sh/container"] = sidecar["name"]
    pod["initContainers"] = [sidecar | {"restartPolicy": "Always"}]
    pod["containers"] = [main | {"name": "main", "command": ["sh", "-c", script]}]
    return _finishes(name, worker, functools.partial(_delete, worker))


def _timeout(run: Run, name: str, user: str) -> Result:
    worker = _worker(run, user, grace=LONG_GRACE_SECONDS)
    worker.annotations["habitat.sh/shutdown-timeout"] = str(REQUEST_SECONDS)
    result = _finishes(name, worker, functools.partial(_delete, worker), "TERM")
    result.require(REQUEST_SECONDS < (result.seconds or 0) < WORK_SECONDS, "the timeout has not counted")
    return result


def _post_stop(run: Run, name: str, user: str) -> Result:
    hook = f"#!/bin/sh\nexec sh -c 'sleep {REQUEST_SECONDS}; echo post-stop >>{_JOURNAL}'\n"
    worker = _worker(run, user, 0, **{"hooks/post-stop": hook})
    return _finishes(name, worker, functools.partial(_delete, worker), "TERM finished post-stop")


def _hung_supervisor(run: Run, name: str, user: str) -> Result:
    worker = _worker(run, user, 10, LONG_GRACE_SECONDS, SHUTDOWN_SIGNAL="USR1\n")

    def hang_and_delete(pod: Pod) -> None:
        containers.kill(pod, "hab-sup", signal.SIGSTOP)
        _delete(worker, pod)

    result = _finishes(name, worker, hang_and_delete, "USR1 finished")
    result.require((result.seconds or 0) <= MAX_STUCK_SECONDS, f"the pod took over {MAX_STUCK_SECONDS} s")
    return result


def _never_started(run: Run, name: str, user: str) -> Result:
    """Delete a pod that waits for a bind, and one whose `init` hook hangs."""
    waits = _web(run, user, LONG_GRACE_SECONDS, {}, "waits")
    waits.annotations.update({"habitat.sh/bind": "cache:redis.default", "habitat.sh/ring": "redis"})
    hangs = _web(run, user, LONG_GRACE_SECONDS, {"hooks/init": "#!/bin/sh\necho begun\nexec sleep 86400\n"}, "hangs")
    times = []
    for workload, text in ((waits, "Waiting for service binds"), (hangs, "begun")):
        workload.apply()
        times.append(_delete(workload, _pod_that_logs(workload, text)))
    result = Result(name, max(times))
    result.require(max(times) <= MAX_STUCK_SECONDS, f"a pod took over {MAX_STUCK_SECONDS} s")
    return result


def _pod_that_logs(workload: Workload, text: str) -> Pod:
    def find() -> Pod | None:
        running = (pod for pod in workload.pods() if "running" in pod.container.get("state", ()))
        return next((pod for pod in running if text in workload.kubectl("logs", pod.name)), None)

    return until(f"{workload.reference} to log {text!r}", find, poll=2)


def _ends_at_once(run: Run, name: str, user: str) -> Result:
    """Delete pods of both versions at the same time. Their gateways are closed, so a probe is running in each."""
    workloads = [_web(run, user, LONG_GRACE_SECONDS, {}, each) for each in ("web", "reference")]
    for workload in workloads:
        workload.annotations["habitat.sh/gateway-auth"] = "managed"
    workloads[1] = previous.injected_by_previous(workloads[1])
    rounds = []
    with ThreadPoolExecutor(2) as pool:
        for _ in range(max(3, run.options.repeats(10))):
            pods = [workload.pods()[0] for workload in list(pool.map(Workload.start, workloads))]
            rounds.append(list(pool.map(_delete, workloads, pods)))
    seconds, baseline = map(statistics.mean, zip(*rounds, strict=True))
    result = Result(name, seconds, note=f"{baseline:.1f} s with {LAST_RELEASE}, means of {len(rounds)}")
    result.require(seconds <= baseline + MAX_DELAY_SECONDS, f"{LAST_RELEASE} took {baseline:.1f} s")
    return result


def _haproxy(run: Run, name: str, user: str) -> Result:
    """Delete the pod, as `new` prints it, while a slow request has begun in each of the last seconds."""
    product = run.product
    product.builder.publish(_SOFT_STOP, _SOFT_STOP_PLAN, f"port = {HTTP_PORT}\n", (HTTP_PORT,))
    options = (f"--image={product.image(GREETER)}", "--accept-license", "--offline", *USERS[user])
    proxy = Workload(product, run.namespace, list(parse(product.manifests(_SOFT_STOP, *options))))
    files = {"config/haproxy.conf": _SLOW_PROXY, "SHUTDOWN_SIGNAL": "USR1\n", "SHUTDOWN_TIMEOUT": "40\n"}
    (pod,) = _prepare(proxy, user, GREETER, files).start().pods()

    def completes() -> bool:
        connection = http.client.HTTPConnection(pod.address, HTTP_PORT, timeout=2 * REQUEST_SECONDS)
        with contextlib.suppress(*FAILURES), contextlib.closing(connection):
            connection.request("GET", "/slow")
            return connection.getresponse().status == 200
        return False

    with ThreadPoolExecutor(REQUEST_SECONDS) as pool:
        running = []
        for _ in range(10):
            running.append(pool.submit(completes))
            time.sleep(1)
        result = Result(name, _delete(proxy, pod))
    cut_off = sum(not request.result() for request in running)
    result.require(not cut_off, f"{cut_off} of {len(running)} requests were cut off")
    return result


def _on_failing_worker(run: Run, user: str) -> tuple[Workload, str]:
    worker, node = _worker(run, user), nodes.workers(run.product)[nodes.FAILING].name
    worker.spec["template"]["spec"]["nodeName"] = node
    return worker, node


def _drain(run: Run, name: str, user: str) -> Result:
    worker, node = _on_failing_worker(run, user)

    def drain() -> None:
        run.product.cluster.kubectl("drain", node, "--delete-emptydir-data", f"--timeout={2 * GRACE_SECONDS}s")

    return _finishes(name, worker, lambda _: run.member.together(drain))


def _kubelet_restart(run: Run, name: str, user: str) -> Result:
    worker, _ = _on_failing_worker(run, user)

    def restart_meanwhile(pod: Pod) -> None:
        run.member.together(lambda: None)
        run.product.cluster.administer("DELETE", pod.path)
        time.sleep(10)
        run.member.together(nodes.workers(run.product)[nodes.FAILING].restart_kubelet)
        _wait_until_gone(worker, pod)

    return _finishes(name, worker, restart_meanwhile)


Operation = Callable[[Run, str, str], Result]
_OPERATIONS: dict[str, Operation] = {
    "rollout": _rollout,
    "default": _by_default,
    "without-exec": _by_default,
    "liveness": _liveness,
    "own-hook": _own_hook,
    "native-sidecar": _native_sidecar,
    "timeout": _timeout,
    "post-stop": _post_stop,
    "hung-supervisor": _hung_supervisor,
    "never-started": _never_started,
    "ends-at-once": _ends_at_once,
    "haproxy": _haproxy,
}
_NODE_OPERATIONS: dict[str, Operation] = {"node/drain": _drain, "node/kubelet-restart": _kubelet_restart}


def scenario(operation: str, user: str, function: Operation, batch: Batch | None = None) -> Scenario:
    name = f"stop/{operation}/{user}"
    return Scenario(name, [name], lambda run: run.record(function(run, name, user)), batch=batch)


SCENARIOS = [scenario(operation, user, function) for operation, function in _OPERATIONS.items() for user in USERS]
SCENARIOS += [
    scenario(operation, user, function, Batch(operation, nodes.reserved))
    for operation, function in _NODE_OPERATIONS.items()
    for user in USERS
]
