"""Run `new` and the engine, so that the model's workloads have the probes, budgets, and replication that users get."""

import tomllib
from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import cache
from typing import Any

from testbed.rings.model.apiserver import PORT
from testbed.samples.pods import injected
from testbed.supervisor.running import service
from webhook.common.names.keys import PREFIX
from webhook.common.plans.catalog import find_plan
from webhook.inject.lifecycle import DEFAULT_GRACE_SECONDS
from webhook.inject.membership import FENCED_AFTER_LABEL, UNHEALTHY_AFTER_LABEL
from webhook.inject.patch import apply
from webhook.packages.generator.existing import Existing
from webhook.packages.generator.flags import workload_options
from webhook.packages.generator.generate import render
from webhook.packages.images.habitat.description import Description
from webhook.packages.images.habitat.ports import Port
from webhook.packages.images.habitat.release import Package, Release

OWN_PACKAGE, REDIS, POSTGRESQL = "acme/web/1.0.0", "core/redis/7.0.0", "core/postgresql15/15.0"

_OWN_COMMAND = "caught-up"
_REPLICATION_CHECKS = (_OWN_COMMAND, "master_link_status:up")
_REDIS_MAX_LAG_SECONDS, _REDIS_ROUNDING_SECONDS = 10, 2
"""`refreshGoodSlavesCount` in Redis' src/replication.c compares whole seconds, once a second."""


@dataclass(frozen=True, slots=True)
class Manifests:
    """What one line of `new` has printed for an empty namespace. The pod is injected."""

    timing_labels: Mapping[str, str]
    """The labels with the times that the controller allows a leader."""
    container: Mapping[str, Any]
    grace_seconds: int
    asks_supervisor: bool
    """Whether the readiness probe is the injected one. A command asks the service instead."""
    budget: Mapping[str, Any] | None
    """The spec of the PodDisruptionBudget."""
    config: str
    """The value of habitat.sh/config."""
    default_toml: str
    """The defaults of the hooks that `new` has printed, if any."""

    @property
    def checks_replication(self) -> bool:
        """Whether the readiness command passes for a follower only when that has caught up."""
        return any(word in str(self.container.get("readinessProbe")) for word in _REPLICATION_CHECKS)

    def configure(self, package: service.Package) -> service.Package:
        """Return how a package that is like Redis or PostgreSQL behaves with the printed settings."""
        settings = tomllib.loads(self.default_toml) | tomllib.loads(self.config)
        if package.fenced_by_followers:
            return replace(package, synchronous=settings.get("synchronous", False))
        max_lag = settings.get("min-slaves-max-lag", _REDIS_MAX_LAG_SECONDS)
        needs_follower = settings.get("min-slaves-to-write") and max_lag
        return replace(package, fenced_after=max_lag + _REDIS_ROUNDING_SECONDS if needs_follower else 0)


@cache
def manifests(
    ident: str,
    *,
    replicas: int,
    elects_leader: bool,
    has_claims: bool,
    ready_command: bool,
    stateless: bool,
    unhealthy_after: int = 0,
) -> Manifests:
    """Return the result of a line with these flags, even of one that `new` accepts only for a running workload."""
    origin, name, version = ident.split("/")
    description = Description(
        package=Package(origin, name),
        release=Release(version, "20260101000000"),
        target="x86_64-linux",
        ports=(Port(PORT, "port", is_guess=ident == OWN_PACKAGE),),
        binds={},
        optional_binds={},
        config={},
        default_toml="",
        user="hab",
        is_service=True,
        hooks=frozenset({"run"}),
    )
    flags = workload_options(
        description,
        name="",
        image="registry.example.com",
        repository="",
        topology="leader" if elects_leader else "standalone",
        clustered=False,
        replicas=replicas,
        recommended=None,
        plan=find_plan(description.plan_name, version),
        storage="1Gi" if has_claims else "none",
        ready_command=_OWN_COMMAND if ready_command and ident == OWN_PACKAGE else "",
        license=True,
        var_flag=None,
        binds=(),
    )
    workload, *others = render(description, flags, Existing()).documents
    pod = {"apiVersion": "v1", "kind": "Pod", **workload["spec"]["template"]}
    if stateless:
        pod["metadata"]["annotations"][PREFIX + "stateless"] = "true"
    if unhealthy_after:
        pod["metadata"]["annotations"][PREFIX + "leader-unhealthy-after"] = str(unhealthy_after)
    if has_claims:  # The StatefulSet's controller adds this.
        pod["spec"].setdefault("volumes", []).append({"name": "data", "persistentVolumeClaim": {"claimName": "data"}})
    container, outcome = injected(pod)
    labels = apply(pod, outcome.operations)["metadata"]["labels"]
    return Manifests(
        timing_labels={name: labels[name] for name in (FENCED_AFTER_LABEL, UNHEALTHY_AFTER_LABEL) if name in labels},
        container=container,
        grace_seconds=pod["spec"].get("terminationGracePeriodSeconds", DEFAULT_GRACE_SECONDS),
        asks_supervisor="readinessProbe" not in pod["spec"]["containers"][0],
        budget=next((other["spec"] for other in others if other["kind"] == "PodDisruptionBudget"), None),
        config=pod["metadata"]["annotations"].get(PREFIX + "config", ""),
        default_toml="".join(other.get("data", {}).get("default.toml", "") for other in others),
    )
