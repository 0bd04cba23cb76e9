"""Find services that do not run or that keep restarting, and say which hook fails."""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace

from webhook.common.commands import command
from webhook.common.findings.model import Finding, LogExcerpt
from webhook.common.findings.pod_causes import Cause
from webhook.common.findings.ring_codes import RingCode
from webhook.common.objects.owners import Workload
from webhook.common.text import join_names
from webhook.diagnosis.status import architecture
from webhook.diagnosis.status.causes import UnreadyReason
from webhook.diagnosis.status.next_steps import undo_advice
from webhook.diagnosis.status.service_log import Crash, ServiceLog
from webhook.diagnosis.status.services import Evidence
from webhook.diagnosis.status.startup import INIT_RUNS
from webhook.diagnosis.status.volume_owner import mode_advice, owner_advice
from webhook.rings.core.pods import RingPod, full_name
from webhook.rings.observation.crash_loops import MIN_CRASHES
from webhook.rings.reporting.health import NameSample, format_names
from webhook.rings.reporting.service_findings import describe_crash_loop
from webhook.rings.reporting.service_state import CrashingPods, ServiceState

_EFFECTS_OF_CRASHES = (Cause.SERVICE_FAILS, Cause.STARTUP_PROBE, Cause.NOT_READY)
"""A pod in a crash loop gets no second finding with one of these causes."""

_MAX_NAMED_PODS = 3

_FAILED_SECONDS = 300.0
"""A failed pod is reported for this long. Its owner may no longer want a replacement, but never deletes it."""

_READ_LOG = "Read the service's lines in the log: kubectl logs POD -c CONTAINER."
_HEALTH_ADVICE = "Correct what the health-check hook reports, or the hook itself if the service works."
_KILLED_ADVICE = (
    "The kernel may have killed the service at the container's memory limit, which it shares with the Supervisor. "
    "Raise resources.limits.memory."
)


