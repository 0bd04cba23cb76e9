"""`habitat-webhook switchover`: move the leader of a group to another pod, and wait until that pod leads."""

import sys
import time
from pathlib import Path

import click

from webhook.cli.commands.status import EXIT_INTERRUPTED
from webhook.cli.group import Command
from webhook.cli.options.common import connection_options, namespace_option
from webhook.cli.output.formats import EXIT_ERRORS_FOUND
from webhook.common.findings.ring_codes import RingCode
from webhook.common.kube.client import Client
from webhook.common.kube.errors import ApiError, none_on_status
from webhook.common.kube.paths import path_to
from webhook.common.names.keys import PREFIX, SWITCHOVER, SWITCHOVER_REFUSED
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.terminal import echo, warn
from webhook.common.text import PROGRAM, escape_controls, quote_value
from webhook.diagnosis.cluster.api_errors import api_errors, describe_connection_error
from webhook.diagnosis.cluster.connection import connect
from webhook.diagnosis.cluster.pod_watch import PodWatch, watch_pods
from webhook.diagnosis.explain.resources import (
    ARGO_ROLLOUT,
    BY_KUBECTL_NAME,
    DAEMON_SET,
    DEPLOYMENT,
    REPLICA_SET,
    STATEFUL_SET,
)
from webhook.diagnosis.status.replication import replication_risk
from webhook.diagnosis.status.reported import read_records
from webhook.diagnosis.switchover import (
    GapTimer,
    SwitchoverError,
    check_request,
    current_leader,
    describe_loss,
    describe_unseen_lag,
    forced_target,
    in_same_group,
    successor,
    withdraw_command,
)
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import RingPod
from webhook.rings.leaders.record import Record
from webhook.rings.leaders.switchover import ANY, forced

_EPILOG = f"""\b
Examples:
  {PROGRAM} switchover deployment/redis
  {PROGRAM} switchover sts/redis --to redis-2 -n shop
  {PROGRAM} switchover sts/redis --to redis-0 --force

\b
Exit status:
  0    another pod leads, and is Ready
  1    the switchover was refused, or did not complete in time
  2    invalid usage, a workload without pods, or the cluster is unreachable
  130  interrupted by Ctrl-C
"""

_SUPPORTED_KINDS = (DEPLOYMENT, STATEFUL_SET, DAEMON_SET, REPLICA_SET, ARGO_ROLLOUT)
_PERMISSION_ADVICE = " get, list, watch and patch pods"
_FIELD_MANAGER = "habitat-webhook-switchover"

_UNHANDLED_ADVICE = (
    f"Check that a controller runs, and that it is not older than this command: `{PROGRAM} check`. Check that it can "
    f"query the Supervisors, which a NetworkPolicy or {PREFIX}gateway-auth-secret prevents: `{PROGRAM} status`."
)


@click.command(cls=Command, epilog=_EPILOG)
@click.argument("workload", nargs=-1, required=True, metavar="KIND/NAME")
@click.option(
    "--to", default=ANY, metavar="POD", help="Next leader.  [default: the follower that the controller chooses]"
)
@click.option(
    "--force", is_flag=True, help="Let the pod of --to lead even if it lacks data, which is then lost for good."
)
@namespace_option("Namespace of the workload.  [default: that of the context]")
@click.option(
    "--timeout",
    type=click.IntRange(1, 3600),
    default=120,
    show_default=True,
    metavar="SECONDS",
    help="Withdraw the request if it is not complete after this time.",
)
@connection_options
def switchover(
    workload: tuple[str, ...],
    *,
    to: str,
    force: bool,
    namespace: str,
    timeout: int,
    kubeconfig: Path | None,
    context: str,
) -> None:
    """Move the leader of a group to another Ready pod, and wait until that pod leads.

    The leader leaves its Service before the next one is appointed, so writes fail for a few seconds. The command
    reports how long that took. It needs permission to get, list, watch and patch pods.

    A group waits while no member with its data is reachable. With --force, it continues without that data.
    """
    kind, name = _parse_workload(workload)
    target = to.removeprefix("pod/")
    if force and target == ANY:
        raise click.UsageError("--force needs --to POD, because it gives up all data that this pod does not have.")
    with (
        connect(kubeconfig, context) as client,
        watch_pods(client, namespace or client.namespace, _PERMISSION_ADVICE) as watch,
    ):
        pods = list(watch.pods.values())
        workload_pods = [pod for pod in pods if pod.belongs_to(kind, name)]
        if not workload_pods:
            raise CommandError(
                f"{kind} {quote_value(name)} has no injected pods in namespace {watch.namespace}. Check its name, or "
                "select another namespace with -n."
            )
        try:
            if force:
                pod = forced_target(target, workload_pods, pods)
                is_checked = _warn_about_replication(client, pod, confirm=False)
                echo(escape_controls(describe_loss(pod, _read_record(client, pod) if is_checked else None)), err=True)
                _switch_over(client, watch, pod, forced(target), timeout)
            else:
                leader = current_leader(workload_pods, pods)
                check_request(leader, target, pods)
                _warn_about_replication(client, leader, confirm=sys.stdin.isatty())
                if target != ANY and not leader.stateless:
                    _warn(describe_unseen_lag(target, _read_record(client, leader)))
                _switch_over(client, watch, leader, target, timeout)
        except SwitchoverError as error:
            echo(f"{click.style('error:', fg='red')} {escape_controls(f'{kind}/{name}: {error}')}", err=True)
            click.get_current_context().exit(EXIT_ERRORS_FOUND)


