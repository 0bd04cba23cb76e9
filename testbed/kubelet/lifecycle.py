"""Take pods through their lives as kubelets do, on nodes that can fail. This runs in real and in virtual time."""

import math
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial
from random import Random
from typing import Any

from testbed.kubelet.timing import FILE_SECONDS, PROBE_SECONDS, Delays, restart_delay
from testbed.supervisor.running.clock import Clock
from testbed.supervisor.running.probes import Prober
from testbed.supervisor.running.saved import SavedState
from testbed.supervisor.running.supervisor import Supervisor
from webhook.common.objects.raw import mapping
from webhook.inject import gateway_requests, known_scripts, shutdown
from webhook.inject.lifecycle import sleep_seconds

KILLED_EXIT_CODE = 137
_HANDOVER_POLL_SECONDS = 0.3
_HUNG_STOP_SECONDS = shutdown.REQUEST_SECONDS + 2 * shutdown.UNRESPONSIVE_SECONDS
"""The preStop hook waits for a hung Supervisor three times: for its gateway, for `hab svc unload`, and for its exit."""


@dataclass(slots=True)
class Status:
    """What a kubelet reports about a pod and its main container."""

    address: str = ""
    waiting: tuple[str, str] = ("ContainerCreating", "")
    """The reason and the message of a container that has neither a start nor an exit code."""
    running_since: float | None = None
    exit_code: int | None = None
    ready: bool = False
    restarts: int = 0
    """The number of runs that have ended."""
    final_phase: str = ""


@dataclass(eq=False, kw_only=True)
class PodOnNode:
    """The actual state of a pod. `status` lags behind it, and the API server behind that.

    A subclass reads `node`, `terminating`, `peers`, `container`, and `grace_seconds` from the pod's object.
    """

    address: str = ""
    process: Supervisor | None = None
    """The Supervisor in the latest run of its container."""
    saved: SavedState = field(default_factory=SavedState)
    """The contents of its volume at /hab/sup, if it has one."""
    starts: int = 0
    peers_file: str = ""
    terminated: bool = False
    node_down: bool = False
    pending_syncs: int = 0
    status: Status = field(default_factory=Status)
    reports: deque[Mapping[str, Any]] = field(default_factory=deque)
    """The changes of its status that are on their way."""
    last_report_at: float = 0.0

    @property
    def running(self) -> Supervisor | None:
        return self.process if self.process is not None and self.process.running else None

    @property
    def pre_stop_hook(self) -> Mapping[str, Any]:
        return mapping(mapping(self.container or {}, "lifecycle"), "preStop")


