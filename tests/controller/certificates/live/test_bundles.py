"""Overwritten caBundles are repaired in both kinds of configuration, and only in those with our label."""

import json

import pytest

from testbed.processes.controller import ControllerProcess
from tests.controller.certificates.live.installation import CA, FOREIGN, KINDS, NAME, Installation
from webhook.common.kube.webhook_configurations import LABEL

SECONDS = 10


@pytest.mark.parametrize("kind", KINDS)
def test_bundle_is_repaired_within_seconds(installation: Installation, leader: ControllerProcess, kind: str) -> None:
    others = installation.configuration(kind, FOREIGN), installation.secret(CA)
    installation.set_bundles(kind, {1: b"x"})
    installation.wait("every caBundle to be right again", installation.is_consistent, seconds=SECONDS)
    assert (installation.configuration(kind, FOREIGN), installation.secret(CA)) == others
    entry = installation.configuration(kind)["webhooks"][1]["name"]
    installation.wait("the log", lambda: any(line.get("entries") == entry for line in leader.lines()))
    events = f"/api/v1/namespaces/default/events?fieldSelector=reason=CaBundleRepaired,involvedObject.name={NAME}"
    installation.wait(
        "an Event on the configuration", lambda: entry in str(installation.cluster.administer("GET", events))
    )


def test_configuration_is_managed_only_while_it_has_the_label(
    installation: Installation, leader: ControllerProcess
) -> None:
    installation.cluster.kubectl("label", KINDS["validating"], NAME, f"{LABEL}-")
    installation.set_bundles("validating", {0: b"", 1: b""})
    before = installation.configuration("validating")
    repaired = leader.metric("ca_bundle_repairs_total", result="ok")
    installation.set_bundles("mutating", {0: b""})
    installation.wait(
        "the other to be repaired", lambda: leader.metric("ca_bundle_repairs_total", result="ok") > repaired
    )
    assert installation.configuration("validating") == before
    installation.cluster.kubectl("label", KINDS["validating"], NAME, f"{LABEL}=managed")
    installation.wait("it to be managed again", installation.is_consistent, seconds=SECONDS)


@pytest.mark.usefixtures("leader")
def test_recreated_configuration_is_repaired(installation: Installation) -> None:
    """An upgrade that replaces the configuration recreates it without a caBundle."""
    manifest = installation.configuration("mutating")
    for webhook in manifest["webhooks"]:
        del webhook["clientConfig"]["caBundle"]
    manifest["metadata"] = {key: manifest["metadata"][key] for key in ("name", "labels")}
    installation.cluster.kubectl("delete", KINDS["mutating"], NAME)
    installation.cluster.apply(json.dumps(manifest))
    installation.wait("it to be right", installation.is_consistent, seconds=SECONDS)
    installation.sync_admission_cache()
    installation.assert_admits()
