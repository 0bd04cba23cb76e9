"""Read the installed webhook: its entries, its settings, and its policy."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

from webhook import __version__
from webhook.admission.policy.reader import PolicyError
from webhook.common.findings.doctor_codes import DoctorCode
from webhook.common.findings.links import DOCS_URL
from webhook.common.findings.ring_codes import RingCode
from webhook.common.kube.client import Client
from webhook.common.kube.errors import ApiError
from webhook.common.runtime.build import commit, version_text
from webhook.common.runtime.errors import CommandError
from webhook.diagnosis.check.dry_run import NOT_RUN, DryRunOutcome, DryRunResult
from webhook.diagnosis.check.snapshot import ClusterSnapshot
from webhook.diagnosis.cluster.api_errors import api_errors
from webhook.diagnosis.explain.entries import LABEL, WebhookEntry
from webhook.diagnosis.explain.explanation import Explanation, Result
from webhook.diagnosis.explain.installation_context import DEFAULT_INSTALLATION, InstallationContext
from webhook.diagnosis.explain.installed import shipped_entries


@dataclass(frozen=True, slots=True)
class Installation:
    """An installed webhook, as far as the user can read it."""

    entries: Sequence[WebhookEntry]
    context: InstallationContext
    notes: tuple[str, ...] = ()
    """A note for the user about everything that had to be assumed."""

    dry_run: DryRunResult = NOT_RUN
    injects_like_webhook: bool | None = None
    """Whether this command injects what the webhook injects, or None if that is unknown."""

    context_is_incomplete: bool = False
    """Whether the webhook's settings or its policy could not be read."""

    is_assumed: bool = False
    """Whether the entries are those of a default installation, because the real ones could not be read."""

    def corrected(self, explanation: Explanation) -> Explanation:
        """Return an explanation without the injection that it expects, if the test pod disproves the assumptions."""
        is_disproved = self.is_assumed and self.dry_run.outcome is DryRunOutcome.UNCHANGED
        is_expected = explanation.result is Result.INJECTED or explanation.code == DoctorCode.SLIPPED_THROUGH.code
        if not (is_disproved and is_expected and explanation.subject.namespace == self.dry_run.namespace):
            return explanation
        kind, message = RingCode.NOT_INJECTED_HERE, f"A test pod in namespace {self.dry_run.namespace} is not injected."
        return replace(
            explanation,
            result=Result.LEFT_ALONE,
            code=kind.code,
            message=message,
            advice=kind.advice,
            verdicts=(),
            injected_parts={},
        )

    @property
    def version_mismatch(self) -> str:
        """A message if the webhook and this command inject different settings, and otherwise ""."""
        if self.injects_like_webhook is not False:
            return ""
        own, running = version_text(__version__, commit()), self.dry_run.webhook_version
        return f"the webhook (version {running}) and this command (version {own}) inject different settings"


def read_installation(client: Client, test_namespace: str = "", *, assume_defaults: bool = False) -> Installation:
    """Read the installation, and create a test pod in `test_namespace` as a dry run. Raises CommandError.

    With `assume_defaults`, a user who cannot list webhook configurations gets those that this version ships.
    """
    snapshot = ClusterSnapshot(client, test_namespace=test_namespace)
    with api_errors(client, "list webhook configurations", "; `habitat-webhook status` does not need it"):
        try:
            entries = snapshot.entries
        except ApiError as error:
            if error.status != 403 or not assume_defaults:
                raise
            note = (
                "you lack permission to list webhook configurations, so an installation with default settings and "
                "without a policy is assumed; use --webhooks FILE and --policy FILE to override that"
            )
            return Installation(shipped_entries(), DEFAULT_INSTALLATION, (note,), snapshot.dry_run, is_assumed=True)
    if not snapshot.configurations:
        raise CommandError(
            f"habitat-webhook is not installed in this cluster: no webhook configuration has the label {LABEL}. "
            f"Install it: {DOCS_URL}/install.md"
        )
    with api_errors(client, "read the settings of the webhook, and create a test pod as a dry run"):
        return _read_settings(snapshot, entries)


def _read_settings(snapshot: ClusterSnapshot, entries: Sequence[WebhookEntry]) -> Installation:
    """Read as much of the webhook's settings and policy as the user's permissions allow."""
    dry_run, partial_context = snapshot.dry_run, DEFAULT_INSTALLATION
    try:
        partial_context = snapshot.context_without_policy
        context, injects_like_webhook = snapshot.context, snapshot.injects_like_webhook
    except PolicyError as error:
        note = f"the policy of the cluster is invalid, and an older one may be in force: {error}"
    except ApiError as error:
        if error.status != 403:
            raise
        unread = (
            "the settings and the policy of the webhook" if partial_context is DEFAULT_INSTALLATION else "the policy"
        )
        note = f"you lack permission to read {unread}: {error.message}; use --policy FILE to provide a policy"
    else:
        no_deployment = "the cluster has no Deployment of the webhook: default settings without a policy are assumed"
        notes = (no_deployment,) if snapshot.admission is None else ()
        return Installation(entries, context, notes, dry_run, injects_like_webhook)
    return Installation(entries, partial_context, (note,), dry_run, context_is_incomplete=True)
