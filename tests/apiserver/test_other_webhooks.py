"""A real API server accepts injected pods that a later webhook has changed."""

import pytest

from testbed.controlplane.manifests import annotated_pod
from testbed.processes.admission import dry_run
from testbed.samples import other_webhooks as others
from testbed.servers.later_webhook import later_webhook
from webhook.common.names.keys import EVICTABLE_VOLUMES
from webhook.inject import known_scripts
from webhook.inject.uninject import uninject

ANNOTATIONS = {"habitat.sh/package": "acme/web", "habitat.sh/files-secret": "files", "habitat.sh/gateway-auth": "none"}


@pytest.mark.parametrize("repeats", [False, True], ids=["called once", "called last"])
def test_pod_keeps_its_sleep_behind_a_webhook_with_older_types(repeats, installed, tmp_path) -> None:
    """Only a pod without a shell gets the sleep action."""
    annotations = {"habitat.sh/service": "web", "habitat.sh/entrypoint": "custom", "habitat.sh/gateway-auth": "none"}
    cluster, pod = installed.cluster, annotated_pod(annotations)
    pod["spec"]["containers"][0]["command"] = ["hab", "sup", "run", "acme/web"]
    with (
        installed.namespace() as namespace,
        later_webhook(cluster, namespace, others.drop_sleep_action, tmp_path, repeats=repeats),
    ):
        [container] = dry_run(cluster, namespace, pod)["spec"]["containers"]
    assert container["lifecycle"] == {"preStop": {"exec": {"command": ["/bin/sh", "-c", "sleep 2"]}}}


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
    assert known_scripts.of_startup_probe(container["startupProbe"], None).checks_process
    assert container["lifecycle"] == alone["lifecycle"]
    restored = [(copier["image"], copier["securityContext"]["seccompProfile"]) for copier in copiers]
    assert restored == [(container["image"], {"type": "RuntimeDefault"})] * 2


@pytest.mark.parametrize("is_first", [True, False], ids=["before ours", "after ours"])
def test_autoscaler_may_discard_the_volumes_of_both_webhooks_unless_the_user_lists_them(
    is_first, installed, tmp_path
) -> None:
    def add_volume(pod):
        """See MarkVolumeAsSafeToEvictForAutoscaler in DataDog/datadog-agent."""
        annotations = pod["metadata"].setdefault("annotations", {})
        annotations[EVICTABLE_VOLUMES] = ",".join(filter(None, (annotations.get(EVICTABLE_VOLUMES), "datadog")))
        pod["spec"].setdefault("volumes", []).append({"name": "datadog", "emptyDir": {}})

    def listed(pod):
        return sorted(pod["metadata"]["annotations"][EVICTABLE_VOLUMES].split(","))

    cluster = installed.cluster
    with installed.namespace() as namespace, later_webhook(cluster, namespace, add_volume, tmp_path, is_first=is_first):
        pod = dry_run(cluster, namespace, annotated_pod(ANNOTATIONS))
        own = dry_run(cluster, namespace, annotated_pod(ANNOTATIONS | {EVICTABLE_VOLUMES: "mine"}))
    scratch = sorted(volume["name"] for volume in pod["spec"]["volumes"] if "emptyDir" in volume)
    assert (listed(pod), listed(own)) == (scratch, ["datadog", "mine"])
    assert len(scratch) > 1
    assert "datadog" in listed(uninject(pod))
