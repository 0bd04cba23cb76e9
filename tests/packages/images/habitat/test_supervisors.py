"""Choose the Supervisor for a package, and find matching releases of hab and hab-sup."""

import pytest

from testbed.processes.command_line import run
from testbed.samples.harts import BASE_PACKAGES, GLIBC, HAB, LAUNCHER, REDIS, SERVICE, SUP, Origins, supervisor
from testbed.servers.depot import empty_depot
from tests.packages.images.image_command import error_of, packages_in, run_image, supervisor_in
from webhook.packages.images.habitat.templates import MAX_CHECKED_TAGS

JOINS_LINES = "# a comment\n{{~#if cfg.password}}\npassword {{cfg.password}}\n{{~/if}}\n"
SWAPS_PARAMETERS = "{{#each cfg.users as |a b|}}{{a}}{{/each}}"


@pytest.fixture
def both_supervisors(origins: Origins) -> Origins:
    supervisor(origins, "core")
    return origins


def with_files(origins: Origins, files: dict[str, str], ident: str = REDIS) -> None:
    origins.package(ident, SERVICE | {"default.toml": 'hosts = ["a"]'} | files, GLIBC)


def remove(origins: Origins, pattern: str) -> None:
    for file in origins.folder.glob(pattern):
        file.unlink()


@pytest.mark.parametrize(
    ("path", "text", "version", "reason"),
    [
        ("config/a.conf", JOINS_LINES, "1.6", "config/a.conf:2: Supervisor 2 joins the lines"),
        ("config/a.conf", JOINS_LINES.replace("\n", "\r\n"), "1.6", "config/a.conf:2: Supervisor 2 joins the lines"),
        ("config/a.conf", "{{cfg.a ~}}\n{{#if cfg.b}}\nc{{/if}}", "1.6", "a.conf:2: Supervisor 2 joins the lines"),
        ("config/d/a.yml", "a:\n  {{#if cfg.b ~}}\n  - b\n  {{/if ~}}\n", "1.6", "a.yml:2: Supervisor 2 removes the"),
        ("hooks/init", "\n\n{{cfg.hosts[0]}}", "1.6", "hooks/init:3: Supervisor 2 rejects object[index]"),
        ("config_install/a", "{{#each cfg.hosts}}{{.}}{{/each}}", "1.6", "Supervisor 2 rejects {{.}}"),
        ("config/a", '{{cfg.users.["a"]}}', "1.6", "Supervisor 2 finds no value"),
        ("hooks/health_check", "", "1.6", "hooks/health_check: Supervisor 2 ignores this hook"),
        ("hooks/reload", "", "1.6", "it needs the name reconfigure"),
        ("config/a", '{{#if (eq cfg.a "b")}}{{/if}}', "2", "config/a:1: Supervisor 1.6 does not have this helper"),
        ("config/a", "{{#if cfg.a}}{{else if cfg.b}}{{/if}}", "2", "does not support {{else if}}"),
        ("config/a", "{{@root.cfg.a}}", "2", "no value for @root"),
        ("config/a", "{{strConcat 'a' cfg.b}}", "2", "single quotes"),
        ("config/a", 'a {{~cfg.hosts.[0]~}} {{strConcat "a[0]" "."}}\n{{#if cfg.b}}\nb\n{{/if}}\n', "2", "nothing in"),
        ("share/a.md", JOINS_LINES, "2", "nothing in the package needs Supervisor 1.6"),
    ],
)
def test_supervisor_is_the_one_that_the_package_was_written_for(both_supervisors, path, text, version, reason):
    with_files(both_supervisors, {path: text})
    result = run_image(both_supervisors)
    assert supervisor_in(result) == version
    message, _ = result.stderr.splitlines()
    assert message.startswith(f"Supervisor {version} (")
    assert reason in message


@pytest.mark.parametrize(
    "text",
    [
        SWAPS_PARAMETERS,
        "{{#eachAlive svc.members as |member|}}{{#if member.leader}}{{cfg.port}}{{/if}}{{/eachAlive}}",
        "hosts: {{cfg.hosts}}",
        "\\{{literal}}",
        "{{../../cfg.a}}",
        pytest.param("x" * (1 << 20) + "x", id="too-large"),
    ],
)
def test_unclear_template_is_a_warning(both_supervisors, text):
    with_files(both_supervisors, {"config/a": text})
    result = run_image(both_supervisors)
    assert supervisor_in(result) == "1.6"
    assert "\nwarning: config/a:" in result.stderr
    assert "add --supervisor 2" in result.stderr


def test_block_that_mixes_whole_lines_and_parts_is_a_warning(both_supervisors):
    with_files(both_supervisors, {"config/a": "a{{#if cfg.b}}\nb\n{{/if}}\nc"})
    assert (
        "warning: config/a:3: Supervisors 1.6 and 2 may differ in the line breaks" in run_image(both_supervisors).stderr
    )


def test_package_older_than_habitat_2_gets_1_6_without_a_warning(both_supervisors):
    old = "core/redis/4.0.14/20200421191514"
    with_files(both_supervisors, {"config/a": SWAPS_PARAMETERS + "{{#if cfg.a}}{{else if cfg.b}}{{/if}}"}, old)
    result = run_image(both_supervisors, package=old)
    assert supervisor_in(result) == "1.6"
    assert "older than Habitat 2" in result.stderr
    assert "warning" not in result.stderr


