"""The checks that `habitat-webhook check --pre` runs before an installation."""

import orjson

from webhook.common.findings.check_codes import CheckCode
from webhook.common.findings.links import DOCS_URL
from webhook.common.kube.errors import ApiError
from webhook.common.objects.raw import mapping, sequence
from webhook.diagnosis.access import Permission
from webhook.diagnosis.check.checks import ADMISSION_GROUP, api_server, clock
from webhook.diagnosis.check.framework import CheckResult, check, failed, note, passed
from webhook.diagnosis.check.snapshot import ClusterSnapshot
from webhook.diagnosis.explain.entries import KINDS
from webhook.diagnosis.explain.installed import SHIPPED, version_of
from webhook.diagnosis.queries import list_objects

_RBAC_GROUP = "rbac.authorization.k8s.io"
NAMESPACED = (
    ("", "configmaps"),
    ("", "resourcequotas"),
    ("", "serviceaccounts"),
    ("", "services"),
    ("apps", "deployments"),
    ("networking.k8s.io", "networkpolicies"),
    ("policy", "poddisruptionbudgets"),
    (_RBAC_GROUP, "rolebindings"),
    (_RBAC_GROUP, "roles"),
)
CLUSTER_WIDE = (
    (ADMISSION_GROUP, "mutatingwebhookconfigurations"),
    (ADMISSION_GROUP, "validatingadmissionpolicies"),
    (ADMISSION_GROUP, "validatingadmissionpolicybindings"),
    (ADMISSION_GROUP, "validatingwebhookconfigurations"),
    (_RBAC_GROUP, "clusterrolebindings"),
    (_RBAC_GROUP, "clusterroles"),
)
"""The API groups and resources in deploy/install.yaml, except the namespace. A test compares both lists with it."""

_NAME = "habitat-webhook"


@check(CheckCode.INSTALL_PERMISSIONS)
def install_permissions(snapshot: ClusterSnapshot) -> CheckResult:
    required = [Permission("create", "", "namespaces")]
    required += [Permission("create", group, resource, snapshot.namespace) for group, resource in NAMESPACED]
    required += [Permission("create", group, resource) for group, resource in CLUSTER_WIDE]
    missing = snapshot.missing_permissions(required)
    if missing:
        return failed(f"you lack permission to {', '.join(missing)}")
    if snapshot.missing_permissions([Permission("escalate", _RBAC_GROUP, "clusterroles")]):
        return note("you can create roles only with permissions that you have yourself")
    return passed(f"you can create all {len(required)} kinds of objects")


@check(CheckCode.ADMISSION_API)
def admission_api(snapshot: ClusterSnapshot) -> CheckResult:
    resources = {raw["name"] for raw in sequence(snapshot.client.get(f"/apis/{ADMISSION_GROUP}/v1"), "resources")}
    if "validatingadmissionpolicies" not in resources:
        return failed("the API server has no ValidatingAdmissionPolicy v1")
    for raw in orjson.loads(SHIPPED.read_bytes()):
        body = raw | {"metadata": {"generateName": f"{_NAME}-check-"}}
        try:
            accepted = snapshot.client.create(KINDS[raw["kind"]], body, dry_run=True)
        except ApiError as error:
            if error.status not in (400, 422):
                raise
            return failed(f"the API server refuses the {raw['kind']}: {error.message}")
        for sent, returned in zip(sequence(raw, "webhooks"), sequence(accepted, "webhooks"), strict=True):
            if sent.get("matchConditions") != returned.get("matchConditions"):
                return failed("the API server ignores matchConditions")
    return passed("the API server accepts the webhook configurations (a dry run: they were not stored)")


@check(CheckCode.EXISTING)
def existing(snapshot: ClusterSnapshot) -> CheckResult:
    taken = [
        f"{resource}/{name}"
        for group, resource in CLUSTER_WIDE
        for raw in list_objects(snapshot.client, f"/apis/{group}/v1/{resource}", metadata_only=True)
        if (name := raw["metadata"]["name"]).startswith(_NAME)
        and mapping(raw["metadata"], "labels").get("app.kubernetes.io/name") != _NAME
    ]
    if taken:
        return failed(f"another program created {', '.join(taken)}")
    if snapshot.admission is not None:
        version = version_of(snapshot.admission) or "unknown"
        return note(
            f"version {version} is already installed in namespace {snapshot.namespace}",
            f"To upgrade it, see {DOCS_URL}/upgrade-uninstall.md",
        )
    if snapshot.configurations:
        return note(
            "webhook configurations of an earlier installation exist, without a Deployment",
            f"Installing replaces them. To remove them, see {DOCS_URL}/upgrade-uninstall.md",
        )
    return passed("no earlier installation, and no object with one of its names")


CHECKS = (api_server, clock, install_permissions, admission_api, existing)
