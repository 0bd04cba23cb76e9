"""The parser reads the user's args as the Supervisor does (testbed/supervisor.md#command-line)."""

import pytest

from webhook.inject.annotations.command_line import CommandLine, parse_command_line


def read(*args: str, custom: bool = False) -> CommandLine:
    return parse_command_line(list(args), command=[] if custom else None)


@pytest.mark.parametrize(
    "args", ["-t leader", "-tleader", "-t=leader", "--topology leader", "--topology=leader", "-vIt leader"]
)
def test_every_spelling_of_a_flag_is_the_same_flag(args: str) -> None:
    line = read(*args.split())
    assert (line.value("--topology"), line.problems) == ("leader", ())


def test_repeatable_flags_accumulate_and_split_at_spaces() -> None:
    assert read("--peer", "a", "b", "--peer=c d").flags["--peer"] == ("a", "b", "c", "d")


@pytest.mark.parametrize(
    ("args", "message"),
    [
        (["--group=a", "--group=a"], "--group is set twice"),
        (["-v", "-v"], "-v is set twice"),
        (["--group"], "--group has no value"),
        (["--group", "--org=x"], "--group has no value"),
        (["--no-color=yes"], "--no-color takes no value"),
        (["--peer=a", "--peer-watch-file=b"], "cannot be used together"),
        (["--local-gossip-mode", "--listen-gossip=0.0.0.0:1"], "cannot be used together"),
        (["--ring=a", "--ring-key=b"], "cannot be used together"),
        (["--group=a", "core/redis"], "is an unexpected argument"),
        (["run", "core/redis", "core/other"], "is an unexpected argument"),
        (["sh", "-c", "x"], "must be run, start or a flag"),
        (["--help"], "prints a text and exits"),
        (["-V"], "prints a text and exits"),
    ],
)
def test_invalid_args_are_reported(args: list[str], message: str) -> None:
    assert any(message in p for p in read(*args).problems)


@pytest.mark.parametrize(
    ("command", "args", "locations"),
    [
        (None, "run --x=1 core/redis", ("args[1]", "args[2]")),
        ("hab sup run --x=1 core/redis", "", ("command[3]", "command[4]")),
        ("hab sup run --x=1", "-v core/redis", ("command[3]", "args[1]")),
        ("tini", "-s -- /init.sh run --x=1 core/redis", ("args[4]", "args[5]")),
    ],
)
def test_words_are_identified_by_their_location(command: str | None, args: str, locations: tuple[str, str]) -> None:
    line = parse_command_line(args.split(), command=command.split() if command else None)
    assert (*line.unknown_flags, line.ident_location) == locations
    assert line.ident == "core/redis"


def test_custom_entrypoint_may_have_words_of_its_own() -> None:
    assert read("wrapper", "run", "core/redis", "--group=x", custom=True).ident == "core/redis"
    assert not read("anything", "else", custom=True).problems


@pytest.mark.parametrize(
    "command",
    [
        "hab sup run --group=x core/redis",
        "/usr/bin/hab-launch run --group=x core/redis",
        "hab-launch ru --group=x core/redis",
        "hab-sup r --group=x core/redis",
        "hab sup sta --group=x core/redis",
        "doppler run --config=x -- hab sup run --group=x core/redis",
        "/entry.sh start --group=x core/redis",
    ],
)
def test_command_may_hold_the_first_words_of_the_supervisor(command: str) -> None:
    line = parse_command_line(["-v", "--", "x"], command=command.split())
    assert (line.ident, line.flags, line.flags_end) == ("core/redis", {"--group": ("x",), "-v": ()}, 1)


def test_alias_of_run_counts_only_after_a_program_of_habitat() -> None:
    assert parse_command_line(["ru", "core/redis"], command=["/bin/hab-launch"]).ident == "core/redis"
    assert parse_command_line(["r", "core/redis"], command=["wrapper"]).ident is None


def test_command_that_ends_the_flags_leaves_no_room_for_more() -> None:
    assert (
        "no flags can be added" in parse_command_line([], command=["hab", "sup", "run", "--", "core/redis"]).problems[0]
    )


def test_variable_in_the_command_is_shown_by_its_name() -> None:
    line = parse_command_line([], {"A": "hunter2"}, command=["hab", "sup", "run", "core/redis", "--group=$(A)"])
    assert line.flags["--group"] == ("hunter2",)
    assert line.quote("hunter2") == '"$(A)"'
