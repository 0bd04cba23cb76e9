"""Variables as the kubelet sets them, which is what policies and probes must go by."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from tests.unit.making import a_pod, injected, problems, with_redis
from webhook.annotations.variables import ALL, LONGEST, TooLongError, read
from webhook.inject import inject


def variable(name: str, value: str) -> dict[str, str]:
    return {"name": name, "value": value}


def values(*env: tuple[str, str]) -> dict[str, str | None]:
    return read([variable(*pair) for pair in env], "shop")


def test_reference_to_a_variable_below_stays_as_it_is() -> None:
    assert values(("B", "$(A)"), ("A", "1")) == {"B": "$(A)", "A": "1"}


def test_last_variable_of_a_name_wins() -> None:
    assert values(("A", "1"), ("A", "$(A)2"))["A"] == "12"


def test_reference_to_a_value_from_a_secret_stays_open() -> None:
    secret = {"name": "S", "valueFrom": {"secretKeyRef": {"name": "s", "key": "k"}}}
    assert read([secret, variable("T", "x$(S)"), variable("U", "$$(S)")], "shop") == {
        "S": None,
        "T": "x$(S)",
        "U": "$(S)",
    }


@pytest.mark.parametrize(
    ("path", "value"),
    [("metadata.namespace", "shop"), ("metadata.labels['team']", None), ("status.podIP", None)],
)
def test_of_the_pods_fields_those_are_known_that_cannot_change(path: str, value: str | None) -> None:
    env = [{"name": "A", "valueFrom": {"fieldRef": {"fieldPath": path}}}]
    assert read(env, "shop") == {"A": value}


def test_variables_that_multiply_end_at_what_linux_takes() -> None:
    doubling = [("A", "x")] + [("A", "$(A)$(A)")] * 40
    with pytest.raises(TooLongError, match=f"A: it is longer than the {LONGEST} bytes"):
        values(*doubling)
    with pytest.raises(TooLongError, match=f"longer than the {ALL} bytes that Linux allows"):
        values(("A", "x" * 100_000), *((f"B{i}", "$(A)") for i in range(40)))


def test_probes_go_by_a_listen_address_made_of_variables() -> None:
    env = [variable("PORT", "8631"), variable("HAB_LISTEN_HTTP", "0.0.0.0:$(PORT)")]
    container, _ = injected(a_pod(env=env))
    assert container["livenessProbe"]["httpGet"]["port"] == 8631


@pytest.mark.parametrize("env", [True, False], ids=["env", "args"])
def test_listen_address_may_be_the_pods_own(env: bool) -> None:
    address = {"name": "IP", "valueFrom": {"fieldRef": {"fieldPath": "status.podIP"}}}
    said = {"env": [address, variable("HAB_LISTEN_HTTP", "$(IP):8631")]}
    container, _ = injected(a_pod(**said) if env else a_pod(env=[address], args=["--listen-http=$(IP):8631"]))
    assert container["livenessProbe"]["httpGet"]["port"] == 8631


@pytest.mark.parametrize(
    ("listens", "asked"),
    [
        ("$(IP)", "10.0.0.7"),
        ("10.0.0.$(LAST)", "10.0.0.7"),
        ("[$(IP)]", "[10.0.0.7]"),
        ("$(my.ip)", "10.0.0.8"),
        ("[$(my.ip)]", "[10.0.0.8]"),
        ('$(IP)"; touch hacked; "', "10.0.0.8"),
        ("$(IP)`touch hacked`", "10.0.0.8"),
    ],
)
def test_probe_within_the_container_finds_an_address_that_only_the_container_knows(
    tmp_path: Path, listens: str, asked: str
) -> None:
    names = ("IP", "LAST", "my.ip")
    env = [{"name": name, "valueFrom": {"secretKeyRef": {"name": "s", "key": "k"}}} for name in names]
    pod = a_pod(with_redis(gateway_auth_secret="gw"), env=[*env, variable("HAB_LISTEN_HTTP", f"{listens}:8631")])
    container, _ = injected(pod)
    shell, flag, line = container["livenessProbe"]["exec"]["command"]
    (tmp_path / "wget").write_text('#!/bin/sh\nfor word; do :; done; printf %s "$word"\n')
    (tmp_path / "wget").chmod(0o755)
    known = {"PATH": f"{tmp_path}:/usr/bin:/bin", "IP": "10.0.0.7", "LAST": "7", "POD_IP": "10.0.0.8"}
    done = subprocess.run([shell, flag, line], env=known, cwd=tmp_path, capture_output=True, text=True, check=True)
    assert done.stdout == f"http://{asked}:8631/"
    assert done.stderr == ""
    assert "$(" not in line, "a command to the shell, and a kubelet replaces it only at times"
    assert not (tmp_path / "hacked").exists()


def test_port_that_is_not_in_the_pod_leaves_probes_to_the_annotation() -> None:
    secret = {"name": "P", "valueFrom": {"configMapKeyRef": {"name": "s", "key": "k"}}}
    for more in ({"args": ["--listen-http=0.0.0.0:$(P)"]}, {}):
        env = [secret, *([] if more else [variable("HAB_LISTEN_HTTP", "0.0.0.0:$(P)")])]
        container, outcome = injected(a_pod(with_redis(http_port="8631"), env=env, **more))
        assert container["livenessProbe"]["httpGet"]["port"] == 8631
        assert "is not known at admission" in outcome.warnings[0]


def test_group_from_a_secret_needs_the_annotation_and_gets_by_with_it() -> None:
    env = [{"name": "G", "valueFrom": {"secretKeyRef": {"name": "s", "key": "k"}}}]
    [said] = problems(a_pod(env=env, args=["--group=$(G)"]))
    assert "set habitat.sh/group to the same value" in said
    container, _ = injected(a_pod(with_redis(group="blue"), env=env, args=["--group=$(G)"]))
    assert container["readinessProbe"]["httpGet"]["path"] == "/services/redis/blue/health"


@pytest.mark.parametrize(
    ("args", "said"),
    [
        (["--group=$(T)"], "$(T)"),
        (["-tx$(T)"], "$(T)"),
        (["$(T)"], "the first argument"),
        (["run", "$(T)"], "args[1]"),
        (["run", "a/b", "$(T)"], "args[2]"),
    ],
)
def test_messages_name_variables_and_never_show_their_values(args: list[str], said: str) -> None:
    outcome = inject(a_pod(env=[variable("T", "pass word")], args=args))
    assert outcome.problems
    assert said in outcome.message()
    assert "pass word" not in outcome.message() + "".join(outcome.warnings)


def test_value_of_one_letter_does_not_spoil_the_message() -> None:
    [said] = problems(a_pod(env=[variable("T", "e")], args=["--group=a", "--group=$(T)"]))
    assert "--group is set twice" in said
