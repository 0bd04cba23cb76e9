"""The Supervisor's configuration file is not in the pod, and can set almost every option."""

from __future__ import annotations

from typing import Any

import pytest

from tests.policy.making import decided, policy
from tests.unit.making import a_pod, with_redis
from webhook.annotations.situation import Layer, Situation
from webhook.inject import Pod, inject


def mounted(path: str, **more: Any) -> Pod:
    volumes = [{"name": "c", "configMap": {"name": "c"}}]
    pod = a_pod(volumeMounts=[{"name": "c", "mountPath": path, **more}])
    pod["spec"]["volumes"] = volumes
    return pod


WRAPPER = {"command": ["sh", "-c", 'exec hab sup run --config-files=/etc/x.toml "$@"', "x"]}
PODS = {
    "spec.containers[app].args": a_pod(args=["--config-files=/etc/x.toml"]),
    "spec.containers[app].command and args": a_pod(
        with_redis(entrypoint="custom"), command=["hab", "sup", "run", "core/redis", "--config-files", "/etc/x.toml"]
    ),
    "spec.containers[app].args ": a_pod(with_redis(entrypoint="custom"), **WRAPPER),
    "spec.containers[app].volumeMounts": mounted("/hab/sup/default/config/"),
    "spec.containers[app].volumeMounts ": mounted("/hab/sup/default/config/sup.toml", subPath="sup.toml"),
}


@pytest.mark.parametrize("where", PODS)
@pytest.mark.parametrize(
    ("rule", "option"),
    [
        ("deny: {update-strategy: [at-once]}", "update-strategy"),
        ("allow: {http-port: [9631]}", "http-port"),
        ("force: {update-strategy: none}", "update-strategy"),
        ("force: {discovery: managed}", "discovery"),
        ("deny: {ring-key: [none]}", "ring-key"),
    ],
)
def test_rule_refuses_a_file_that_could_set_what_it_limits(where: str, rule: str, option: str) -> None:
    outcome = decided(f"- {{name: a, {rule}}}", PODS[where])
    [problem] = outcome.problems
    assert (problem.where, outcome.reason.code) == (where.strip(), "PolicyDenied")
    assert problem.what == f"policy rule a: the Supervisor's configuration file may set {option}"


@pytest.mark.parametrize("path", ["hab/sup/default/config", "//hab/sup/default/config"])
def test_odd_spelling_of_the_path_does_not_hide_the_file(path: str) -> None:
    """The kubelet mounts both at /hab/sup/default/config."""
    outcome = decided("- {name: a, deny: {update-strategy: [at-once]}}", mounted(path))
    assert [problem.where for problem in outcome.problems] == ["spec.containers[app].volumeMounts"]


@pytest.mark.parametrize("where", PODS)
def test_file_is_allowed_where_no_rule_limits_what_it_can_set(where: str) -> None:
    [warning] = inject(PODS[where]).warnings
    assert "configuration file may override what is injected" in warning
    rules = "- {name: a, deny: {license: [accept]}, require: [license], force: {ring: blue}}"
    assert not decided(rules, PODS[where]).problems


def test_rule_that_is_not_enforced_warns_of_the_file() -> None:
    pod = a_pod(args=["--config-files=/etc/x.toml"])
    outcome = decided("- {name: a, action: warn, force: {update-strategy: none}}", pod)
    assert any("policy rule a: the Supervisor's configuration file may set" in text for text in outcome.warnings)


@pytest.mark.parametrize(
    ("force", "path"),
    [("{config-map: ours}", "/hab/user/redis/config/user.toml"), ("{discovery: managed}", "/habitat/peers")],
)
def test_file_of_the_user_does_not_hide_the_one_that_a_rule_forces(force: str, path: str) -> None:
    outcome = decided(f"- {{name: a, force: {force}}}", mounted(path, subPath="x"))
    [problem] = outcome.problems
    assert problem.where == "spec.containers[app].volumeMounts"
    assert problem.what.startswith("another volume is mounted inside")


# the service's own file -----------------------------------------------------------------------------------------------

FORCED_CONFIG = "- {name: a, force: {config: 'port = 1'}}"
OWN_FILES = {
    "habitat.sh/config-map": a_pod(with_redis(config_map="mine")),
    "habitat.sh/config-secret": a_pod(with_redis(config_secret="mine")),
    "spec.containers[app].volumeMounts": mounted("/hab/user/redis/config"),
    "spec.containers[app].volumeMounts ": mounted("/hab/user/redis/config/user.toml", subPath="user.toml"),
    "spec.containers[app].volumeMounts  ": mounted("/hab/user/redis"),
}


@pytest.mark.parametrize("where", OWN_FILES)
def test_user_toml_does_not_override_a_forced_config(where: str) -> None:
    """The Supervisor prefers user.toml to the variable that `config` becomes."""
    outcome = decided(FORCED_CONFIG, OWN_FILES[where])
    [problem] = outcome.problems
    assert (problem.where, outcome.reason.code) == (where.strip(), "PolicyDenied")
    assert problem.what == "the file user.toml overrides config, which policy rule a forces"


def test_default_file_of_the_namespace_gives_way_to_a_forced_config() -> None:
    rules = policy(FORCED_CONFIG).rules(a_pod(), "shop", {}).with_defaults(Layer("namespace shop", {"config-map": "x"}))
    outcome = inject(a_pod(), Situation(namespace="shop", rules=rules))
    assert outcome.spec is not None
    assert (outcome.spec.options.config, outcome.spec.options.config_map) == ("port = 1", None)
    assert "the default config-map of namespace shop is ignored" in outcome.warnings[-1]


def test_rules_may_force_both_config_and_a_file() -> None:
    assert not decided("- {name: a, force: {config: 'port = 1', config-map: ours}}", a_pod()).problems
