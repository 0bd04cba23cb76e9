"""A real API server accepts injected pods that a later webhook has changed."""

from __future__ import annotations

import pytest

from testbed.controlplane.manifests import annotated_pod
from testbed.processes.admission import dry_run
from testbed.samples import other_webhooks as others
from testbed.servers.later_webhook import later_webhook
from webhook.inject import startup

ANNOTATIONS = {"habitat.sh/package": "acme/web", "habitat.sh/files-secret": "files"}
HOOK = {"preStop": {"exec": {"command": ["/bin/sh", "-c", "sleep 2"]}}}


@pytest.mark.parametrize("repeats", [False, True], ids=["called once", "called last"])
def test_pod_keeps_its_sleep_behind_a_webhook_with_older_types(repeats, installed, tmp_path) -> None:
    cluster = installed.cluster
    with (
        installed.namespace() as namespace,
        later_webhook(cluster, namespace, others.drop_sleep_action, tmp_path, repeats=repeats),
    ):
        [container] = dry_run(cluster, namespace, annotated_pod(ANNOTATIONS))["spec"]["containers"]
    assert container["lifecycle"] == HOOK


def test_pod_is_accepted_behind_a_webhook_that_merges_its_command_into_our_hook(installed, tmp_path) -> None:
    action = {"exec": {"command": ["/deregister"]}}

    def merge(pod):
        pod["spec"]["containers"][0].setdefault("lifecycle", {}).setdefault("preStop", {}).update(action)

    with installed.namespace() as namespace, later_webhook(installed.cluster, namespace, merge, tmp_path):
        [container] = dry_run(installed.cluster, namespace, annotated_pod(ANNOTATIONS))["spec"]["containers"]
    assert container["lifecycle"] == {"preStop": action}


def test_pod_keeps_its_args_and_probes_behind_a_webhook_that_changes_everything(installed, tmp_path) -> None:
    def change(pod):
        for step in (
            others.load_secrets,
            others.add_istio,
            others.drop_newer_fields,
            others.mirror_images,
            others.add_agent,
            others.add_proxy,
        ):
            step(pod)

    cluster = installed.cluster
    with installed.namespace() as namespace:
        [alone] = dry_run(cluster, namespace, annotated_pod(ANNOTATIONS))["spec"]["containers"]
        with later_webhook(cluster, namespace, change, tmp_path):
            spec = dry_run(cluster, namespace, annotated_pod(ANNOTATIONS))["spec"]
    (_, container), (_agent, _istio_init, _istio_proxy, *copiers) = spec["containers"], spec["initContainers"]
    assert (container["command"], container["args"]) == ([others.LOADER], ["/init.sh", *alone["args"]])
    assert container["readinessProbe"]["httpGet"]["port"] == 15020
    assert startup.checked_ports(container["startupProbe"]) is not None
    assert container["lifecycle"] == HOOK
    restored = [(copier["image"], copier["securityContext"]["seccompProfile"]) for copier in copiers]
    assert restored == [(container["image"], {"type": "RuntimeDefault"})] * 2
