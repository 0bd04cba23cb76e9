"""Run a kubelet's probes against a simulated service, which opens all ports of its container."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from testbed.supervisor.running.supervisor import Supervisor
from webhook.inject import known_scripts, startup


@dataclass(slots=True)
class Prober:
    """Decides whether one run of a container is Ready. It is not before its startup probe has passed."""

    supervisor: Supervisor
    startup_probe: Mapping[str, Any] | None
    failure_threshold: int
    started: bool = False
    ready: bool = False
    _failures: int = 0

    def changes_readiness(self, *, passes: bool) -> bool:
        """Run one period, in which the readiness probe `passes` or fails. Return whether `ready` has changed."""
        was_ready = self.ready
        self.started = self.started or startup_passes(self.startup_probe, self.supervisor)
        self._failures = 0 if passes else self._failures + 1
        self.ready = self.started and (passes or (was_ready and self._failures < self.failure_threshold))
        return self.ready != was_ready


def startup_passes(probe: Mapping[str, Any] | None, supervisor: Supervisor) -> bool:
    """Return whether a startup probe passes now. tests/inject/test_startup.py runs the real script."""
    if probe is None:
        return True
    service = supervisor.service
    facts = known_scripts.of_startup_probe(probe, None)
    if startup.required_port(probe, facts):
        return service.listens
    if not facts.checks_process:
        repeats_liveness = probe.get("failureThreshold") == startup.TIMING["failureThreshold"]
        return service.listens if repeats_liveness else supervisor.responds
    gives_up = service.uptime >= startup.OPTIONAL_PORT_SECONDS and "reachable" not in probe["exec"]["command"][-1]
    waits_for_ports = bool(facts.ports) and not service.listens and not gives_up
    return service.uptime >= startup.MIN_UPTIME_SECONDS and not waits_for_ports
