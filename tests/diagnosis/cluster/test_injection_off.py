"""Test that `status` and `doctor` report a namespace that has lost its label, before and after a pod is replaced."""

import pytest

from testbed.installation.webhook_config import shipped
from testbed.samples.pods import a_pod
from testbed.samples.ring_pods import injected_pod, stored
from webhook.common.names.keys import INJECTED

LABEL = "habitat.sh/injection"
OWNER = {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db", "uid": "1", "controller": True}


def injected(*written, owners=(OWNER,), **options):
    """Return an injected pod whose template had these annotations, too."""
    pod = stored(injected_pod("db-0", **options))
    keys = {f"f:{key}": {} for key in ("habitat.sh/service", *written)}
    managers = [{"manager": "kube-controller-manager", "fieldsV1": {"f:metadata": {"f:annotations": keys}}}]
    pod["metadata"] |= {"ownerReferences": list(owners), "managedFields": managers}
    return pod


def replaced(**annotations):
    pod = a_pod({"service": "db"} | annotations)
    pod["metadata"] |= {"name": "db-0", "namespace": "shop", "uid": "2", "ownerReferences": [OWNER]}
    return pod


@pytest.fixture(params=["status", "doctor"])
def messages(request, api):
    def messages(pod, labels, *flags):
        api["mutatingwebhookconfigurations"] = [shipped()]
        api["namespaces/shop"] = namespace = {"metadata": {"name": "shop", "labels": labels}}
        api["v1/namespaces"] = [namespace]
        api["pods"] = [pod]
        everywhere = ("-A",) if request.param == "status" else ()
        findings = api.json(request.param, *(flags or everywhere))["findings"]
        return [(f["severity"], f["object"], f["message"]) for f in findings if f["code"] == "InjectionOff"]

    return messages


@pytest.mark.parametrize("flags", [("-n", "shop"), ()], ids=str)
@pytest.mark.parametrize(("labels", "cause"), [({}, "is not labeled"), ({LABEL: "disabled"}, "=disabled")], ids=str)
def test_running_pods_are_reported_before_they_are_replaced(messages, labels, cause, flags):
    [(severity, subject, message)] = messages(injected(), labels, *flags)
    assert (severity, subject) == ("error", "StatefulSet/db")
    assert message.startswith("its next pods will not be injected")
    assert cause in message


def test_replaced_pod_is_reported(messages):
    [(_, _, message)] = messages(replaced(), {}, "-n", "shop")
    assert message.startswith("its pods are not injected")


QUIET = {
    "an enabled namespace": (injected(), {LABEL: "enabled"}),
    "a pod that opts in": (injected(inject="true"), {}),
    "a template from inject": (injected(INJECTED), {}),
    "a pod without a successor": (injected(owners=()), {}),
    "a pod that opts out": (replaced(inject="false"), {}),
    "a namespace that was disabled on purpose": (replaced(), {LABEL: "disabled"}),
}


@pytest.mark.parametrize(("pod", "labels"), QUIET.values(), ids=QUIET)
def test_pod_that_needs_no_label_is_not_reported(messages, pod, labels):
    assert messages(pod, labels, "-n", "shop") == []
