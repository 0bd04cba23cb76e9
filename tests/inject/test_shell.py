"""One decision says whether an image has a shell, and every script follows from it."""

import pytest

from testbed.samples.pods import a_pod, in_shop, mounts, patched, with_redis
from tests.support.script_facts import hook_facts, launch_facts
from webhook.inject.engine import inject

CUSTOM = {"entrypoint": "custom", "gateway_auth": "none"}
HAB = {"command": ["hab", "sup", "run", "core/redis"]}


@pytest.mark.parametrize(
    ("options", "container", "shell"),
    [
        ({}, {}, "/bin/sh"),
        ({"ready_port": "80", "gateway_auth": "none"}, {}, "/bin/sh"),
        ({"probes": "none"}, {}, "/bin/sh"),
        ({}, {"command": ["/init.sh"]}, "/bin/sh"),
        ({}, {"livenessProbe": {"exec": {"command": ["/bin/bash", "-c", ":"]}}}, "/bin/bash"),
        (CUSTOM, {"command": ["/bin/bash", "-c", '/init.sh "$@"', "-"]}, "/bin/bash"),
        (CUSTOM | {"gateway_auth": "managed"}, HAB, "/bin/sh"),
        (CUSTOM | {"files_secret": "f"}, HAB, "/bin/sh"),
        (CUSTOM | {"config_from_env": "a=POD_IP"}, HAB, "/bin/sh"),
        (CUSTOM | {"config_map": "c", "config_update": "rollout"}, HAB, "/bin/sh"),
        (CUSTOM | {"config_map": "c"}, HAB, ""),
        (CUSTOM, HAB, ""),
    ],
)
def test_pod_with_a_shell_gets_every_script_and_any_other_gets_none(options, container, shell):
    pod = a_pod(with_redis(topology="leader", **options), **container)
    result = patched(pod)
    assert inject(pod).shell.path == inject(result).shell.path == shell
    assert launch_facts(result).rejoins is bool(hook_facts(result).stop_seconds) is bool(shell)
    assert shell or "/bin/sh" not in str(result)


SHELL_ON_VOLUME = {
    "command": ["/tools/sh", "-c", '/init.sh "$@"', "-"],
    "volumeMounts": [{"name": "tools", "mountPath": "/tools"}],
    "spec": {"volumes": [{"name": "tools", "emptyDir": {}}]},
}


@pytest.mark.parametrize("defaults", [{}, {"config_update": "rollout"}])
@pytest.mark.parametrize(
    ("options", "container", "is_copied"),
    [({}, {}, True), ({"config_update": "live"}, {}, False), (CUSTOM, HAB, False), (CUSTOM, SHELL_ON_VOLUME, False)],
)
def test_configuration_is_copied_by_default_wherever_an_init_container_can_do_that(
    options, container, is_copied, defaults
):
    pod = patched(a_pod(with_redis(config_secret="s", **options), **container), in_shop(**defaults))
    volume = mounts(pod["spec"]["containers"][0])["/hab/user/redis/config"]
    is_requested = defaults and "config_update" not in options  # A default that a user has set implies a shell.
    assert volume == ("habitat-config-copy" if is_copied or is_requested else "habitat-config")
