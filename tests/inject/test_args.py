"""The user's args stay, and the package and the flags are added where the Supervisor reads them."""

import pytest

from testbed.samples.pods import a_pod, injected, left_open, patched, problems, with_redis
from webhook.inject.engine import inject
from webhook.inject.patch import Pod
from webhook.inject.uninject import uninject

SCRIPT = 'exec /init.sh "$@"'
FLAGS = ["--peer-watch-file=/habitat/peers", "--sys-ip-address=$(POD_IP)"]
REDIS = "core/redis"

WRAPPERS = [
    (["dumb-init"], ["--", "/init.sh"]),
    (["/tini"], ["-g", "--", "/init.sh"]),
    (["/bin/bash"], ["-ec", SCRIPT, "web"]),
    (["/bin/bash", "-e"], ["-c", SCRIPT, "web"]),
]
"""Commands that continue in the args."""


def pod_of(command: list[str], args: list[str], package: str = "") -> Pod:
    return left_open(
        a_pod(with_redis(package=package, entrypoint="custom" if command else ""), command=command, args=args)
    )


@pytest.mark.parametrize(
    ("command", "user_args", "package", "args"),
    [
        ([], [], "core/redis/7", ["run", "core/redis/7", *FLAGS]),
        ([], ["-v"], REDIS, ["run", REDIS, "-v", *FLAGS]),
        ([], ["run", "--no-color"], REDIS, ["run", REDIS, "--no-color", *FLAGS]),
        ([], ["run", "-v", "--", REDIS], "", ["run", "-v", *FLAGS, "--", REDIS]),
        (["hab", "sup", "run", "--no-color"], [], REDIS, [REDIS, *FLAGS]),
        # A shell takes the first word after the script as the script's name.
        (["/bin/sh", "-c", SCRIPT], [], "", ["sh", *FLAGS]),
        (["/bin/sh", "-c", SCRIPT], [], REDIS, ["sh", "run", REDIS, *FLAGS]),
        (["bash", "-o", "pipefail", "-ec", SCRIPT], [], "", ["sh", *FLAGS]),
        (["/bin/sh", "-c"], [SCRIPT], "", [SCRIPT, "sh", *FLAGS]),
        (["/bin/sh", "-c", SCRIPT, "web"], [], "", FLAGS),
        (["/bin/sh", "-c", SCRIPT], ["web"], "", ["web", *FLAGS]),
        (["/bin/sh", "-c", 'exec /init.sh "$0" "$@"'], [], "", FLAGS),
        (["/sbin/wrap", "-c", "/etc/wrap.conf"], [], "", FLAGS),
        *((command, user_args, "", [*user_args, *FLAGS]) for command, user_args in WRAPPERS),
        *(
            (command, [*user_args, "run", REDIS], REDIS, [*user_args, "run", REDIS, *FLAGS])
            for command, user_args in WRAPPERS
        ),
        (["/tini"], ["-g", "--", "hab", "sup", "run", REDIS], "", ["-g", "--", "hab", "sup", "run", REDIS, *FLAGS]),
    ],
)
def test_args_get_package_and_flags(command: list[str], user_args: list[str], package: str, args: list[str]) -> None:
    pod = pod_of(command, user_args, package)
    container, outcome = injected(pod)
    assert container["args"] == args
    assert not outcome.warnings
    assert uninject(patched(pod)) == pod


@pytest.mark.parametrize(("command", "user_args"), [*WRAPPERS, (["hab", "sup", "run", REDIS], [])])
def test_args_do_not_repeat_a_flag_after_the_words_of_a_wrapper(command: list[str], user_args: list[str]) -> None:
    pod = pod_of(command, [*user_args, "--group=blue"]) if user_args else pod_of([*command, "--group=blue"], [])
    pod["metadata"]["annotations"]["habitat.sh/group"] = "green"
    container, _ = injected(pod)
    assert "--group=green" not in container["args"]
    assert container["readinessProbe"]["httpGet"]["path"] == "/services/redis/blue/health"


@pytest.mark.parametrize(("command", "user_args"), [*WRAPPERS, (["/bin/sh"], ["-c", SCRIPT])])
def test_package_is_not_inserted_into_the_words_of_a_wrapper(command: list[str], user_args: list[str]) -> None:
    [problem] = problems(pod_of(command, user_args, REDIS))
    assert problem.endswith("; add run <package> to the args")


@pytest.mark.parametrize(
    ("command", "user_args"),
    [
        ([], ["--group", "run"]),
        ([], ["--event-stream-application", REDIS]),
        ([], ["run", "--event-stream-application", REDIS]),
        (["/launch"], [REDIS, "run"]),
        (["/launch"], [REDIS, "run", "--event-stream-application", REDIS]),
        (["/launch", "run"], ["--event-stream-application", REDIS]),
    ],
)
def test_args_that_equal_injected_ones_are_kept_as_the_users(command: list[str], user_args: list[str]) -> None:
    pod = pod_of(command, user_args, REDIS)
    assert inject(patched(pod)).reason.code == "AlreadyCurrent"
    assert uninject(patched(pod)) == pod


MIN, MAX = "--service-min-backoff-period", "--service-max-backoff-period"


@pytest.mark.parametrize(
    ("delay", "user_args", "added", "warning"),
    [
        ("", [], [], ""),
        ("10", [], [f"{MIN}=10", f"{MAX}=10"], ""),
        ("10", ["--service-restart-cooldown-period=5"], [f"{MIN}=10", f"{MAX}=10"], ""),
        ("10", [MAX, "60"], [f"{MIN}=10"], ""),
        ("10", [f"{MAX}=3"], [f"{MIN}=3"], f"the delay is cut to 3 s: set {MAX}=10 in args"),
        ("10", [f"{MIN}=10"], [], f"the delay is cut to 0 s: set {MAX}=10 in args"),
        ("10", [f"{MIN}=5", f"{MAX}=60"], [], f"{MIN} in args overrides the annotation habitat.sh/restart-delay"),
        ("", [f"{MAX}=60"], [], ""),
        ("", [f"{MIN}=5", f"{MAX}=60"], [], ""),
    ],
)
def test_restart_delay_adds_the_flags_that_the_user_has_not_set(delay, user_args, added, warning) -> None:
    container, outcome = injected(a_pod(with_redis(restart_delay=delay), args=user_args))
    assert container["args"] == [*user_args, *added, *FLAGS]
    assert "".join(outcome.warnings) == warning


@pytest.mark.parametrize("token", ["", "gateway-token"])
def test_restart_delay_makes_the_readiness_probe_fail_after_two_seconds(token) -> None:
    probe = injected(a_pod(with_redis(restart_delay="10", gateway_auth_secret=token)))[0]["readinessProbe"]
    assert (probe["periodSeconds"], probe["failureThreshold"]) == (1, 2)


@pytest.mark.parametrize(
    ("annotations", "container", "text"),
    [
        ({"discovery": "none"}, {}, "does not manage pods with discovery none"),
        ({"gateway-auth-secret": "token"}, {}, "cannot open a gateway"),
        ({"bind": ",".join(f"b{n}:service/web" for n in range(33))}, {}, "at most 32"),
        ({}, {"env": [{"name": "HABITAT_SERVICE_BINDS", "value": "backend:service/other"}]}, "is needed for the binds"),
        ({}, {"args": ["--bind=other:service/web"]}, "only habitat.sh/bind can name a Service"),
    ],
)
def test_bind_to_a_service_is_refused_where_the_controller_cannot_deliver_it(annotations, container, text):
    pod = a_pod(with_redis(**{"bind": "backend:service/web"} | annotations), **container)
    assert text in inject(pod).message()
