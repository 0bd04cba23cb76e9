"""Inject a pod with one container, and run it in the model of the Supervisor."""

from dataclasses import dataclass
from typing import Any

from testbed.samples.pods import a_pod
from testbed.supervisor.startup import Image, Ready, Running, container_named, predict_verdict
from webhook.inject.annotations.context import ONLY_DEFAULT_RING, InjectionContext
from webhook.inject.engine import inject
from webhook.inject.outcome import Outcome
from webhook.inject.patch import Pod, apply
from webhook.inject.reasons import Reason

IMAGE = Image(ident="core/web")

SHARED_RING = InjectionContext(implicit_rings=ONLY_DEFAULT_RING)
"""Binds to groups, and discovery dns, need a ring that other workloads are in."""


@dataclass(frozen=True)
class Injected:
    """A pod before and after its injection, the outcome, and the modeled Supervisor that runs in it."""

    before: Pod
    outcome: Outcome
    pod: Pod
    supervisor: Running

    @property
    def container(self) -> dict[str, Any]:
        return dict(container_named(self.pod, self.outcome.container))

    @property
    def labels(self) -> dict[str, str]:
        return dict(self.pod["metadata"]["labels"])

    def env(self, name: str) -> str:
        return self.supervisor.env[name]


def pod_of(container: dict[str, Any] | None = None, annotations: dict[str, str] | None = None, **spec: Any) -> Pod:
    """Return a pod of the service `web`. Annotations have no prefix, and an empty one is omitted."""
    chosen = {"service": "web", "license": "accept-no-persist"} | (annotations or {})
    return a_pod({name: value for name, value in chosen.items() if value}, spec=spec, **(container or {}))


def outcome_of(*parts: Any, **spec: Any) -> Outcome:
    """Inject `pod_of(…)`, and return the outcome."""
    return inject(pod_of(*parts, **spec), SHARED_RING)


def ready(*parts: Any, image: Image = IMAGE, **spec: Any) -> Injected:
    """Inject `pod_of(…)`, and assert that the service becomes healthy in the model."""
    pod = pod_of(*parts, **spec)
    outcome = inject(pod, SHARED_RING)
    assert outcome.reason is Reason.INJECTED, outcome.message()
    after = apply(pod, outcome.operations)
    verdict = predict_verdict(after, outcome.container, image)
    assert isinstance(verdict, Ready), (verdict, outcome.warnings)
    return Injected(pod, outcome, after, verdict.supervisor)


def args(*words: str) -> dict[str, Any]:
    return {"args": list(words)}


def env(**values: str) -> dict[str, Any]:
    return {"env": [{"name": name, "value": value} for name, value in values.items()]}
