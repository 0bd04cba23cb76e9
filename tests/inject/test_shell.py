"""One decision says whether an image has a shell."""

import pytest

from testbed.samples.pods import a_pod, patched, with_redis
from webhook.inject import inject
from webhook.inject.shell import Evidence, Shell

PORT, CUSTOM = {"ready_port": "80"}, {"entrypoint": "custom"}
HAB = ["hab", "sup", "run", "core/redis"]


@pytest.mark.parametrize(
    ("options", "container", "shell"),
    [
        ({}, {}, Shell("/bin/sh", Evidence.PROBE)),
        (PORT, {}, Shell("/bin/sh", Evidence.ENTRYPOINT)),
        (PORT | {"gateway_auth": "managed"}, {}, Shell("/bin/sh", Evidence.PROBE)),
        (PORT | {"files_secret": "f"}, {}, Shell("/bin/sh", Evidence.COPIER)),
        (PORT | {"config_from_env": "a=POD_IP"}, {}, Shell("/bin/sh", Evidence.CONFIG_FROM_ENV)),
        (PORT, {"args": ["--config-from=/etc/service-hooks"]}, Shell("/bin/sh", Evidence.HOOKS)),
        (PORT, {"args": ["--config-from=/etc/other"]}, Shell("/bin/sh", Evidence.ENTRYPOINT)),
        (PORT, {"command": ["/init.sh"]}, Shell("/bin/sh", Evidence.COMMAND)),
        (PORT, {"livenessProbe": {"exec": {"command": ["/bin/bash", "-c", ":"]}}}, Shell("/bin/bash", Evidence.PROBE)),
        (CUSTOM, {"command": ["/bin/bash", "-c", '/init.sh "$@"', "-"]}, Shell("/bin/bash", Evidence.COMMAND)),
        (CUSTOM, {"command": HAB}, Shell("", Evidence.NONE)),
    ],
)
def test_shell_is_the_same_for_a_pod_and_for_its_injection(options, container, shell):
    pod = a_pod(with_redis(**options), **container)
    assert inject(pod).shell == inject(patched(pod)).shell == shell
