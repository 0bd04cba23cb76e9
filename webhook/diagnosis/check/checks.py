"""The checks that `habitat-webhook check` runs on an installation."""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from certs import leaf
from webhook import __version__
from webhook.admission.policy.policy import Policy
from webhook.admission.policy.reader import PolicyError
from webhook.common.findings.certificate_codes import CertificateCode
from webhook.common.findings.check_codes import MIN_KUBERNETES_MINOR, CheckCode
from webhook.common.findings.links import DOCS_URL
from webhook.common.findings.model import Severity
from webhook.common.kube.errors import ApiError, none_on_status
from webhook.common.objects.raw import mapping, sequence
from webhook.common.runtime.build import commit, version_text
from webhook.common.text import join_clauses, join_names, pluralize, truncate
from webhook.diagnosis.access import Permission, find_lockouts, missing_accounts
from webhook.diagnosis.check.dry_run import DryRunOutcome
from webhook.diagnosis.check.framework import CheckResult, check, failed, note, passed
from webhook.diagnosis.check.snapshot import ClusterSnapshot
from webhook.diagnosis.explain.entries import LABEL, watched_namespaces
from webhook.diagnosis.explain.installed import arguments, pod_spec, policy_source, version_of
from webhook.diagnosis.explain.matching import ApiRequest, rules_match
from webhook.diagnosis.explain.resources import POD
from webhook.diagnosis.queries import labeled_namespaces, list_objects
from webhook.diagnosis.status import architecture
from webhook.diagnosis.status.unwatched import unwatched_findings
from webhook.rings.core.pod_parser import ring_pod
from webhook.rings.core.pods import SELECTOR

ADMISSION_GROUP = "admissionregistration.k8s.io"

_NOTABLE_SKEW_SECONDS = 5.0
_MAX_SKEW_SECONDS = 300.0
"""With this much clock skew, a new certificate may not be valid yet."""

_MAX_MESSAGE_LENGTH = 300
_NODE_CERTIFICATE = re.compile(r"x509: certificate is valid for [^:]*\bip(?:-\d+){4}\.")
"""The kubelet's certificate has the EC2 name of its node (https://github.com/cert-manager/cert-manager/issues/3237)."""

_POLICIES_PATH = f"/apis/{ADMISSION_GROUP}/v1/validatingadmissionpolicies"
_BINDINGS_PATH = f"/apis/{ADMISSION_GROUP}/v1/validatingadmissionpolicybindings"


@check(CheckCode.API_SERVER)
def api_server(snapshot: ClusterSnapshot) -> CheckResult:
    version = str(snapshot.version.get("gitVersion"))
    match = re.fullmatch(r"v1\.(\d+)\..*", version)
    if match and int(match[1]) >= MIN_KUBERNETES_MINOR:
        return passed(f"{snapshot.client.url} is Kubernetes {version}")
    return failed(f"{snapshot.client.url} is Kubernetes {version}; 1.{MIN_KUBERNETES_MINOR} or newer is required")


@check(CheckCode.PERMISSIONS)
def permissions(snapshot: ClusterSnapshot) -> CheckResult:
    required = [
        Permission("list", ADMISSION_GROUP, "mutatingwebhookconfigurations"),
        Permission("list", ADMISSION_GROUP, "validatingwebhookconfigurations"),
        Permission("list", ADMISSION_GROUP, "validatingadmissionpolicies"),
        Permission("list", ADMISSION_GROUP, "validatingadmissionpolicybindings"),
        Permission("list", "apps", "deployments"),
        Permission("list", "", "namespaces"),
        Permission("create", "authorization.k8s.io", "subjectaccessreviews"),
        Permission("get", "", "secrets", snapshot.namespace),
        Permission("get", "", "configmaps", snapshot.namespace),
        Permission("create", "", "pods", snapshot.test_namespace),
    ]
    if missing := snapshot.missing_permissions(required):
        return note(f"you lack permission to {', '.join(missing)}; checks that need it are skipped")
    return passed(f"you have all {len(required)} permissions that the checks need")


@check(CheckCode.CLOCK)
def clock(snapshot: ClusterSnapshot) -> CheckResult:
    skew = snapshot.clock_skew
    if skew is None:
        return note("the API server does not send its time")
    if abs(skew) < _NOTABLE_SKEW_SECONDS:
        return passed("the API server's clock and this machine's agree")
    message = f"this machine's clock is {abs(skew):.0f} s {'ahead of' if skew > 0 else 'behind'} the API server's"
    return failed(message) if abs(skew) >= _MAX_SKEW_SECONDS else note(message)


