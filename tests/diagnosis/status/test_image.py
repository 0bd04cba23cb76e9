"""Test that `status` names what only the image knows, and that its cure changes the injection."""

from __future__ import annotations

import pytest

from testbed.samples.pods import a_pod, patched, with_redis
from tests.diagnosis.status.test_startup import OBSERVED, observed
from webhook.common.findings.pod_causes import Cause
from webhook.diagnosis.status.causes import UnreadyReason
from webhook.diagnosis.status.image import ImageAdvice, explain_image, read_image_advice
from webhook.diagnosis.status.service_log import parse_log
from webhook.inject import image_files, record

GROUP_0 = {"securityContext": {"runAsUser": 42, "runAsGroup": 0}}
GROUP_42 = {"securityContext": {"runAsUser": 42, "runAsGroup": 42}}
SHELL = {"command": ["/init.sh"]}
LIMITED = {"resources": {"limits": {"ephemeral-storage": "1Gi"}}}


def advice_for(container, message=""):
    pod = patched(a_pod(with_redis(ready_port="80"), **container))
    status = {"name": image_files.CONTAINER, "state": {"terminated": {"message": message}}}
    pod["status"] = {"initContainerStatuses": [status]}
    return read_image_advice(pod, pod["spec"]["containers"][0], record.read(pod["metadata"]["annotations"]))


def log_named(name):
    return parse_log(observed(next(file for file in OBSERVED if file.stem == name))[1], complete=False)


@pytest.mark.parametrize(
    ("container", "text", "cure"),
    [
        (SHELL, "repeat it in runAsUser", GROUP_0),
        (GROUP_0, "set command: [/init.sh]", SHELL),
        (GROUP_0 | SHELL | LIMITED, "set runAsGroup: 42", GROUP_42),
    ],
)
def test_folder_that_is_not_writable_gets_a_cure(container, text, cure):
    assert text in explain_image(UnreadyReason(Cause.NOT_WRITABLE, ""), advice_for(container), "a.b", ()).message
    assert advice_for(container | cure) == ImageAdvice()


def test_hidden_files_are_noted():
    assert "set command: [/init.sh]" in advice_for(GROUP_42).hidden_files
    noted = advice_for(GROUP_42 | SHELL, "not copied: /hab/svc/a\x1b").hidden_files
    assert "from /hab/svc/a" in noted
    assert noted.isprintable()


@pytest.mark.parametrize(("expected", "differs"), [("web.default", True), ("web.prod", False), ("db.default", False)])
def test_group_of_the_image_is_named(expected, differs):
    groups = log_named("sup-toml-group").service_groups
    reason = explain_image(UnreadyReason(Cause.NOT_READY, ""), ImageAdvice(), expected, groups)
    assert reason.message.endswith("set habitat.sh/group: prod") is differs


def test_service_whose_start_has_failed_does_not_run():
    assert not log_named("install-hook-owners").running