class Kubelets[P: PodOnNode]:
    """The kubelets of all nodes. A subclass connects them to an API server, and starts the containers."""

    def __init__(self, clock: Clock, random: Random, delays: Delays, addresses: Iterator[str]) -> None:
        super().__init__()
        self.clock, self.random, self.delays, self._unused_addresses = clock, random, delays, addresses
        self.pods: list[P] = []
        self.by_address: dict[str, P] = {}
        self.released_at: dict[str, float] = {}
        """The addresses that are free again, in the order of their release."""
        self.off: set[str] = set()
        self.isolated: set[str] = set()
        """The nodes that reach neither another node nor the API server."""
        self.hanging: set[str] = set()
        """The nodes whose kubelet does nothing, while their containers keep running."""
        self.shutting_down: set[str] = set()
        self.on_started: Callable[[P, Supervisor], None] = lambda pod, process: None
        self.on_liveness_failed: Callable[[P], None] = lambda pod: None
        self.on_network_changed: list[Callable[[], None]] = []
        self._postponed: list[tuple[Callable[[str], bool], Callable[..., None], P, tuple[Any, ...]]] = []

    # -- what a subclass provides -------------------------------------------------------------------------------------
    def _launch(self, pod: P) -> None:
        """Start the pod's container, and call `_on_running` or `_on_exited`."""
        raise NotImplementedError

    def _publish(self, pod: P) -> None:
        """Send the pod's status to the API server."""
        raise NotImplementedError

    def _confirm_deletion(self, pod: P) -> None:
        """Tell the API server that a deleted pod has ended, and call `_forget` when its object is gone."""
        raise NotImplementedError

    def _gateway_is_ready(self, pod: P, process: Supervisor) -> bool | None:
        """Return the result of a readiness probe of the Supervisor, or None if the probe is the user's own."""
        raise NotImplementedError

    def _passes_own_probe(self, pod: P, process: Supervisor) -> bool:
        return process.service.caught_up if process.leads else process.service.listens

    def _is_reserved(self, address: str, pod: P) -> bool:
        """Return whether a pod must not get an address that is free again."""
        return False

    # -- failures of nodes --------------------------------------------------------------------------------------------
    def reaches_api(self, node: str) -> bool:
        return node not in self.off and node not in self.isolated

    def kubelet_runs(self, node: str) -> bool:
        return node not in self.off and node not in self.hanging

    def kubelet_syncs(self, node: str) -> bool:
        return self.reaches_api(node) and node not in self.hanging

    def starts_pods(self, node: str) -> bool:
        return self.kubelet_syncs(node) and node not in self.shutting_down

    def pods_on(self, node: str) -> list[P]:
        return [pod for pod in self.pods if pod.node == node]

    def power_off(self, node: str) -> None:
        """Stop a node without a word. Its volumes remain."""
        self.off.add(node)
        self.shutting_down.discard(node)
        for pod in self.pods_on(node):
            if pod.address:
                self._stop(pod, clean=False)
                pod.node_down = True
        self.resume()

    def power_on(self, node: str) -> None:
        """Boot a node. Its pods get new containers and new addresses."""
        self.off.discard(node)
        for pod in self.pods_on(node):
            if pod.address:
                pod.status.running_since, pod.status.ready, pod.status.restarts = None, False, pod.starts
                self._boot(pod, 0)
        self.resume()

    def restart_node(self, node: str, downtime: float) -> None:
        """Kill all pods of a node, and release their addresses. The API server learns of it when they return."""
        for pod in self.pods_on(node):
            if pod.address and not pod.node_down:
                self._stop(pod, clean=False)
                pod.node_down = True
                self._boot(pod, downtime)

    def _boot(self, pod: P, downtime: float) -> None:
        self._release(pod)
        self.clock.after(downtime + self._draw(self.delays.boot), self._when, self.kubelet_syncs, self._recover, pod)

    def _recover(self, pod: P) -> None:
        pod.node_down = False
        if not pod.terminated and not pod.terminating:
            if self.random.random() < 0.5:
                pod.peers_file = pod.peers  # The volume is created again.
            self._assign_address(pod)
            self.clock.after(self._draw(self.delays.start_after_boot), self._start, pod)

    def shut_down(self, node: str, grace_period: float) -> None:
        """Terminate the pods of a node without deleting them, and then turn it off.

        See https://kubernetes.io/docs/concepts/cluster-administration/node-shutdown/#graceful-node-shutdown.
        """
        self.shutting_down.add(node)
        for pod in self.pods_on(node):
            if not pod.terminating:
                self.clock.after(self._pre_stop_seconds(pod) if pod.running else 0, self._finish, pod)
        self._complete_shutdown(node, self.clock.now + grace_period)

    def _finish(self, pod: P) -> None:
        """End a pod of a node that shuts down. If its kubelet cannot report that, it starts again with the node."""
        if pod.node not in self.shutting_down or pod.terminating or not self.kubelet_runs(pod.node):
            return
        phase, code = self.random.choice((("Succeeded", 0), ("Failed", KILLED_EXIT_CODE))[0 if pod.running else 1 :])
        self._stop(pod, clean=True)
        if self.kubelet_syncs(pod.node):
            self._forget(pod)
            self._report(pod, final_phase=phase, exit_code=code, running_since=None, ready=False)

    def _complete_shutdown(self, node: str, deadline: float, was_empty: bool = False) -> None:
        """Turn a node off once its last pod has ended, and its kubelet has had the time to report that."""
        if node in self.shutting_down and (was_empty or self.clock.now >= deadline):
            self.power_off(node)
        elif node in self.shutting_down:
            self.clock.after(max(self.delays.report), self._complete_shutdown, node, deadline, not self.pods_on(node))

    def resume(self) -> None:
        """Continue the work that is possible again. Call this after any change to a node or to the API server."""
        postponed, self._postponed = self._postponed, []
        for condition, call, pod, arguments in postponed:
            self._when(condition, call, pod, *arguments)
        for pod in self.pods:
            self.clock.after(self._draw(self.delays.report), self._publish_if_possible, pod)
        for listener in self.on_network_changed:
            listener()

    def _when(self, condition: Callable[[str], bool], call: Callable[..., None], pod: P, *arguments: Any) -> None:
        """Make a call for a pod as soon as a condition holds for its node."""
        if condition(pod.node):
            call(pod, *arguments)
        else:
            self._postponed.append((condition, call, pod, arguments))

    def _draw(self, seconds: tuple[float, float]) -> float:
        return self.random.uniform(*seconds)

    # -- creation and deletion ----------------------------------------------------------------------------------------
    def create(self, pod: P) -> None:
        """Run a pod that has been bound to a node."""
        self.pods.append(pod)
        self.clock.after(self._draw(self.delays.sandbox), self._when, self.starts_pods, self._create_sandbox, pod)

    def _create_sandbox(self, pod: P) -> None:
        if not pod.terminated and not pod.terminating:
            self._assign_address(pod)
            self.clock.after(self._start_seconds(pod), self._start, pod)

    def _start_seconds(self, pod: P) -> float:
        return self._draw(self.delays.start)

    def _take_address(self, pod: P) -> str:
        """Return the address that was released last, which is the worst that an IPAM can do."""
        reused = next((address for address in reversed(self.released_at) if not self._is_reserved(address, pod)), "")
        self.released_at.pop(reused, None)
        return reused or next(self._unused_addresses)

    def _assign_address(self, pod: P) -> None:
        pod.address = self._take_address(pod)
        self.by_address[pod.address] = pod
        self._report(pod, address=pod.address, running_since=None, exit_code=None, ready=False, restarts=pod.starts)

    def _release(self, pod: P) -> None:
        if self.by_address.pop(pod.address, None):
            self.released_at[pod.address] = self.clock.now
        pod.address = ""

    def terminate(self, pod: P) -> None:
        """Run the preStop hook of a pod that has been deleted, stop it, and remove it."""
        self._when(self.kubelet_syncs, self._stop_gracefully, pod, self._remove)

    def _remove(self, pod: P, seconds: float) -> None:
        self._stop(pod, clean=True)
        pod.terminated = True
        self.clock.after(seconds, self._when, self.kubelet_syncs, self._confirm_deletion, pod)

    def _pre_stop_seconds(self, pod: P) -> float:
        sleep = min(pod.grace_seconds, sleep_seconds(pod.pre_stop_hook)) if pod.running else 0
        return sleep + self._draw(self.delays.stop)

    def _stop_gracefully(self, pod: P, stop: Callable[[P, float], None]) -> None:
        """Run the preStop hook. Then call `stop` with the seconds that the kubelet needs to clean up."""
        now, seconds, cleanup_seconds = self.clock.now, self._pre_stop_seconds(pod), self._draw(self.delays.removal)
        may_wait = known_scripts.of_pre_stop_hook(pod.pre_stop_hook, None).handover_seconds
        killed_at = now + pod.grace_seconds
        done = partial(
            self._stop_service, pod, killed_at, partial(self._when, self.kubelet_runs, stop, pod, cleanup_seconds)
        )
        self.clock.after(seconds, self._wait_for_handover, pod, min(now + seconds + may_wait, killed_at), done)

    def _wait_for_handover(
        self, pod: P, deadline: float, done: Callable[[], None], request: str = "", renewed_at: float = 0.0
    ) -> None:
        """Take the steps of pre-stop-handover.sh."""
        process, now = pod.running, self.clock.now
        if process and process.is_stalled:
            renewed_at = now
        else:
            elections = process.shown[1].values() if process and process.listening else ()
            own = (e.leader for e in elections if e.leader.startswith(f"{shutdown.KEEP_RUNNING}{process.identity}-"))
            latest = next(own, "")
            request, renewed_at = latest, renewed_at if latest == request else now
        if request and now < min(deadline, renewed_at + int(request.rpartition("-")[2])):
            self.clock.after(_HANDOVER_POLL_SECONDS, self._wait_for_handover, pod, deadline, done, request, renewed_at)
        else:
            done()

    def _stop_service(self, pod: P, killed_at: float, done: Callable[[], None]) -> None:
        """Wait until pre-stop.sh has ended a hung Supervisor. Without that script, only the grace period does."""
        if not (pod.running and pod.running.hangs):
            done()
        elif known_scripts.of_pre_stop_hook(pod.pre_stop_hook, None).stop_seconds:
            self.clock.at(min(killed_at, self.clock.now + _HUNG_STOP_SECONDS), done)
        else:
            self.clock.at(killed_at, done)

    def _forget(self, pod: P) -> None:
        pod.terminated = True
        if pod in self.pods:
            self.pods.remove(pod)
            self._release(pod)

    # -- containers ---------------------------------------------------------------------------------------------------
    def _start(self, pod: P) -> None:
        self._when(lambda node: self.kubelet_runs(node) and node not in self.shutting_down, self._start_container, pod)

    def _start_container(self, pod: P) -> None:
        if pod.address and not (pod.terminated or pod.terminating or pod.node_down or pod.running):
            pod.starts += 1
            self._launch(pod)

    def _on_running(self, pod: P, process: Supervisor | None) -> None:
        """Report and probe a container that has started. One that runs no Supervisor is Ready at once."""
        pod.process = process
        self._report(pod, running_since=self.clock.now, exit_code=None, ready=process is None)
        if process is not None:
            self.on_started(pod, process)
            probe = pod.container.get("readinessProbe") or {}
            prober = Prober(process, pod.container.get("startupProbe"), probe.get("failureThreshold", 3))
            self.clock.after(self._draw(self.delays.first_probe), self._probe, pod, prober, probe)
            if liveness := pod.container.get("livenessProbe"):
                self._probe_liveness(pod, prober, liveness)

    def _probe(self, pod: P, prober: Prober, probe: Mapping[str, Any], *, has_timed_out: bool = False) -> None:
        process = prober.supervisor
        if process is not pod.running:
            return
        passes = self._gateway_is_ready(pod, process) if probe else True
        if passes is None:
            passes = self._passes_own_probe(pod, process)
        elif probe and process.is_stalled and not has_timed_out:
            self.clock.after(_seconds_to_fail(probe), partial(self._probe, pod, prober, probe, has_timed_out=True))
            return
        if prober.changes_readiness(passes=passes):
            self._report(pod, ready=prober.ready)
        period = probe.get("periodSeconds", 10) if prober.started else PROBE_SECONDS
        self.clock.after(0 if has_timed_out else period, self._probe, pod, prober, probe)

    def _probe_liveness(self, pod: P, prober: Prober, probe: Mapping[str, Any], failures: int = 0) -> None:
        """Restart a container whose Supervisor does not respond. Any liveness probe is taken to ask the Supervisor."""
        process = prober.supervisor
        if process is not pod.running or pod.terminating:
            return
        if prober.started and self.kubelet_runs(pod.node):
            failures = 0 if process.responds else failures + 1
        if failures < probe.get("failureThreshold", 3):
            self.clock.after(probe.get("periodSeconds", 10), self._probe_liveness, pod, prober, probe, failures)
        else:
            self.on_liveness_failed(pod)
            self._stop_gracefully(pod, lambda *_: pod.running is process and self.restart(pod, clean=True))

    def _on_exited(self, pod: P, code: int, downtime: float | None = None) -> None:
        """Report the end of a container, and start it again after its back-off, or after `downtime`."""
        self._report(pod, running_since=None, exit_code=code, ready=False, restarts=pod.starts)
        self.clock.after(restart_delay(pod.starts - 1) if downtime is None else downtime, self._start, pod)

    def _stop(self, pod: P, *, clean: bool) -> None:
        if process := pod.running:
            (process.terminate if clean else process.kill)()

    def restart(self, pod: P, *, clean: bool, downtime: float | None = None) -> None:
        """End a pod's container with SIGTERM or SIGKILL. It is down for `downtime` seconds, or for its back-off."""
        if pod.running and not pod.terminating:
            self._stop(pod, clean=clean)
            self._on_exited(pod, 0 if clean else KILLED_EXIT_CODE, downtime)

    # -- updates to and from the API server ---------------------------------------------------------------------------
    def _report(self, pod: P, **changes: object) -> None:
        """Change the pod's status after a delay. The reports of one pod stay in order."""
        pod.last_report_at = max(pod.last_report_at, self.clock.now + self._draw(self.delays.report))
        pod.reports.append(changes)
        self.clock.at(pod.last_report_at, self._apply_report, pod)

    def _apply_report(self, pod: P) -> None:
        changes = pod.reports.popleft()
        is_final = "final_phase" in changes  # This counts as sent when the pod ended.
        if pod.node not in self.off or is_final:
            for name, value in changes.items():
                setattr(pod.status, name, value)
            (self._publish if is_final else self._publish_if_possible)(pod)

    def _publish_if_possible(self, pod: P) -> None:
        if self.kubelet_syncs(pod.node):
            self._publish(pod)

    def project_peers(self, pod: P, max_seconds: float = 0.0) -> None:
        """Copy a changed annotation into the peers file, after the usual delay, or after up to `max_seconds`."""
        delay = self._draw(FILE_SECONDS)
        if max_seconds:
            delay = self.random.choice((delay, self.random.uniform(0, max_seconds), max_seconds))
        pod.pending_syncs += 1
        self.clock.after(delay, self._when, self.kubelet_syncs, self._sync_peers, pod)

    def _sync_peers(self, pod: P) -> None:
        pod.pending_syncs -= 1
        pod.peers_file = pod.peers


def _seconds_to_fail(probe: Mapping[str, Any]) -> float:
    """Return how long a probe waits for a gateway. The script that watches one has its own limit for each request."""
    timeout: float = probe.get("timeoutSeconds", 1)
    is_script = any(map(gateway_requests.request_in, probe.get("exec", {}).get("command", ())))
    return min(timeout, math.ceil(gateway_requests.REQUEST_SECONDS)) if is_script else timeout
