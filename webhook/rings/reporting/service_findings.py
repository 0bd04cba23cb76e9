"""Turn the state of a ring's services into findings."""

from collections.abc import Iterator
from dataclasses import replace

from webhook.common.findings.model import Finding
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.rings import Ring
from webhook.inject.annotations.binds import ServiceBind
from webhook.rings.binds.problems import BindCause, BindProblem
from webhook.rings.reporting.health import NameSample
from webhook.rings.reporting.health_findings import finding_about
from webhook.rings.reporting.service_state import ServiceState

_BIND_PROBLEMS = {
    BindCause.SERVICE_MISSING: (
        RingCode.BOUND_SERVICE_MISSING,
        "the Service {target} of the bind {bind} does not exist",
    ),
    BindCause.SERVICE_HEADLESS: (
        RingCode.BOUND_SERVICE_HEADLESS,
        "the Service {target} of the bind {bind} is headless",
    ),
    BindCause.PORT_MISSING: (
        RingCode.BOUND_PORT_MISSING,
        "the Service {target} of the bind {bind} has no port {exports}",
    ),
    BindCause.PORT_UNCLEAR: (
        RingCode.EXPORT_MISSING,
        "the bind {bind} needs port, and does not say which port of the Service {target} that is: {exports}",
    ),
    BindCause.EXPORT_MISSING: (
        RingCode.EXPORT_MISSING,
        "the bind {bind} needs {exports}, which neither the Service {target} nor [bind_exports.{bind}] provides",
    ),
    BindCause.FIRST_DEAD: (RingCode.FIRST_DEAD, "bind.{bind}.first is a former member of {target}"),
    BindCause.GROUP_WITHOUT_PEERS: (
        RingCode.BOUND_GROUP_WITHOUT_PEERS,
        "the bind {bind} names the group {target}, whose pods have discovery services",
    ),
}


def crash_loops(ring: Ring, state: ServiceState) -> Iterator[Finding]:
    """Yield a finding for each service group whose service keeps restarting in some pods."""
    for name, group in state.items():
        if crashing := group.crashing:
            message = describe_crash_loop(name, crashing.hook, crashing.crashes)
            yield finding_about(ring, crashing.pods, RingCode.CRASH_LOOP, message)


def closed_ports(ring: Ring, state: ServiceState) -> Iterator[Finding]:
    """Yield a finding for each service group with Ready pods that do not listen."""
    for name, group in state.items():
        for pods, code in (group.closed, RingCode.PORTS_CLOSED), (group.never_open, RingCode.PORTS_NOT_OPENED):
            if pods:
                yield finding_about(ring, pods, code, f"Ready, but {name} refuses connections on every declared port")


def bind_findings(ring: Ring, state: ServiceState) -> Iterator[Finding]:
    """Yield a finding for each bind that the controller cannot make work."""
    for group in state.values():
        for problem, pods in group.binds.items():
            yield describe_bind_problem(ring, problem, pods)


def describe_bind_problem(ring: Ring, problem: BindProblem, pods: NameSample) -> Finding:
    """Return the finding about one bind of some pods."""
    finding = describe_bind(problem)
    return replace(finding_about(ring, pods, finding.kind, finding.message), advice=finding.advice)


def describe_bind(problem: BindProblem) -> Finding:
    """Return the finding about a bind, without its pods."""
    code, template = _BIND_PROBLEMS[problem.cause]
    message = template.format(bind=problem.bind, target=problem.target, exports=", ".join(problem.exports))
    if problem.cause is BindCause.PORT_UNCLEAR and problem.exports:
        example = ServiceBind(problem.bind, problem.target, port=problem.exports[0])
        return Finding(code, message, advice=f"Name the port in habitat.sh/bind, as in {example}.")
    return Finding(code, message)


def describe_crash_loop(group: str, hook: str, crashes: int) -> str:
    """Return the description of a crash loop that Events and `status` share."""
    return f"the {hook} hook of {group} has exited at least {crashes} times in a row"