@check(CheckCode.WEBHOOKS)
def webhooks(snapshot: ClusterSnapshot) -> CheckResult:
    create_pod = ApiRequest(POD, "default", {}, {})
    if not any(entry.mutating and rules_match(entry, create_pod) for entry in snapshot.entries):
        return failed(f"no webhook configuration with the label {LABEL} has an entry for pods")
    names = ", ".join(f"{entry.configuration}/{entry.name}" for entry in snapshot.entries)
    return passed(f"{len(snapshot.entries)} entries: {names}")


@check(CheckCode.REPLICAS)
def replicas(snapshot: ClusterSnapshot) -> CheckResult:
    install = f"Install what is missing. See {DOCS_URL}/install.md"
    results = [
        failed("no Deployment of the webhook", install)
        if snapshot.admission is None
        else _check_readiness("webhook", snapshot.admission),
        note("no Deployment of the controller, so rings do not form", install)
        if snapshot.controller is None
        else _check_controller(snapshot.controller),
    ]
    severities = {result.severity for result in results}
    worst = next(severity for severity in (Severity.ERROR, Severity.NOTE, Severity.OK) if severity in severities)
    message = "; ".join(result.message for result in results)
    try:
        nodes = [] if worst is Severity.OK else snapshot.incompatible_nodes
    except ApiError as error:
        nodes, message = [], f"{message}; their pods were not checked: {error}"
        worst = worst if error.status == 403 else Severity.ERROR
    if nodes:
        advice = (
            "Set the Helm values serve.nodeSelector and controller.nodeSelector to the image's kubernetes.io/arch, "
            f"or build the image for these nodes. See {architecture.ARCHITECTURE_LINK}"
        )
        return CheckResult(
            worst, f"{message}; the image is not built for the architecture of {join_names(nodes)}", advice
        )
    return CheckResult(worst, message, results[0].advice or results[1].advice)


@check(CheckCode.FAILURE_POLICY)
def failure_policy(snapshot: ClusterSnapshot) -> CheckResult:
    entries = [entry for entry in snapshot.entries if entry.mutating]
    desired = _desired_replicas(snapshot.admission) if snapshot.admission else None
    if not entries:
        return note("not checked, because there is no webhook configuration for pods")
    if not all(entry.fails_closed for entry in entries):
        return note("failurePolicy Ignore: pods are not injected while the webhook is down")
    if desired is not None and desired < 2:
        return note("failurePolicy Fail with one replica: no annotated pod starts while the webhook restarts")
    return passed("failurePolicy Fail: annotated pods wait while the webhook is down, and others are not affected")


@check(CheckCode.CERTIFICATES)
def certificates(snapshot: ClusterSnapshot) -> CheckResult:
    report = snapshot.certificates
    observed = report.observed
    if not (observed.configurations or observed.authority or observed.serving):
        return failed(f"Secret {observed.tls_secret} is missing, and so is the CA that would sign it")
    errors = [
        finding
        for finding in report.findings
        # The check ca-bundle reports NOT_TRUSTED.
        if finding.kind.severity is Severity.ERROR and finding.kind is not CertificateCode.NOT_TRUSTED
    ]
    if errors:
        return failed("; ".join(finding.sentence for finding in errors), errors[0].advice)
    if report.leaf is None or report.authorities is None:
        return passed("another program, such as cert-manager, manages the certificate")
    leaf_days = leaf.remaining_lifetime(report.leaf.certificate, observed.now).days
    ca_days = leaf.remaining_lifetime(report.authorities.current.certificate, observed.now).days
    return passed(
        f"the certificate is valid for {leaf_days} days, the CA for {ca_days}; both are renewed automatically"
    )


@check(CheckCode.CA_BUNDLE)
def ca_bundle(snapshot: ClusterSnapshot) -> CheckResult:
    if not snapshot.entries:
        return note("not checked, because there is no webhook configuration")
    if empty := [f"{entry.configuration}/{entry.name}" for entry in snapshot.entries if not entry.has_ca_bundle]:
        return failed(f"no caBundle in {', '.join(empty)}")
    managed = snapshot.certificates.entries
    if untrusting := [f"{status.configuration.name}/{status.entry}" for status in managed if not status.verifies]:
        return failed(f"the caBundle of {', '.join(untrusting)} does not accept the certificate")
    if not managed:
        return passed("every entry has a caBundle, which another program manages")
    return passed(f"the caBundle of all {len(managed)} entries accepts the certificate")


