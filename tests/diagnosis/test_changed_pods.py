"""Test that pods are not stale after other tools have changed them."""

from collections.abc import Callable
from typing import Any

import pytest

from testbed.samples import other_webhooks
from testbed.samples.pods import a_pod, in_shop, patched, with_redis
from webhook.diagnosis.explain.explanation import compare_with_new_injection

Pod = dict[str, Any]


def running_pod() -> Pod:
    annotations = with_redis(files_secret="f", config_map="c", config_update="rollout")
    return patched(a_pod(annotations, resources={"requests": {"cpu": "100m"}}), in_shop())


def reorder(pod: Pod) -> None:
    other_webhooks.add_agent(pod)
    other_webhooks.add_proxy(pod)
    for parent in (pod["spec"], *pod["spec"]["containers"], *pod["spec"]["initContainers"]):
        for name in ("containers", "initContainers", "volumes", "env", "ports", "volumeMounts"):
            parent.get(name, []).reverse()


def annotate(name: str, value: str) -> Callable[[Pod], None]:
    return lambda pod: pod["metadata"]["annotations"].update({f"cluster-autoscaler.kubernetes.io/{name}": value})


CHANGES: dict[str, Callable[[Pod], None]] = {
    "resized": lambda pod: pod["spec"]["containers"][0].update(resources={"requests": {"cpu": "250m"}}),
    "another image": lambda pod: pod["spec"]["containers"][0].update(image="core/redis:8"),
    "all images mirrored": other_webhooks.mirror_images,
    "ephemeral container": lambda pod: pod["spec"].update(ephemeralContainers=[{"name": "redis", "image": "i"}]),
    "reordered": reorder,
    "safe to evict": annotate("safe-to-evict", "true"),
    "other evictable volumes": annotate("safe-to-evict-local-volumes", "cache"),
    "no evictable volumes": lambda pod: pod["metadata"]["annotations"].pop(
        "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"
    ),
}


@pytest.mark.parametrize("change", CHANGES.values(), ids=CHANGES)
def test_changed_pod_differs_from_a_new_injection_only_if_its_settings_do(change: Callable[[Pod], None]) -> None:
    pod = running_pod()
    change(pod)
    assert compare_with_new_injection(pod, in_shop()).differences == ()
    assert compare_with_new_injection(pod, in_shop(group="green")).differences


def test_resized_pod_differs_if_its_init_container_would_do_something_else() -> None:
    pod = running_pod()
    CHANGES["resized"](pod)
    pod["metadata"]["annotations"]["habitat.sh/config-update"] = "live"
    assert compare_with_new_injection(pod, in_shop()).differences
