"""The container's args and the way to its peers: the user's words first, ours behind them."""

from __future__ import annotations

import pytest

from tests.unit.making import PEERS, SYS, a_pod, injected, problems, with_redis
from webhook.inject import apply, uninject

# args -----------------------------------------------------------------------------------------------------------------


def test_explicit_package_is_run_before_the_flags() -> None:
    container, _ = injected(a_pod({"package": "core/redis/7", "license": "accept"}))
    assert container["args"] == ["run", "core/redis/7", PEERS, SYS]
    behind_flags, _ = injected(a_pod({"package": "core/redis", "license": "accept"}, args=["-v"]))
    assert behind_flags["args"] == ["run", "core/redis", "-v", PEERS, SYS]
    behind_run, _ = injected(a_pod({"package": "core/redis", "license": "accept"}, args=["run", "--no-color"]))
    assert behind_run["args"] == ["run", "core/redis", "--no-color", PEERS, SYS]


def test_flags_go_before_a_lone_double_dash() -> None:
    container, _ = injected(a_pod(args=["run", "-v", "--", "core/redis"]))
    assert container["args"] == ["run", "-v", PEERS, SYS, "--", "core/redis"]


def test_group_of_the_users_args_reaches_probe_and_label() -> None:
    pod = a_pod(args=["--group=$(COLOUR)"], env=[{"name": "COLOUR", "value": "blue"}])
    container, outcome = injected(pod)
    assert container["readinessProbe"]["httpGet"]["path"] == "/services/redis/blue/health"
    assert apply(pod, outcome.operations)["metadata"]["labels"]["habitat.sh/group"] == "blue"


SCRIPT = 'exec /init.sh "$@"'


@pytest.mark.parametrize(
    ("command", "users", "args"),
    [
        (["/bin/sh", "-c", SCRIPT], [], ["sh", PEERS, SYS]),
        (["bash", "-o", "pipefail", "-ec", SCRIPT], [], ["sh", PEERS, SYS]),
        (["/bin/sh", "-c"], [SCRIPT], [SCRIPT, "sh", PEERS, SYS]),
        (["/bin/sh", "-c", SCRIPT, "web"], [], [PEERS, SYS]),
        (["/bin/sh", "-c", SCRIPT], ["web"], ["web", PEERS, SYS]),
        (["/bin/sh", "-c", 'exec /init.sh "$0" "$@"'], [], [PEERS, SYS]),
        (["/sbin/wrap", "-c", "/etc/wrap.conf"], [], [PEERS, SYS]),
    ],
)
def test_shell_script_gets_every_flag(command: list[str], users: list[str], args: list[str]) -> None:
    """A shell takes the first word after the script as the script's name."""
    pod = a_pod(with_redis(entrypoint="custom"), command=command, args=users)
    container, outcome = injected(pod)
    assert container["args"] == args
    assert uninject(apply(pod, outcome.operations)) == pod


@pytest.mark.parametrize(
    ("script", "warned"),
    [
        (SCRIPT, False),
        ('exec hab sup run core/redis "${@}"', False),
        ("exec hab sup run core/redis $*", False),
        ("exec hab sup run core/redis --group blue", True),
    ],
)
def test_shell_script_that_drops_its_args_is_warned_of(script: str, warned: bool) -> None:
    _, outcome = injected(a_pod(with_redis(entrypoint="custom"), command=["/bin/sh", "-c", script]))
    assert any('"$@"' in w for w in outcome.warnings) is warned


def test_shell_script_gets_the_package() -> None:
    said = {"package": "core/redis", "license": "accept", "entrypoint": "custom"}
    container, _ = injected(a_pod(said, command=["/bin/sh", "-c", SCRIPT]))
    assert container["args"] == ["sh", "run", "core/redis", PEERS, SYS]
    [said_so] = problems(a_pod(said, command=["/bin/sh"], args=["-c", SCRIPT]))
    assert "add run <package> to the args" in said_so


@pytest.mark.parametrize(
    ("command", "users"),
    [
        (["dumb-init"], ["--", "/init.sh"]),
        (["/tini"], ["-g", "--", "/init.sh"]),
        (["/tini"], ["-g", "--", "hab", "sup", "run", "core/redis"]),
        (["/bin/bash"], ["-ec", SCRIPT, "web"]),
        (["/bin/bash", "-e"], ["-c", SCRIPT, "web"]),
    ],
)
def test_flags_follow_the_words_of_a_wrapper_among_the_args(command: list[str], users: list[str]) -> None:
    pod = a_pod(with_redis(entrypoint="custom"), command=command, args=users)
    container, outcome = injected(pod)
    assert container["args"] == [*users, PEERS, SYS]
    assert not outcome.warnings
    own = a_pod(with_redis(entrypoint="custom"), command=command, args=[*users, "--group=blue"])
    assert injected(own)[0]["readinessProbe"]["httpGet"]["path"] == "/services/redis/blue/health"


def test_package_is_not_inserted_into_the_words_of_a_wrapper() -> None:
    said = {"package": "core/redis", "license": "accept", "entrypoint": "custom"}
    for command, users in ((["dumb-init"], ["--", "/init.sh"]), (["/bin/sh"], ["-c", SCRIPT, "web"])):
        [advice] = problems(a_pod(said, command=command, args=users))
        assert advice.endswith("; add run <package> to the args")
        container, _ = injected(a_pod(said, command=command, args=[*users, "run", "core/redis"]))
        assert container["args"] == [*users, "run", "core/redis", PEERS, SYS]


# discovery ------------------------------------------------------------------------------------------------------------


def test_users_own_peers_replace_the_file() -> None:
    container, outcome = injected(a_pod(with_redis(discovery="managed"), args=["--peer", "10.0.0.1"]))
    assert PEERS not in container["args"]
    assert "--peer in args overrides the annotation habitat.sh/discovery" in outcome.warnings
