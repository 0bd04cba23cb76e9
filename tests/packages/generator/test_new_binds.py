"""What `habitat-webhook new` says about binds, and about a rollout of the services behind them."""

import pytest

from tests.packages.generator.test_new_from_package_files import new, pod  # noqa: F401 - one of them is a fixture
from webhook.packages.images.habitat.reloading import fragile_binds, hook_with_own_members

MEMBERS = "{{~#eachAlive bind.backend.members as |member|}}{{member.sys.ip}}{{~/eachAlive}}"
FIRST, LEADER = "{{bind.backend.first.sys.ip}}", "{{#with bind.backend.leader}}{{sys.ip}}{{/with}}"
RELOAD = 'kill -HUP "$(cat {{pkg.svc_pid_file}})"'
RESTARTS, STALE, SAFE = [True], [False], []


@pytest.mark.parametrize(
    ("templates", "effect"),
    [
        ({"config/a": MEMBERS}, RESTARTS),
        ({"config/a": "{{../bind.[backend].members.[0].sys.ip}}"}, RESTARTS),
        ({"config/a": "{{#with bind.backend as |b|}}{{b.first.sys.ip}}{{/with}}"}, RESTARTS),
        ({"config/a": MEMBERS, "hooks/reconfigure": RELOAD}, SAFE),
        ({"config/a": MEMBERS, "hooks/reload": RELOAD}, SAFE),
        ({"config/a": MEMBERS, "config/b.sh": RELOAD, "hooks/reconfigure": ". {{pkg.svc_config_path}}/b.sh"}, SAFE),
        ({"config/a": MEMBERS, "hooks/reconfigure": "# reload\necho Restarting\nchown hab ."}, STALE),
        ({"config/a": MEMBERS, "hooks/reconfigure": ""}, STALE),
        *[({f"hooks/{hook}": FIRST, "hooks/reconfigure": RELOAD}, RESTARTS) for hook in ("run", "init", "post-run")],
        ({"hooks/health-check": FIRST, "config_install/a": FIRST}, SAFE),
        ({"config/a": "{{#if bind.backend}}{{bind.backend.first.cfg.port}}{{/if}} bind.backend.first"}, SAFE),
        ({"config/a": "{{! bind.backend.first }}{{cfg.bind.backend.first}}"}, SAFE),
    ],
)
def test_effect_of_a_new_address_follows_the_hooks(templates, effect):
    assert [use.restarts for use in fragile_binds(templates).values()] == effect


@pytest.mark.parametrize("piece", ["{{", "{{bind.", "{{#with bind.a}}", "svc_config_path ", "{{bind.a.first}}"])
def test_largest_repetitive_templates_are_read(piece):
    templates = dict.fromkeys(("hooks/run", "hooks/reconfigure"), piece * ((1 << 19) // len(piece)))
    assert (bool(fragile_binds(templates)), hook_with_own_members(templates)) == ("first" in piece, "")


def bind_notes(result):
    return [note for note in result.stderr.splitlines() if "/binds.md" in note]


@pytest.mark.parametrize(
    ("template", "flags", "cure"),
    [
        (MEMBERS, ["--bind=backend:My_App.default"], "--bind backend:service/my-app ("),
        (LEADER, ["--bind=backend:redis.default@acme"], "--bind backend:service/redis-leader ("),
        (FIRST, ["--bind=backend:redis.default"], "--bind backend:service/redis, with -leader"),
        (MEMBERS, [], "--bind backend:service/SERVICE ("),
    ],
)
def test_note_names_the_bind_that_survives_a_rollout(new, template, flags, cure):  # noqa: F811
    [note] = bind_notes(new("port = 80", *flags, files={"config/a": template}, BINDS="backend=port"))
    assert ("restarts" in note, "config/a" in note, cure in note) == (True, True, True), note


def test_one_note_covers_all_binds_that_are_in_use(new):  # noqa: F811
    files = {"hooks/run": FIRST, "hooks/reconfigure": "", "config/a": "{{bind.a.members}}{{bind.b.members}}"}
    flags = ("--bind=backend:web.default", "--bind=a:cache.default")
    [note] = bind_notes(new("port = 80", *flags, files=files, BINDS="backend=port", BINDS_OPTIONAL="a=port\nb=port"))
    assert "--bind backend:service/web --bind a:service/cache," in note
    assert ("behind the bind backend is" in note, "behind the bind a, because" in note) == (True, True)


@pytest.mark.parametrize("bind", ["backend:service/web", "backend:service/web.shop"])
def test_bind_to_a_service_gets_no_note(new, bind):  # noqa: F811
    flags = (f"--bind={bind}", "--config=bind_exports.backend.port = 1")
    result = new("port = 80", *flags, files={"config/a": MEMBERS}, BINDS="backend=port", EXPORTS="port=port")
    assert pod(result)["metadata"]["annotations"]["habitat.sh/bind"] == bind
    assert result.stderr == ""


@pytest.mark.parametrize("flags", [[], ["--config=bind_exports.db.superuser_password = 'a'"], ["--secret=own"]])
def test_service_of_postgresql_needs_the_password_from_the_user(new, flags):  # noqa: F811
    result = new("port = 80", "--bind=db:service/postgresql15-leader", *flags, BINDS="db=port superuser_password")
    assert (
        "--config-from-secret bind_exports.db.superuser_password=postgresql15-passwords/password" in result.stderr
    ) == (not flags)


@pytest.mark.parametrize(("path", "count"), [("hooks/run", 1), ("config/a", 0)])
def test_run_hook_that_lists_its_own_group_gets_a_note(new, path, count):  # noqa: F811
    notes = bind_notes(new("port = 80", files={path: "{{#each svc.members as |member| ~}}{{/each}}"}))
    assert ["hooks/run of the package lists svc.members" in note for note in notes] == [True] * count


@pytest.mark.parametrize(
    ("template", "flags", "warns"),
    [
        ("{{#eachAlive svc.members as |m|}}{{/eachAlive}}", ["--bind=db:service/db"], True),
        ("{{#eachAlive svc.members as |m|}}{{/eachAlive}}", ["--bind=db:db.default"], False),
        ("{{#eachAlive svc.members as |m|}}{{/eachAlive}}", ["--topology=leader", "--ready-command=true"], False),
        ("{{svc.me.sys.ip}} svc.members", [], False),
    ],
)
def test_package_that_lists_its_own_group_is_warned_of_discovery_services(new, template, flags, warns):  # noqa: F811
    result = new("port = 80", *flags, files={"config/peers": template}, BINDS_OPTIONAL="db=port")
    assert (result.exit_code, "config/peers of the package lists svc.members" in result.stderr) == (0, warns)