def test_flag_overrides_the_choice_and_names_the_location(both_supervisors):
    with_files(both_supervisors, {"config/a": JOINS_LINES})
    result = run_image(both_supervisors, "--supervisor", "2")
    assert supervisor_in(result) == "2"
    assert "warning: config/a:2: Supervisor 2 joins the lines" in result.stderr


def test_conflicting_templates_get_the_supervisor_that_can_start(both_supervisors):
    with_files(both_supervisors, {"config/a": JOINS_LINES, "config/b": "{{len cfg.hosts}}"})
    result = run_image(both_supervisors)
    assert supervisor_in(result) == "2"
    assert "warning: config/a:2:" in result.stderr


def test_needed_supervisor_is_not_substituted(origins):
    with_files(origins, {"config/a": JOINS_LINES})
    message = error_of(run_image(origins))
    assert "Supervisor 1.6 is not available" in message
    assert "config/a:2" in message


def test_source_with_only_1_6_is_used_or_recommended(both_supervisors):
    remove(both_supervisors, "chef-*.hart")
    assert supervisor_in(run_image(both_supervisors)) == "1.6"
    assert "Only Supervisor 1.6 is available" in error_of(run_image(both_supervisors, "--supervisor", "2"))


def test_builder_with_only_1_6_is_used(both_supervisors, depot):
    for ident in (HAB, SUP, LAUNCHER):
        depot.demote(ident, "base")
    depot.promote_supervisor("core", "stable")
    assert supervisor_in(run("image", "core/redis", "--builder", depot.url, "--output", "-")) == "1.6"


@pytest.fixture
def own_builder(both_supervisors):
    """A Builder that has only Redis in its channels."""
    with empty_depot(both_supervisors) as depot:
        depot.promote(REDIS, "base")
        yield depot


def image_from(depot, *arguments: str):
    return run("image", "core/redis", "--builder", depot.url, "--output", "-", *arguments)


@pytest.mark.parametrize(("option", "origin"), [("auto", "chef"), ("2", "chef"), ("1.6", "core")])
def test_builder_that_was_filled_as_in_chefs_manual_has_both_supervisors(own_builder, option, origin):
    for promoted in BASE_PACKAGES:
        own_builder.promote_supervisor(promoted, "stable", others="base")
    assert packages_in(image_from(own_builder, "--supervisor", option)) == {REDIS, *BASE_PACKAGES[origin]}


def test_second_channel_changes_no_image_that_the_first_can_provide(own_builder):
    own_builder.promote_supervisor("core", "stable")
    before = image_from(own_builder)
    own_builder.promote_supervisor("chef", "stable")
    own_builder.promote("core/cacerts/2027.01.01/20270101000000", "base")
    assert image_from(own_builder).stdout_bytes == before.stdout_bytes
    assert "Supervisor 2 is not available in base" in before.stderr
    own_builder.demote("core/cacerts/2027.01.01/20270101000000", "base")
    assert supervisor_in(image_from(own_builder, "--supervisor", "2")) == "2"


@pytest.mark.parametrize("tools", ["approved", "base"])
def test_user_can_name_the_channel_of_the_supervisor(own_builder, tools):
    own_builder.promote_supervisor("chef", "approved", others=tools)
    message = error_of(image_from(own_builder))
    assert "the channels base and stable have no release of chef/hab" in message
    assert "add --base-pkgs-channel" in message
    assert supervisor_in(image_from(own_builder, "--base-pkgs-channel", "approved")) == "2"
    own_builder.promote_supervisor("chef", "base")
    assert "the channel aproved has no release" in error_of(image_from(own_builder, "--base-pkgs-channel", "aproved"))


def test_hab_and_supervisor_have_the_same_version(origins, depot):
    newer = "chef/hab/2.2.0/20261001000000"
    origins.package(newer, {"bin/hab": "hab"})
    depot.promote(newer, "base")
    assert {HAB, SUP} <= packages_in(run_image(origins))
    assert {HAB, SUP} <= packages_in(run("image", "core/redis", "--builder", depot.url, "--output", "-"))
    remove(origins, "chef-hab-2.1.*")
    assert "have different versions; add one of chef/hab/2.1.78, chef/hab-sup/2.2.0" in error_of(run_image(origins))


def test_needed_supervisor_is_named_if_builder_does_not_respond(origins, unreachable_builder):
    with_files(origins, {"config/a": JOINS_LINES})
    message = error_of(run_image(origins, "--builder", unreachable_builder))
    for part in ("Supervisor 1.6 is not available", "config/a:2", "does not respond", "add --supervisor 2"):
        assert part in message
    assert supervisor_in(run_image(origins, "--builder", unreachable_builder, "--supervisor", "2")) == "2"


def test_repeated_tags_of_large_templates_are_checked_once(both_supervisors):
    with_files(both_supervisors, {"config/a": "{{cfg.a}}\n" * 2 * MAX_CHECKED_TAGS + "{{len cfg.hosts}}"})
    assert f"config/a:{2 * MAX_CHECKED_TAGS + 1}: Supervisor 1.6 does not" in run_image(both_supervisors).stderr


def test_limit_on_checked_tags_applies_to_the_whole_package(both_supervisors):
    blocks = "{{#if a}}{{/if}}" * (MAX_CHECKED_TAGS // 3)
    with_files(both_supervisors, {"config/a": blocks, "config/b": blocks, "config/c": "text"})
    warnings = [line for line in run_image(both_supervisors).stderr.splitlines() if line.startswith("warning")]
    assert warnings == ["warning: config/b: this template is too large to be checked"]
