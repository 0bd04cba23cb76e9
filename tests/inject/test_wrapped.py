"""A command that is put before the injected one. tests/property/test_other_webhooks.py combines the usual ones."""

import shlex

import pytest

from testbed.samples.other_webhooks import LOADER, load_secrets, wrap_command, wrap_in_script
from testbed.samples.pods import a_pod, patched, problems, with_redis
from tests.admission.policy.helpers import inject_with_rule
from webhook.inject.engine import inject
from webhook.inject.reasons import Reason


def wrapped(change, **container):
    pod = patched(a_pod(with_redis(package="core/redis"), **container))
    change(pod)
    return pod


def words_of(pod):
    [container] = pod["spec"]["containers"]
    return [*container["command"], *container["args"]]


def test_args_inside_the_script_of_a_wrapper_still_count() -> None:
    assert inject(wrapped(wrap_in_script, args=["--group=blue"])).reason is Reason.ALREADY_CURRENT


@pytest.mark.parametrize("change", [load_secrets, wrap_in_script])
def test_changed_setting_reaches_the_args_behind_the_wrapper(change) -> None:
    pod = wrapped(change)
    pod["metadata"]["annotations"]["habitat.sh/group"] = "green"
    expected = patched(a_pod(with_redis(package="core/redis", group="green")))
    change(expected)
    assert shlex.split(" ".join(words_of(patched(pod)))) == shlex.split(" ".join(words_of(expected)))


def test_manifest_whose_args_were_edited_after_its_injection_can_be_wrapped() -> None:
    pod = patched(a_pod())
    pod["spec"]["containers"][0]["args"].append("--no-color")
    pod = patched(pod)
    load_secrets(pod)
    assert inject(pod).reason is Reason.ALREADY_CURRENT


@pytest.mark.parametrize("command", [["sleep", "infinity"], ["/bin/sh"], ["/init.sh", "--group=a/b"]])
def test_command_that_is_no_wrapper_is_still_refused(command) -> None:
    pod = patched(a_pod())
    pod["spec"]["containers"][0]["command"] = command
    assert "own command replaces the image's entrypoint" in problems(pod)[0]


@pytest.mark.parametrize(
    ("rule", "words", "is_allowed"),
    [
        ("deny: {entrypoint: [custom]}", [LOADER], False),
        ("force: {entrypoint: habitat}", [LOADER], False),
        ("deny: {channel: [unstable]}", [LOADER], True),
        ("deny: {channel: [unstable]}", ["sh", "-c", 'exec "$@" --channel=unstable', "sh"], False),
    ],
)
def test_policy_treats_a_wrapper_as_a_custom_entrypoint(rule, words, is_allowed) -> None:
    """A tenant can submit a pod that looks as if another webhook had wrapped it."""
    outcome = inject_with_rule(rule, wrapped(wrap_command(lambda inner: (words, inner))))
    assert (outcome.reason is Reason.POLICY_DENIED, bool(outcome.problems)) == (not is_allowed, not is_allowed)
