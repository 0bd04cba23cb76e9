"""Read what the checks need from a cluster. Each part is read once, when it is first used."""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from functools import cached_property
from typing import Any

from webhook.admission.policy.policy import Policy
from webhook.admission.policy.reader import PolicyError
from webhook.common.kube.client import Client
from webhook.common.kube.errors import none_on_status
from webhook.common.names.installation import DEFAULT_NAMESPACE
from webhook.common.objects import implicit_rings, keyless
from webhook.common.objects.raw import mapping
from webhook.common.runtime.build import is_same_build
from webhook.diagnosis.access import InstalledRole, Permission
from webhook.diagnosis.certificates import CertificateReport, examine_certificates
from webhook.diagnosis.check.architecture import incompatible_nodes
from webhook.diagnosis.check.dry_run import DryRunResult, create_test_pod
from webhook.diagnosis.explain import installed
from webhook.diagnosis.explain.entries import KINDS, LABEL, WebhookEntry, watched_namespaces, webhook_entries
from webhook.diagnosis.explain.explanation import compare_with_new_injection
from webhook.diagnosis.explain.installation_context import DEFAULT_INSTALLATION, InstallationContext
from webhook.diagnosis.explain.resources import DEPLOYMENT
from webhook.diagnosis.queries import FailureLimit, labeled_namespaces, list_objects, read_namespace
from webhook.inject.namespaces import Namespace

Object = dict[str, Any]


class ClusterSnapshot:
    """The state of a cluster, read lazily. Every property and method can raise ApiError.

    `namespace` is the installation's, and defaults to that of the webhook's Deployment. `test_namespace` is where the
    test pod is created, and defaults to a namespace that is enabled for injection.
    """

    def __init__(self, client: Client, namespace: str = "", test_namespace: str = "") -> None:
        self.client, self.limit = client, FailureLimit()
        self._namespace = namespace
        self._test_namespace = test_namespace

    @cached_property
    def version(self) -> Object:
        """The API server's version information."""
        return self.client.get("/version")

    @cached_property
    def clock_skew(self) -> float | None:
        """The number of seconds that the local clock is ahead of the API server's, or None if unknown."""
        server_time = self.client.clock() if self.version else None  # the client learns the time from a response
        return None if server_time is None else (datetime.now(UTC) - server_time).total_seconds()

    @cached_property
    def configurations(self) -> list[Object]:
        """The installation's mutating and validating webhook configurations."""
        return [raw | {"kind": kind} for kind, path in KINDS.items() for raw in list_objects(self.client, path, LABEL)]

    @cached_property
    def entries(self) -> Sequence[WebhookEntry]:
        """The webhook entries of all configurations."""
        return webhook_entries(self.configurations)

    @cached_property
    def admission(self) -> Object | None:
        """The webhook's Deployment, if it exists."""
        return self._find_deployment(installed.ADMISSION_SELECTOR)

    @cached_property
    def controller(self) -> Object | None:
        """The controller's Deployment, if it exists."""
        return self._find_deployment(installed.CONTROLLER_SELECTOR)

    @cached_property
    def incompatible_nodes(self) -> list[str]:
        """The nodes whose architecture is known to keep pods of the installation from running."""
        return incompatible_nodes(self.client, self.namespace)

    @cached_property
    def roles(self) -> list[InstalledRole]:
        """The roles that have a Deployment with a ServiceAccount."""
        roles = (InstalledRole("controller", self.controller or {}), InstalledRole("webhook", self.admission or {}))
        return [role for role in roles if role.account]

    @cached_property
    def namespace(self) -> str:
        """The namespace of the installation."""
        if self._namespace:
            return self._namespace
        deployment = none_on_status(lambda: self.admission, 403)
        return str(mapping(deployment or {}, "metadata").get("namespace") or DEFAULT_NAMESPACE)

    @cached_property
    def certificates(self) -> CertificateReport:
        """The report on the Secrets that the controller's arguments name."""
        arguments = installed.arguments(self.controller or {})
        ca_secret = arguments.get("--ca-secret", "habitat-webhook-ca")
        tls_secret = arguments.get("--tls-secret", "habitat-webhook-tls")
        return examine_certificates(self.client, self.namespace, ca_secret, tls_secret)

    @cached_property
    def policy(self) -> bytes | None:
        """The text of the policy, or None if there is none."""
        return installed.policy_text(self.client, self.namespace, self.admission) if self.admission else None

    @cached_property
    def dry_run(self) -> DryRunResult:
        """The result of creating the test pod."""
        return create_test_pod(self.client, self.test_namespace)

    @cached_property
    def context_without_policy(self) -> InstallationContext:
        """The settings in the webhook's Deployment, or the defaults if there is no Deployment."""
        if self.admission is None:
            return DEFAULT_INSTALLATION
        return InstallationContext(
            installed.engine_settings(self.admission), ignores_namespaces=not installed.reads_namespaces(self.admission)
        )

    @cached_property
    def context(self) -> InstallationContext:
        """The webhook's settings, its policy, and its lists of rings. Raises PolicyError."""
        lists = installed.ring_lists(self.client, self.namespace, self.admission) if self.admission else {}
        policy = None if self.policy is None else Policy.from_bytes(self.policy, "the policy")
        return replace(
            self.context_without_policy,
            policy=policy,
            keyless_rings=keyless.read(lists) or frozenset(),
            implicit_rings=implicit_rings.read(lists) or {},
        )

    @cached_property
    def injects_like_webhook(self) -> bool | None:
        """Whether this program injects the test pod exactly as the webhook did, or None if that is unknown."""
        dry_run, record = self.dry_run, self.dry_run.record
        if record is None:
            return None
        if is_same_build(record.commit):
            return True
        namespace = none_on_status(lambda: read_namespace(self.client, dry_run.namespace), 403)
        try:
            installation = self.context
        except PolicyError:
            return None
        if namespace is None:
            return None
        context = installation.webhook_context(dry_run.namespace, Namespace.from_object(namespace), dry_run.pod)
        comparison = compare_with_new_injection(dry_run.pod, context)
        return comparison.differences == () and comparison.new_digest == record.digest

    @cached_property
    def test_namespace(self) -> str:
        """The namespace in which the test pod is created."""
        if self._test_namespace:
            return self._test_namespace
        watched = none_on_status(lambda: watched_namespaces(self.entries), 403)
        labeled = none_on_status(lambda: labeled_namespaces(self.client), 403) or []
        candidates = [name for name in labeled if not watched or name in watched]
        return next(iter(candidates or sorted(watched or ())), "default")

    def is_allowed(self, permission: Permission) -> bool:
        """Return whether the user has a permission, as `kubectl auth can-i` would."""
        review = {
            "apiVersion": "authorization.k8s.io/v1",
            "kind": "SelfSubjectAccessReview",
            "spec": {"resourceAttributes": permission._asdict()},
        }
        response = self.client.create("/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", review)
        return mapping(response, "status").get("allowed") is True

    def missing_permissions(self, required: Iterable[Permission]) -> list[str]:
        """Describe the permissions that the user lacks."""
        return [str(permission) for permission in required if not self.is_allowed(permission)]

    def _find_deployment(self, labels: str) -> Object | None:
        return next(list_objects(self.client, DEPLOYMENT.collection(self._namespace), labels), None)
