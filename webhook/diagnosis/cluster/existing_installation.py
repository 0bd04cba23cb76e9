"""Keep `install` and `uninstall` from changing another installation, or a namespace that is not theirs."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from webhook.admission.policy.document import PolicyDocument
from webhook.admission.policy.policy import Policy
from webhook.admission.policy.reader import CONFIG_MAP_KEY, PolicyError
from webhook.common.kube.client import Client
from webhook.common.kube.errors import ApiError, ConfigError, none_on_status
from webhook.common.kube.kubeconfig import NoContextError
from webhook.common.kube.paths import path_to
from webhook.common.manifests.installation import POLICY_CONFIG_MAP
from webhook.common.objects.raw import annotations_of, mapping, sequence, string
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.terminal import note
from webhook.diagnosis.cluster.api_errors import describe_connection_error
from webhook.diagnosis.explain.entries import KINDS, LABEL
from webhook.diagnosis.explain.installed import DEPLOYMENTS, pod_spec
from webhook.diagnosis.queries import list_objects

ENFORCE_LABEL = "pod-security.kubernetes.io/enforce"

_NAME_LABEL, _NAME = "app.kubernetes.io/name", "habitat-webhook"
_HELM_RELEASE = "meta.helm.sh/release-name"
_TIMEOUT_SECONDS = 5.0

Object = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class ExistingInstallation:
    """What a cluster has of habitat-webhook, and the namespace that a command is about to use."""

    namespace_name: str
    namespace: Object | None
    policy: Object | None
    configurations: Sequence[Object]
    deployments: Sequence[Object]
    """These show an installation whose webhook configurations were deleted to turn injection off."""

    @property
    def helm_release(self) -> str:
        """The name of the Helm release that manages the installation, or ""."""
        releases = (annotations_of(item).get(_HELM_RELEASE) for item in (*self.configurations, *self.deployments))
        return next(filter(None, releases), "")

    @property
    def other_namespace(self) -> str:
        """The namespace of an installation elsewhere, or "". The one that the API server calls takes precedence."""
        namespaces = list(self._called_namespaces()) or [
            string(mapping(deployment, "metadata"), "namespace") for deployment in self.deployments
        ]
        return "" if self.namespace_name in namespaces else next(iter(namespaces), "")

    @property
    def manages_namespace(self) -> bool:
        """Whether the namespace is new, or still has the labels that an installation gave it."""
        labels = mapping(mapping(self.namespace or {}, "metadata"), "labels")
        return self.namespace is None or (labels.get(_NAME_LABEL), labels.get(ENFORCE_LABEL)) == (_NAME, "restricted")

    @property
    def pull_secrets(self) -> list[str]:
        """The names of the pull secrets that the installation uses."""
        pods = map(pod_spec, self.deployments)
        return sorted({string(secret, "name") for pod in pods for secret in sequence(pod, "imagePullSecrets")})

    @property
    def has_policy(self) -> bool:
        """Whether there is a policy that is not empty. An invalid one counts, because a user wrote it."""
        text = string(mapping(self.policy or {}, "data"), CONFIG_MAP_KEY)
        try:
            return bool(text) and Policy.from_bytes(text.encode()).document != PolicyDocument()
        except PolicyError:
            return True

    def _called_namespaces(self) -> Iterator[str]:
        for configuration in self.configurations:
            for webhook in sequence(configuration, "webhooks"):
                if namespace := string(mapping(mapping(webhook, "clientConfig"), "service"), "namespace"):
                    yield namespace


def read_existing(kubeconfig: Path | None, context: str, namespace: str) -> ExistingInstallation | None:
    """Read the existing installation, or return None if the user has no cluster. Raises CommandError."""
    try:
        with closing(Client.connect(kubeconfig, context=context, as_user=True)) as client:

            def get(*path: str) -> Object | None:
                url = path_to("/api/v1/namespaces", namespace, *path)
                return none_on_status(lambda: client.get(url, seconds=_TIMEOUT_SECONDS), 404)

            return ExistingInstallation(
                namespace,
                get(),
                get("configmaps", POLICY_CONFIG_MAP),
                list(list_objects(client, KINDS["MutatingWebhookConfiguration"], LABEL)),
                none_on_status(lambda: list(list_objects(client, DEPLOYMENTS, LABEL)), 403) or [],
            )
    except (ConfigError, ApiError) as error:
        reason = describe_connection_error(error) if isinstance(error, ApiError) else str(error)
        problem = f"the cluster was not checked for an existing installation: {reason}"
        if isinstance(error, NoContextError) and not (error.has_contexts or kubeconfig or context):
            note(problem)
            return None
        raise CommandError(f"{problem}\nNothing was printed. To skip this check, add --offline.") from None
