"""Test that `status` names what only the image knows, and that its cure changes the injection."""

import pytest

from testbed.samples.pods import a_pod, patched, with_redis
from testbed.samples.ring_pods import injected_pod, stored
from tests.diagnosis.status.test_startup import OBSERVED, observed
from webhook.common.findings.pod_causes import Cause
from webhook.diagnosis.cluster.observed_pods import observe_pod
from webhook.diagnosis.status.causes import UnreadyReason, reason_from_waiting_state
from webhook.diagnosis.status.image import ImageAdvice, explain_image, read_image_advice
from webhook.diagnosis.status.service_log import parse_log
from webhook.inject import image_files, record

GROUP_0 = {"securityContext": {"runAsUser": 42, "runAsGroup": 0}}
GROUP_42 = {"securityContext": {"runAsUser": 42, "runAsGroup": 42}}
SHELL, NO_SHELL = {"command": ["/init.sh"]}, {"command": ["hab", "sup", "run", "core/redis"]}


def advice_for(container, message=""):
    pod = patched(a_pod(with_redis(ready_port="80", entrypoint="custom", gateway_auth="none"), **container))
    status = {"name": image_files.CONTAINER, "state": {"terminated": {"message": message}}}
    pod["status"] = {"initContainerStatuses": [status]}
    return read_image_advice(pod, pod["spec"]["containers"][0], record.read(pod["metadata"]["annotations"]))


def log_named(name):
    return parse_log(observed(next(file for file in OBSERVED if file.stem == name))[1], complete=False)


@pytest.mark.parametrize(
    ("container", "text", "cure"),
    [
        (SHELL, "repeat it in runAsUser", GROUP_0),
        (GROUP_0 | NO_SHELL, "set command: [/init.sh]", SHELL),
    ],
)
def test_folder_that_is_not_writable_gets_a_cure(container, text, cure):
    assert text in explain_image(UnreadyReason(Cause.NOT_WRITABLE, ""), advice_for(container), "a.b", ()).message
    assert advice_for(container | cure) == ImageAdvice()


def test_hidden_files_are_noted():
    assert "set command: [/init.sh]" in advice_for(GROUP_42 | NO_SHELL).hidden_files
    assert "raise the limit" in advice_for(GROUP_42 | SHELL, "too large: /hab/svc/a").hidden_files
    noted = advice_for(GROUP_42 | SHELL, "not copied: /hab/svc/a\x1b").hidden_files
    assert "from /hab/svc/a" in noted
    assert noted.isprintable()


@pytest.mark.parametrize(
    ("run", "text"),
    [
        ({"exitCode": 1, "message": "too large: /hab/svc/web/static"}, "from /hab/svc/web/static; raise the limit"),
        ({"exitCode": 1, "message": "the node could not store /tmp/a"}, "free space"),
        ({"exitCode": 128, "message": 'exec: "/bin/sh": stat /bin/sh: no such file or directory'}, "it needs /bin/sh"),
    ],
)
def test_init_container_that_fails_gets_a_cure(run, text):
    pod = stored(injected_pod("web"), "10.0.0.1")
    failed = {"state": {"waiting": {"reason": "CrashLoopBackOff"}}, "lastState": {"terminated": run}}
    pod["status"] = {"phase": "Pending", "initContainerStatuses": [{"name": image_files.CONTAINER, **failed}]}
    assert text in observe_pod(pod).container.blocked.message


def test_image_that_runs_as_root_under_run_as_non_root_gets_a_cure():
    message = 'container has runAsNonRoot and image will run as root (pod: "web_shop(1)", container: web)'
    assert "set runAsUser" in reason_from_waiting_state("CreateContainerConfigError", message).message


@pytest.mark.parametrize(("expected", "differs"), [("web.default", True), ("web.prod", False), ("db.default", False)])
def test_group_of_the_image_is_named(expected, differs):
    groups = log_named("sup-toml-group").service_groups
    reason = explain_image(UnreadyReason(Cause.NOT_READY, ""), ImageAdvice(), expected, groups)
    assert reason.message.endswith("set habitat.sh/group: prod") is differs


def test_service_whose_start_has_failed_does_not_run():
    assert not log_named("install-hook-owners").running