class FailureExaminer:
    """Examines injected pods that are not terminating. The arguments are those of `ServiceExaminer`."""

    def __init__(
        self, pods: Sequence[RingPod], state: ServiceState, evidence: Evidence, name: Callable[[RingPod], str]
    ) -> None:
        self._pods, self._state, self._evidence, self._name = pods, state, evidence, name
        self._groups: dict[str, list[RingPod]] = defaultdict(list)
        self._workloads: dict[Workload, list[RingPod]] = defaultdict(list)
        for pod in pods:
            self._groups[pod.service_group].append(pod)
            self._workloads[pod.workload].append(pod)

    def findings(self) -> Iterator[Finding]:
        """Yield the crash loops of each group, and one finding for each other reason why pods are not Ready."""
        reasons = dict(self._evidence.reasons)
        for group, pods in sorted(self._groups.items()):
            reported = self._state[group].crashing if group in self._state else None
            if crashing := self._crashing_pods(pods, reported):
                yield from self._crash_loop_findings(group, crashing, reported)
                for pod in crashing:
                    if pod.uid in reasons and reasons[pod.uid].cause in _EFFECTS_OF_CRASHES:
                        del reasons[pod.uid]
        alike: dict[tuple[UnreadyReason, Hashable], list[RingPod]] = defaultdict(list)
        for pod in self._pods:
            if pod.uid in reasons:
                alike[reasons[pod.uid], self._quoted_cause(pod)].append(pod)
        for (reason, _), pods in alike.items():
            yield self._unready_finding(reason, pods)

    def _quoted_cause(self, pod: RingPod) -> Hashable:
        """Return a value that is equal for pods whose quotes presumably differ only in names and times."""
        quotes = tuple(quote.reason for quote in self._evidence.quotes.get(pod.uid, ()))
        return (pod.workload, quotes) if quotes or pod.uid in self._evidence.outputs else None

    def _unready_finding(self, reason: UnreadyReason, pods: Sequence[RingPod]) -> Finding:
        message, first = f"{join_names([self._name(pod) for pod in pods])}: {reason.message}", pods[0]
        statements = self._evidence.quotes.get(first.uid, ())
        quotes = _excerpt(
            first, [quote.text for quote in statements], may_have_secrets=any(quote.has_output for quote in statements)
        )
        finding = Finding(reason.cause, message, tuple(map(full_name, pods)), advice=reason.advice, kubernetes=quotes)
        if reason.cause is Cause.OTHER_CONTAINER and reason.container:
            logs = command("kubectl logs {} -n {} -c {}", first.name, first.namespace, reason.container)
            finding = replace(finding, advice=f"To read the log of that container, run: {logs}")
        if reason.cause is Cause.TEMPLATE:
            return replace(finding, advice=f"{reason.cause.advice} {self._undo(pods)}")
        if reason is INIT_RUNS:
            log = _excerpt(first, self._log(first).output_since(0.0))
            return replace(finding, advice=self._init_advice(first), log=log)
        if reason.cause is Cause.SERVICE_FAILS:
            return replace(finding, advice=self._advice(pods), log=self._log_excerpt(pods))
        output = self._evidence.outputs.get(first.uid, ())
        finding = replace(finding, container_log=_excerpt(first, output))
        if architecture.shows_wrong_architecture(output, quotes.lines if quotes else ()):
            return replace(finding, advice=architecture.ARCHITECTURE_ADVICE)
        if reason.cause is Cause.STARTUP_PROBE and not reason.advice:
            return replace(finding, advice=f"{reason.cause.advice} {self._undo(pods)}")
        if reason.cause is Cause.NOT_READY and (health_check := self._health_excerpt(pods)):
            return replace(finding, advice=f"{_HEALTH_ADVICE} {self._undo(pods)}", health_check=health_check)
        return finding

    def _log(self, pod: RingPod) -> ServiceLog:
        return self._evidence.logs.get(pod.uid, ServiceLog())

    def _advice(self, pods: Sequence[RingPod]) -> str:
        """Return the advice for pods whose service fails in the same way, or "" for that of their finding."""
        if not pods:
            return ""
        return f"{self._undo(pods)}. {cure}" if (cure := self._cure(pods)) else f"{_READ_LOG} {self._undo(pods)}"

    def _undo(self, pods: Sequence[RingPod]) -> str:
        return undo_advice(pods, self._workloads[pods[0].workload], self._evidence)

    def _cure(self, pods: Sequence[RingPod]) -> str:
        """Return the advice for a known cause, or "" if the logs show none."""
        for pod in pods:
            log, guards = self._log(pod), self._evidence.safeguards.get(pod.uid)
            siblings = [other for other in pods if other.workload == pod.workload] if log.errors else []
            if guards and (advice := owner_advice(guards.folders, log.errors, siblings)):
                return advice
            if guards and (advice := mode_advice(guards.folders, log.output)):
                return advice
            if log.failed_init:
                return self._init_advice(pod, alone=log.crashes[-1].hook == "init")
        return ""

    def _init_advice(self, pod: RingPod, *, alone: bool = True) -> str:
        container = self._evidence.safeguards[pod.uid].container
        logs = command("kubectl logs {} -n {} -c {}", pod.name, pod.namespace, container)
        if alone:
            return f"Read the output of the init hook: {logs} | grep -F 'hook[init]'"
        return f"Read the output of both hooks: {logs}"

    def _crashing_pods(self, pods: Sequence[RingPod], reported: CrashingPods | None) -> list[RingPod]:
        """Return the pods of a group that are in a crash loop, according to the controller or to their logs.

        The controller names only a few pods, so other pods whose service fails in the same way are counted with them.
        """
        named = reported.pods.first if reported else ()
        certain = {
            pod.uid: self._last_exit(pod)
            for pod in pods
            if self._name(pod) in named or self._log(pod).crash_loop(self._evidence.now)
        }
        exits = set(certain.values())
        return [pod for pod in pods if pod.uid in certain or (self._has_crashed(pod) and self._last_exit(pod) in exits)]

    def _has_crashed(self, pod: RingPod) -> bool:
        reason = self._evidence.reasons.get(pod.uid)
        return reason is not None and reason.cause is Cause.SERVICE_FAILS

    def _last_exit(self, pod: RingPod) -> Crash | None:
        """Return how the service of a pod has last exited, without the time, or None if its log does not say."""
        crashes = self._log(pod).crashes
        return replace(crashes[-1], time=None) if crashes else None

    def _crash_loop_findings(
        self, group: str, pods: Sequence[RingPod], reported: CrashingPods | None
    ) -> Iterator[Finding]:
        """Yield one finding for each workload and each last exit of its service, and one for the pods without a log."""
        pods_by_exit: dict[tuple[Crash | None, Workload | None], list[RingPod]] = defaultdict(list)
        for pod in pods:
            last = self._last_exit(pod)
            pods_by_exit[last, pod.workload if last else None].append(pod)
        is_sample = reported and reported.pods.count > len(reported.pods.first)
        unnamed = max(reported.pods.count - len(pods), 0) if reported and is_sample else 0
        if unnamed:
            pods_by_exit.setdefault((None, None), [])
        for (last, _), alike in pods_by_exit.items():
            names = NameSample(len(alike) + (0 if last else unnamed), tuple(map(self._name, alike[:_MAX_NAMED_PODS])))
            # The controller reports only the highest count of the group.
            highest = reported.crashes if reported and len(pods_by_exit) == 1 else 0
            hook = last.hook if last else reported.hook if reported else "run"
            message = describe_crash_loop(group, hook, max(highest, self._crash_count(alike)))
            message += f", most recently with {last.exit_status}" if last else ""
            if hook == "run" and (init := next(filter(None, (self._log(pod).failed_init for pod in alike)), None)):
                message += f", after the init hook had failed with {init.exit_status}"
            yield Finding(
                RingCode.CRASH_LOOP,
                f"{format_names(names) if alike else f'{unnamed} more'}: {message}",
                tuple(map(full_name, alike)),
                advice=_KILLED_ADVICE if last and last.exit_status == "SIGKILL" else self._advice(alike),
                log=self._log_excerpt(alike),
            )

    def _crash_count(self, pods: Iterable[RingPod]) -> int:
        """Return the length of the longest crash loop in the logs of some pods."""
        logs = map(self._log, pods)
        return max([MIN_CRASHES, *(len(log.crash_loop(self._evidence.now)) for log in logs)])

    def _log_excerpt(self, pods: Iterable[RingPod]) -> LogExcerpt | None:
        """Return the output of the first pod whose service has written any before it crashed."""
        for pod in pods:
            log = self._log(pod)
            earlier = log.failed_init.output if log.failed_init and log.failed_init.output != log.output else ()
            if output := (*(f"init: {line}" for line in earlier), *log.output):
                return LogExcerpt(full_name(pod), output)
        return None

    def _health_excerpt(self, pods: Iterable[RingPod]) -> LogExcerpt | None:
        """Return what the health-check hook has printed in the first pod whose readiness depends on it."""
        outputs = ((pod, self._evidence.health_hook_output(pod)) for pod in pods)
        return next((LogExcerpt(full_name(pod), output) for pod, output in outputs if output), None)


def _excerpt(pod: RingPod, lines: Sequence[str], *, may_have_secrets: bool = True) -> LogExcerpt | None:
    return LogExcerpt(full_name(pod), tuple(lines), may_have_secrets) if lines else None


def failed_pods(pods: Sequence[RingPod], now: float, name: Callable[[RingPod], str]) -> Iterator[Finding]:
    """Quote the kubelet on the last pod of each owner that it has rejected or evicted, unless another one is Ready."""
    serving = {pod.owner for pod in pods if pod.ready}
    failed = (pod for pod in pods if pod.injected and pod.failure and pod.owner not in serving)
    for pod in {pod.owner: pod for pod in sorted(failed, key=lambda pod: pod.finished_at)}.values():
        if pod.deletion_deadline is None and (pod.owner.kind == "Pod" or now - pod.finished_at < _FAILED_SECONDS):
            message = f"{name(pod)}: the kubelet has ended the pod"
            quote = _excerpt(pod, [pod.failure], may_have_secrets=False)
            yield Finding(Cause.NOT_READY, message, (full_name(pod),), kubernetes=quote)
