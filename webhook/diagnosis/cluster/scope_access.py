"""Check that the namespaces that a command has selected can be read."""

from contextlib import AbstractContextManager
from dataclasses import dataclass

from webhook.common.kube.client import Client
from webhook.common.kube.errors import none_on_status
from webhook.common.runtime.errors import CommandError
from webhook.diagnosis.cluster.api_errors import api_errors
from webhook.diagnosis.cluster.reads import Reads
from webhook.diagnosis.queries import collection_path, read_namespace
from webhook.diagnosis.status.report import Scope
from webhook.rings.core.pods import SELECTOR


@dataclass(frozen=True, slots=True)
class ScopeAccess:
    """The user's access to the core resources of a scope."""

    client: Client
    reads: Reads
    scope: Scope

    def path(self, resource: str) -> str:
        """Return the path of a collection of the core API within the scope."""
        return collection_path("/api/v1", resource, self.scope.namespace)

    def may_list(self, resource: str) -> bool:
        """Return whether the user can list a core resource within the scope."""
        with self.list_errors(resource):
            return none_on_status(lambda: next(self.client.list(self.path(resource), limit=1)), 403) is not None

    def require_pod_access(self) -> None:
        """Raise CommandError if pods cannot be listed."""
        with self.list_errors("pods"):
            next(self.client.list(self.path("pods"), labels=SELECTOR, limit=1))

    def require_namespace(self) -> None:
        """Raise CommandError if the namespace does not exist, which a list request does not reveal."""

        def is_missing() -> bool:
            return none_on_status(lambda: read_namespace(self.client, self.scope.namespace), 404) is None

        is_known_missing = self.reads.get("namespaces", "missing", is_missing) if self.scope.namespace else False
        if is_known_missing:
            raise CommandError(f"there is no namespace {self.scope.namespace}")

    def list_errors(self, resource: str) -> AbstractContextManager[None]:
        location, advice = f"namespace {self.scope.namespace}", " list and watch pods and Services"
        if not self.scope.namespace:
            location, advice = "all namespaces", advice + ", or select one namespace with -n NAME"
        return api_errors(self.client, f"list the {resource} of {location}", advice)