@check(CheckCode.ADMISSION_POLICIES)
def admission_policies(snapshot: ClusterSnapshot) -> CheckResult:
    controller = snapshot.controller
    if controller is None:
        return note("no controller is installed")
    policies = {raw["metadata"]["name"] for raw in list_objects(snapshot.client, _POLICIES_PATH, LABEL)}
    bound = {mapping(raw, "spec").get("policyName") for raw in list_objects(snapshot.client, _BINDINGS_PATH, LABEL)}
    expected = {f"{controller['metadata']['name']}-{resource}" for resource in _guarded_resources(controller)}
    missing = sorted(expected - policies) + sorted(f"{name} (not bound)" for name in (expected & policies) - bound)
    if missing:
        return failed(f"missing: {', '.join(missing)}")
    return passed(f"{len(policies & bound)} admission policies are in force")


@check(CheckCode.POLICY)
def policy(snapshot: ClusterSnapshot) -> CheckResult:
    if snapshot.admission is None:
        return note("unknown, because there is no Deployment of the webhook")
    source = policy_source(snapshot.admission)
    if source is None:
        return passed("no policy, which is fine")
    config_map, key = source
    location = f"ConfigMap {snapshot.namespace}/{config_map}, key {key}"
    if snapshot.policy is None:
        return failed(f"{location} is missing: new pods of the webhook wait for it")
    try:
        parsed = Policy.from_bytes(snapshot.policy, key)
    except PolicyError as error:
        return failed(f"{location} is invalid: {_first_line(str(error))}")
    rules = pluralize(len(parsed.document.rules), "rule")
    if parsed.warnings:
        return note(f"{location}: {rules}; warning in line {parsed.warnings[0]}")
    return passed(f"{location}: {rules}, generation {parsed.generation}")


@check(CheckCode.NAMESPACES)
def namespaces(snapshot: ClusterSnapshot) -> CheckResult:
    watched = watched_namespaces(snapshot.entries)
    if not watched:
        return passed("the installation is not limited to a list of namespaces")
    pods = map(ring_pod, list_objects(snapshot.client, "/api/v1/pods", SELECTOR))
    shared = snapshot.context_without_policy.settings.shared_rings or ()
    if findings := list(unwatched_findings(watched, pods, labeled_namespaces(snapshot.client), shared)):
        return failed(join_clauses([finding.message for finding in findings]))
    return passed(f"it watches {join_names(sorted(watched))}, and no other namespace uses it")


@check(CheckCode.ROLES)
def roles(snapshot: ClusterSnapshot) -> CheckResult:
    if not snapshot.roles:
        return note("not checked, because no Deployment of the installation names a ServiceAccount")
    accounts = none_on_status(lambda: missing_accounts(snapshot.client, snapshot.roles), 403)
    lockouts = [*(accounts or ()), *find_lockouts(snapshot.client, snapshot.roles, None)]
    deleted = _deleted_namespaces(snapshot, {lockout.namespace for lockout in lockouts} - {""})
    remove = f"Remove {join_names(deleted)} from watchNamespaces, or create what is missing." if deleted else ""
    if serious := [lockout for lockout in lockouts if lockout.namespace not in deleted]:
        advice = f"{remove} {serious[0].role.cure}".lstrip()
        return failed(join_clauses([lockout.message for lockout in serious]), advice)
    if deleted:
        return note(f"watchNamespaces has namespaces that do not exist: {join_names(deleted)}", remove)
    if any(role.table is None for role in snapshot.roles):
        return note("the Deployments do not list their permissions, so only those for pods were checked")
    if accounts is None:
        return note(
            "the roles have their permissions, but you lack permission to get their ServiceAccounts",
            "Ask for the permission.",
        )
    count = sum(len(list(role.grants(None))) for role in snapshot.roles)
    return passed(f"the API server allows the installation all {count} actions that it needs")