def _parse_workload(words: tuple[str, ...]) -> tuple[str, str]:
    """Return the kind and the name of a workload. Like kubectl, accept "deployment/redis" and "deployment redis"."""
    word, _, name = "/".join(words).partition("/")
    resource = BY_KUBECTL_NAME.get(word.lower())
    is_supported = resource in _SUPPORTED_KINDS if resource else word.isalnum()  # A custom kind can own pods, too.
    if not is_supported or not name or "/" in name:
        kinds = ", ".join(resource.kind.lower() for resource in _SUPPORTED_KINDS)
        raise click.UsageError(
            f"{quote_value(' '.join(words))} is not a workload. Write KIND/NAME, with a KIND of {kinds}."
        )
    return resource.kind if resource else word, name


def _warn(text: str) -> None:
    if text:
        warn(text)


def _warn_about_replication(client: Client, pod: RingPod, *, confirm: bool) -> bool:
    """Warn unless readiness checks replication in a pod's group, and return whether it does.

    With `confirm`, raise SwitchoverError unless the user agrees to change the leader of a plan that is known to fail.
    """
    with api_errors(client, f"get pod {pod.name}", _PERMISSION_ADVICE):
        risk = replication_risk(none_on_status(lambda: client.get(pod.path), 404) or {})
    if risk is None:
        return True
    _warn(f"{risk.message}. {risk.advice}")
    if confirm and risk.kind is RingCode.PLAN_FAILS and not click.confirm("Change the leader anyway?", err=True):
        raise SwitchoverError("The leader stays, because you did not confirm.")
    return False


def _read_record(client: Client, pod: RingPod) -> Record | None:
    """Return the controller's record of a pod's group, or None if there is none or the user may not read it."""
    if pod.ring is None:
        return None
    try:
        ring_service = client.get(path_to("/api/v1/namespaces", pod.ring.namespace, "services", pod.ring.service))
    except ApiError:
        return None
    return read_records(ring_service).get(pod.service_group)


def _switch_over(client: Client, watch: PodWatch, leader: RingPod, target: str, timeout: int) -> None:
    """Request the switchover, wait for it, and report the result. Raises SwitchoverError.

    `target` is the value of the request. For a forced one, `leader` is the pod that is to lead.
    """
    gap, deadline, is_forced = GapTimer(leader), time.monotonic() + timeout, target == forced(leader.name)
    gap.observe(watch.pods.values(), time.monotonic())
    try:
        with api_errors(client, f"annotate pod {leader.name}", _PERMISSION_ADVICE):
            requested = _annotate(client, leader, {SWITCHOVER: target, SWITCHOVER_REFUSED: None})
        action = "lead" if is_forced else f"hand over to {'a follower' if target == ANY else target}"
        echo(f"Waiting for {leader.name} to {action}...", err=True)
        while (new_leader := successor(requested, watch.pods.values())) is None:
            arrived = watch.advance(deadline - time.monotonic()) if time.monotonic() < deadline else None
            if arrived is None:
                withdrawal = _withdraw(client, leader, target)
                raise SwitchoverError(f"Timed out after {timeout} s. {withdrawal} {_describe_progress(watch, leader)}")
            gap.observe(watch.pods.values(), arrived)
    except KeyboardInterrupt:
        withdrawal = _withdraw(client, leader, target)
        echo(escape_controls(f"Interrupted. {withdrawal} {_describe_progress(watch, leader)}"), err=True)
        click.get_current_context().exit(EXIT_INTERRUPTED)
    leads = f"{new_leader.name} now leads {new_leader.service_group}."
    gap_text = "" if is_forced else f" The group had no Ready leader for {gap.seconds:.1f} s."
    echo(escape_controls(leads + gap_text), err=False)
    if not is_forced and target not in (ANY, new_leader.name):
        raise SwitchoverError(f"{target} did not become the leader. `{PROGRAM} status` shows the state of its pod.")


def _annotate(client: Client, pod: RingPod, annotations: dict[str, str | None]) -> RingPod:
    """Set annotations of a pod, or remove those whose value is None. The uid rules out a new pod of the same name."""
    return ring_pod(
        client.patch(pod.path, {"metadata": {"uid": pod.uid, "annotations": annotations}}, manager=_FIELD_MANAGER)
    )


def _withdraw(client: Client, leader: RingPod, target: str) -> str:
    """Remove the request if it is still there, and return a sentence that says what happened."""
    try:
        raw = none_on_status(lambda: client.get(leader.path), 404)
        pod = ring_pod(raw) if raw else None
        if pod is None or (pod.uid, pod.switchover) != (leader.uid, target):
            return "The request is no longer pending."
        _annotate(client, leader, {SWITCHOVER: None})
    except ApiError as error:
        return (
            f"The request could not be withdrawn ({describe_connection_error(error)}). Run "
            f"`{withdraw_command(leader)}`."
        )
    return "The request was withdrawn."


def _describe_progress(watch: PodWatch, former: RingPod) -> str:
    """Return how far an incomplete switchover has come, and what to check."""
    if watch.errors.text:
        return (
            "The state of the pods is unknown, because the watch failed: "
            f"{describe_connection_error(watch.errors.text)}."
        )
    labeled = next((pod for pod in watch.pods.values() if pod.leader_label and in_same_group(pod, former)), None)
    if labeled is None:
        begun = "The handover has begun, and no" if former.leader_label else "No"
        return f"{begun} pod has the leader label yet. Follow it with `{PROGRAM} status -w`."
    if labeled.uid == former.uid and former.leader_label:
        return f"{former.name} still leads. {_UNHANDLED_ADVICE}"
    if labeled.ready:
        return f"{labeled.name} leads."
    return f"{labeled.name} has the leader label, but is not Ready. `{PROGRAM} status` says why."
