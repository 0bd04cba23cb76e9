"""Small pods for tests, and the result of injecting into them."""

from typing import Any

from webhook.inject.annotations.context import InjectionContext, Layer, Rules
from webhook.inject.engine import inject
from webhook.inject.outcome import Outcome
from webhook.inject.patch import Pod, apply


def a_pod(annotations: dict[str, str] | None = None, /, *, spec: dict[str, Any] | None = None, **container: Any) -> Pod:
    """Return a pod with one container, `app`. Annotations have no prefix, and keywords are fields of the container."""
    chosen = with_redis() if annotations is None else annotations
    prefixed = {name if "/" in name else f"habitat.sh/{name}": value for name, value in chosen.items()}
    app = {"name": "app", "image": "core/redis:7", **container}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "p", "annotations": prefixed},
        "spec": {"containers": [app]} | (spec or {}),
    }


def with_redis(**annotations: str) -> dict[str, str]:
    """Return the annotations of a working pod, plus the given ones. Underscores in their names stand for dashes."""
    more = {name.replace("_", "-"): value for name, value in annotations.items()}
    return {"service": "redis", "license": "accept-no-persist"} | more


def left_open(pod: Pod) -> Pod:
    """Return a copy of a pod with `gateway-auth: none`. It gets HTTP probes, and may query its gateway itself."""
    annotations = pod["metadata"]["annotations"] | {"habitat.sh/gateway-auth": "none"}
    return pod | {"metadata": pod["metadata"] | {"annotations": annotations}}


def variable(name: str, value: str) -> dict[str, str]:
    return {"name": name, "value": value}


def from_secret(name: str, **more: Any) -> dict[str, Any]:
    """Return a variable whose value is not in the pod."""
    return {"name": name, "valueFrom": {"secretKeyRef": {"name": "s", "key": "k", **more}}}


def in_shop(**defaults: str) -> InjectionContext:
    """Return the context of a namespace with these defaults. Underscores in their names stand for dashes."""
    values = {name.replace("_", "-"): value for name, value in defaults.items()}
    return InjectionContext(namespace="shop", rules=Rules(defaults=(Layer("namespace shop", values),)))


def patched(pod: Pod, context: InjectionContext | None = None) -> Pod:
    """Return the pod with the operations of an injection applied."""
    return apply(pod, inject(pod, context).operations)


def injected(pod: Pod, context: InjectionContext | None = None) -> tuple[dict[str, Any], Outcome]:
    """Assert that a pod is injected, and return the resulting target container and the outcome."""
    outcome = inject(pod, context)
    assert outcome.reason.code == "Injected", (outcome.reason, outcome.message())
    after = apply(pod, outcome.operations)
    containers = [*after["spec"]["containers"], *after["spec"].get("initContainers", [])]
    return next(c for c in containers if c["name"] == outcome.container), outcome


def problems(pod: Pod) -> list[str]:
    """Assert that a pod is invalid, and return its problems as text."""
    outcome = inject(pod)
    assert outcome.reason.code == "Invalid", outcome.reason
    assert not outcome.operations
    return [str(p) for p in outcome.problems]


def env(container: dict[str, Any]) -> dict[str, Any]:
    """Return the value, or else the valueFrom object, of each variable by name."""
    return {v["name"]: v.get("value", v.get("valueFrom")) for v in container.get("env", [])}


def mounts(container: dict[str, Any]) -> dict[str, str]:
    """Return the name of the volume at each mount path."""
    return {m["mountPath"]: m["name"] for m in container.get("volumeMounts", [])}
