"""Test that pods that missed their injection are counted and reported to their owners, but not changed."""

import json
from functools import partial
from pathlib import Path

from testbed.rings.installation import Installation, bare_pod, deployment
from testbed.rings.observing import events, leading, wait_for_event
from tests.support.kubelet_events import NO_SHELL, NOT_RUNNING, probe_event
from webhook.controller.uninjected import NOTE

DISABLED = {"habitat.sh/injection": "disabled"}


POLICY = """
apiVersion: policy.habitat.sh/v1
kind: Policy
rules:
  - name: left-alone
    match: {podSelector: {matchLabels: {app: left-alone}}}
    inject: never
"""


def test_uninjected_pods_that_request_injection_are_counted_and_reported(rings: Installation, tmp_path: Path) -> None:
    (tmp_path / "policy.yaml").write_text(POLICY)
    with leading(rings, "--injection-check=0.5", f"--policy={tmp_path / 'policy.yaml'}") as process:
        rings.wait("a first count", lambda: process.metric("pods_not_injected") >= 0)
        others = process.metric("pods_not_injected")
        with rings.cluster.namespace(labels=DISABLED) as namespace:
            rings.cluster.apply(json.dumps(deployment(namespace, "early", 3)))
            by_hand = deployment(namespace, "by-hand", 1)
            by_hand["spec"]["template"]["spec"]["containers"][0]["command"] = ["hab", "sup", "run"]
            opted_out = deployment(namespace, "out", 1, inject="false")
            left_alone = deployment(namespace, "left-alone", 1)
            for other in (by_hand, opted_out, left_alone):
                rings.cluster.apply(json.dumps(other))
            rings.wait("all pods", lambda: len(rings.pods(namespace, "")) == 6)
            rings.cluster.kubectl("label", "namespace", namespace, "habitat.sh/injection=enabled", "--overwrite")
            rings.wait("three to be counted", lambda: process.metric("pods_not_injected") == others + 3)
            event = wait_for_event(rings, namespace, "SlippedThrough", "ReplicaSet")
            assert (event["note"], event["type"]) == (NOTE, "Warning")
            assert event["regarding"]["name"].startswith("early-")

            rings.cluster.kubectl("rollout", "restart", "deployment/early", "-n", namespace)
            rings.wait("none to be left", lambda: process.metric("pods_not_injected") == others)
            assert len(rings.pods(namespace)) == 3


def test_pod_without_a_shell_gets_an_event_that_names_the_annotation(rings: Installation, namespace: str) -> None:
    container = {"name": "main", "image": "app", "imageID": "", "ready": False, "restartCount": 0, "started": False}
    status = json.dumps({"status": {"containerStatuses": [container | {"state": {"running": {}}}]}})
    kubectl = partial(rings.cluster.kubectl, f"--namespace={namespace}")
    for name, message in {"a-slow": NOT_RUNNING, "b-no-shell": NO_SHELL}.items():
        manifest = bare_pod(name)
        manifest["metadata"]["namespace"] = namespace
        manifest["spec"]["schedulerName"] = "none"  # so that no simulated kubelet writes its status
        rings.cluster.apply(json.dumps(manifest))
        kubectl("patch", "pod", name, "--subresource=status", "--type=merge", f"--patch={status}")
        rings.cluster.apply(json.dumps(probe_event(rings.cluster.get("pod", name, "-n", namespace), message)))
    with leading(rings, "--injection-check=0.5"):
        wait_for_event(rings, namespace, "StartupProbeFails", "Pod", note="habitat.sh/entrypoint")
    assert {event["regarding"]["name"] for event in events(rings, namespace, "StartupProbeFails", "Pod")} == {
        "b-no-shell"
    }
