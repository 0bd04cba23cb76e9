"""Find out whether the API server lets the roles of an installation do their work.

The chart writes its table of permissions into an annotation of each Deployment (deploy/chart/templates/
_permissions.tpl). Each entry is put to the API server as a SubjectAccessReview, so it does not matter which object or
which authorizer has taken a permission away.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from itertools import product
from typing import Any, NamedTuple

import orjson

from webhook.common.commands import command
from webhook.common.kube.client import Client
from webhook.common.kube.errors import none_on_status
from webhook.common.kube.paths import path_to
from webhook.common.objects.raw import annotations_of, mapping, sequence, string
from webhook.common.text import join_names
from webhook.diagnosis.explain.installed import engine_settings, pod_spec
from webhook.diagnosis.queries import FailureLimit
from webhook.inject.annotations.shape import ListOf, MapOf, ObjectOf, type_problems

PERMISSIONS = "chart.habitat.sh/permissions"

_RULE = ObjectOf(dict.fromkeys(("apiGroups", "resources", "verbs", "resourceNames"), ListOf(str)))
_ANNOTATIONS = ObjectOf({PERMISSIONS: MapOf(MapOf(ListOf(_RULE)))}, frozenset({PERMISSIONS}))
_POD_RULES = {"teams": [{"apiGroups": [""], "resources": ["pods"], "verbs": ["list", "watch", "patch"]}]}
"""What the controller always needs. It is checked if a user has removed the table."""

_PARALLEL_REVIEWS = 8


class Permission(NamedTuple):
    """An action on a resource. An empty namespace means the whole cluster, and an empty name means any object."""

    verb: str
    group: str
    resource: str
    namespace: str = ""
    name: str = ""

    def __str__(self) -> str:
        return f"{self.verb} {self.resource}" + (f" in {self.namespace}" if self.namespace else "")


class Grant(NamedTuple):
    """A permission, and the name of the binding and of the role that should give it."""

    binding: str
    permission: Permission


@dataclass(frozen=True, slots=True)
class InstalledRole:
    """The webhook or the controller, as its Deployment describes it."""

    title: str
    deployment: Mapping[str, Any]

    @property
    def is_controller(self) -> bool:
        return self.title == "controller"

    @property
    def namespace(self) -> str:
        return string(mapping(self.deployment, "metadata"), "namespace")

    @property
    def account(self) -> str:
        return string(pod_spec(self.deployment), "serviceAccountName")

    @property
    def table(self) -> Mapping[str, Mapping[str, Any]] | None:
        """The rules by the name of their role and by their place, or None if the Deployment has no valid table."""
        try:
            table = orjson.loads(string(annotations_of(self.deployment), PERMISSIONS))
        except orjson.JSONDecodeError:
            return None
        return None if type_problems({PERMISSIONS: table}, "", _ANNOTATIONS) else dict(table)

    @property
    def cure(self) -> str:
        """How to restore the roles and their bindings."""
        if release := string(annotations_of(self.deployment), "meta.helm.sh/release-name"):
            upgrade = command("helm upgrade {} deploy/chart --namespace {} --reuse-values", release, self.namespace)
            return f"An administrator restores the roles with the chart of the installed version: `{upgrade}`."
        return "An administrator restores the roles by applying or syncing the manifests of the installation again."

    def grants(self, namespaces: Collection[str] | None) -> Iterator[Grant]:
        """Yield what the role needs. `namespaces` selects among those of watchNamespaces, and None selects all."""
        watched = sorted(engine_settings(self.deployment).watch_namespaces)
        teams = [name for name in watched if namespaces is None or name in namespaces] if watched else [""]
        places = {"cluster": [""], "own": [self.namespace], "teams": teams}
        table = self.table
        if table is None:
            table = {self.deployment["metadata"]["name"]: _POD_RULES} if self.is_controller else {}
        for binding, rules_by_place in table.items():
            for place, rules in rules_by_place.items():
                for namespace, rule in product(places.get(place, ()), rules):
                    yield from (Grant(binding, permission) for permission in _permissions(rule, namespace))


@dataclass(frozen=True, slots=True)
class Lockout:
    """Something that a role cannot do in one namespace, or anywhere if `namespace` is empty."""

    role: InstalledRole
    namespace: str
    message: str

    def stops_controller_in(self, namespace: str) -> bool:
        return self.role.is_controller and self.namespace in ("", self.role.namespace, namespace)


def find_lockouts(client: Client, roles: Iterable[InstalledRole], namespaces: Collection[str] | None) -> list[Lockout]:
    """Return one entry for each binding that does not do its work. Raises ApiError."""
    return [lockout for role in roles for lockout in _lockouts(client, role, namespaces)]


def missing_accounts(client: Client, roles: Iterable[InstalledRole]) -> list[Lockout]:
    """Return one entry for each role without its ServiceAccount. Its reviews pass, but its tokens are invalid."""
    missing = []
    for role in roles:
        path = path_to("/api/v1/namespaces", role.namespace, "serviceaccounts", role.account)
        if none_on_status(partial(client.get, path, metadata_only=True), 404) is None:
            message = f"the ServiceAccount {role.namespace}/{role.account} of the {role.title} is missing"
            missing.append(Lockout(role, "", message))
    return missing


def _permissions(rule: Mapping[str, Any], namespace: str) -> Iterator[Permission]:
    lists = (sequence(rule, key) for key in ("verbs", "apiGroups", "resources"))
    for verb, group, resource, name in product(*lists, sequence(rule, "resourceNames") or [""]):
        yield Permission(verb, group, resource, namespace, name)


def _lockouts(client: Client, role: InstalledRole, namespaces: Collection[str] | None) -> Iterator[Lockout]:
    grants = list(role.grants(namespaces))
    with ThreadPoolExecutor(_PARALLEL_REVIEWS) as pool:
        reviews = (partial(_is_allowed, client, role, grant.permission) for grant in grants)
        answers = list(pool.map(FailureLimit().call, reviews))
    denied: dict[tuple[str, str], dict[str, None]] = defaultdict(dict)
    for (binding, permission), is_allowed in zip(grants, answers, strict=True):
        if not is_allowed:
            denied[permission.namespace, binding][f"{permission.verb} {permission.resource}"] = None
    for (namespace, binding), actions in denied.items():
        place = f"in namespace {namespace}" if namespace else "across the cluster"
        source = f"the {'RoleBinding' if namespace else 'ClusterRoleBinding'} {binding}"
        message = f"{place}, the {role.title} lacks what {source} should grant: {join_names(list(actions))}"
        yield Lockout(role, namespace, message)


def _is_allowed(client: Client, role: InstalledRole, permission: Permission) -> bool:
    # These are the name and the groups of a token (kubernetes.io, "Authenticating", "Service account tokens").
    spec = {
        "user": f"system:serviceaccount:{role.namespace}:{role.account}",
        "groups": ["system:serviceaccounts", f"system:serviceaccounts:{role.namespace}", "system:authenticated"],
        "resourceAttributes": permission._asdict(),
    }
    review = {"apiVersion": "authorization.k8s.io/v1", "kind": "SubjectAccessReview", "spec": spec}
    response = client.create("/apis/authorization.k8s.io/v1/subjectaccessreviews", review)
    return mapping(response, "status").get("allowed") is True