@check(CheckCode.CALL)
def call(snapshot: ClusterSnapshot) -> CheckResult:
    dry_run = snapshot.dry_run
    pod, message = f"a test pod in namespace {dry_run.namespace}", _first_line(dry_run.message)
    match dry_run.outcome:
        case DryRunOutcome.INJECTED:
            return passed(f"{pod} was injected (a dry run: it was not stored)")
        case DryRunOutcome.REFUSED:
            return passed(f"{pod} was refused by the webhook, so the webhook responds: {message}")
        case DryRunOutcome.REJECTED_EARLIER:
            return note(
                f"{pod} was refused before it reached the webhook: {message}", "Select another namespace with --try-in."
            )
        case DryRunOutcome.CALL_FAILED if _NODE_CERTIFICATE.search(dry_run.message):
            return failed(
                f"the API server reached a kubelet instead of the webhook: {message}",
                "On Fargate, the kubelet takes port 10250 of each pod. Set the Helm value serve.port to 8443. "
                f"See {DOCS_URL}/install.md#eks",
            )
        case DryRunOutcome.CALL_FAILED:
            return failed(f"the API server could not call the webhook: {message}")
        case DryRunOutcome.UNCHANGED:
            return failed(f"{pod} was not injected: no entry selected it, or the call failed and was ignored")


@check(CheckCode.VERSIONS)
def versions(snapshot: ClusterSnapshot) -> CheckResult:
    parts = [f"command line {version_text(__version__, commit())}"]
    if snapshot.admission is not None:
        parts.append(f"manifests {version_of(snapshot.admission)}")
        if tag := _image_tag(snapshot.admission):  # releases name the image by its digest
            parts.append(f"image {tag}")
    if snapshot.dry_run.webhook_version:
        parts.append(f"running webhook {snapshot.dry_run.webhook_version}")
    message = ", ".join(parts)
    return note(message) if snapshot.injects_like_webhook is False else passed(message)


CHECKS = (
    api_server,
    permissions,
    clock,
    webhooks,
    replicas,
    failure_policy,
    certificates,
    ca_bundle,
    admission_policies,
    policy,
    namespaces,
    roles,
    call,
    versions,
)


def _deleted_namespaces(snapshot: ClusterSnapshot, names: set[str]) -> list[str]:
    """Return those of some namespaces that are gone or terminating. They have no work that a role could miss."""
    if not names:
        return []
    listed = list_objects(snapshot.client, "/api/v1/namespaces", fields="status.phase=Active", metadata_only=True)
    return none_on_status(lambda: sorted(names - {raw["metadata"]["name"] for raw in listed}), 403) or []


def _guarded_resources(controller: Mapping[str, Any]) -> Iterator[str]:
    """Yield the resources for which the chart installs an admission policy, given the controller's arguments."""
    yield from ("pods", "services", "secrets")
    flags = arguments(controller)
    if flags.get("--certificates", "managed") == "managed":
        yield "webhooks"
    if "--follow-builder" in flags:  # the chart sets it together with --follow
        yield "workloads"


def _check_controller(deployment: Mapping[str, Any]) -> CheckResult:
    result = _check_readiness("controller", deployment)
    has_leaders = arguments(deployment).get("--gossip") != "none"
    if result.severity is Severity.OK and has_leaders and _desired_replicas(deployment) < 2:
        message = f"{result.message}, so a leader group can lose data if its leader fails together with the controller"
        return note(message, "Set the Helm value controller.replicas to 2.")
    return result


def _check_readiness(role: str, deployment: Mapping[str, Any]) -> CheckResult:
    desired, ready = _desired_replicas(deployment), int(mapping(deployment, "status").get("readyReplicas") or 0)
    message = f"{role} {ready} of {desired} ready"
    if ready == 0:
        return failed(message)
    return note(message) if ready < desired else passed(message)


def _desired_replicas(deployment: Mapping[str, Any]) -> int:
    desired = mapping(deployment, "spec").get("replicas")
    return 1 if desired is None else int(desired)


def _image_tag(deployment: Mapping[str, Any]) -> str:
    """Return the tag of the first container's image, or "" if it has none."""
    image = str(next((container.get("image") for container in sequence(pod_spec(deployment), "containers")), ""))
    return image.partition("@")[0].rpartition("/")[2].partition(":")[2]


def _first_line(message: str) -> str:
    return truncate(message.partition("\n")[0], _MAX_MESSAGE_LENGTH)
