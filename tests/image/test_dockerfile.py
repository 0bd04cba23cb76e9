"""The Dockerfile describes the image that the installation expects, and tools/image parses it correctly."""

import re
from pathlib import Path

import pytest

from testbed import ROOT
from testbed.image.product import USER_ID
from tools.image import context, dockerfile
from tools.image.build import DOCKERFILE

PARSED = dockerfile.read(DOCKERFILE)
FINAL_STAGE = PARSED.stages[-1]


def test_packages_are_installed_in_the_base_image_unless_another_one_is_named() -> None:
    assert re.fullmatch(r"python:3\.14-slim-\w+", PARSED.arguments["BASE"])
    assert "\nARG BUILD=${BASE}\n" in DOCKERFILE.read_text()
    assert [stage.base for stage in PARSED.stages] == ["${BUILD}", "${BASE}"]


def test_user_is_a_number_that_is_not_root() -> None:
    assert FINAL_STAGE.last("USER").text == f"{USER_ID}:{USER_ID}"


def test_no_shell_starts_the_program() -> None:
    assert FINAL_STAGE.last("ENTRYPOINT").exec_form == ["habitat-webhook"]
    assert FINAL_STAGE.last("CMD").exec_form == ["serve"]
    assert all(run.exec_form for run in FINAL_STAGE.all("RUN"))


def test_downloads_are_locked_with_hashes() -> None:
    steps = [part for stage in PARSED.stages for run in stage.all("RUN") for part in run.text.split("&&")]
    installs = [step for step in steps if re.search(r"\bpip\b.*\b(install|wheel|download)\b", step)]
    assert len(installs) == 5
    for step in installs:
        assert "--no-index" in step or re.search(r"--require-hashes -r requirements[a-z-]*\.lock", step), step


def test_nothing_is_added_from_elsewhere() -> None:
    assert {i.name for stage in PARSED.stages for i in stage.instructions} <= {
        *("ARG", "CMD", "COPY", "ENTRYPOINT", "ENV", "LABEL", "RUN", "USER", "WORKDIR")
    }


def test_build_context_has_only_the_sources_of_the_wheel() -> None:
    sent = {str(path) for path in context.files(ROOT)}
    folders = ("webhook", "certs", "deploy/examples")
    files = (path for name in folders for path in (ROOT / name).rglob("*") if path.is_file() and path.suffix != ".pyc")
    code = {str(path.relative_to(ROOT)) for path in files}
    locks = {"requirements.lock", "requirements-build.lock"}
    assert sent == code | locks | {"pyproject.toml", "setup.py", "README.md", "LICENSE"}


@pytest.mark.parametrize(
    ("rules", "included"),
    [
        ("", ["a/b.py", "a/c/d.pyc", "e"]),
        ("*\n!a\n", ["a/b.py", "a/c/d.pyc"]),
        ("*\n!a\n**/c\n", ["a/b.py"]),
        ("# a comment\n**/*.pyc\n/e\n", ["a/b.py"]),
        ("a/*\n!a/c\n", ["a/c/d.pyc", "e"]),
    ],
)
def test_dockerignore_follows_the_reference(tmp_path: Path, rules: str, included: list[str]) -> None:
    for name in ("a/b.py", "a/c/d.pyc", "e"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    (tmp_path / ".dockerignore").write_text(rules)
    assert [str(path) for path in context.files(tmp_path) if path.name != ".dockerignore"] == included


def test_dockerfile_is_read_with_its_flags_and_continued_lines(tmp_path: Path) -> None:
    path = tmp_path / "Dockerfile"
    path.write_text(
        "# a comment\nARG BASE=a:1\nFROM ${BASE} AS one\nRUN --mount=type=cache,target=/c \\\n    # why\n    a \\\n"
        '    && b\nFROM one\nENV A=1 B="x $A"\nCMD ["a", "b c"]\n'
    )
    parsed = dockerfile.read(path)
    assert parsed.arguments == {"BASE": "a:1"}
    assert [(stage.base, stage.name) for stage in parsed.stages] == [("${BASE}", "one"), ("one", "")]
    (run,) = parsed.stages[0].instructions
    assert (run.flag("mount"), run.text, run.line) == ("type=cache,target=/c", "a && b", 4)
    environment, command = parsed.stages[1].instructions
    assert environment.pairs({"A": "0"}) == {"A": "1", "B": "x 0"}
    assert command.exec_form == ["a", "b c"]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("RUN a\n", "Dockerfile:1: RUN before the first FROM"),
        ("FROM a b\n", "Dockerfile:1: FROM a b: expected"),
        ("FROM a\n\nRUN\n", "Dockerfile:3: no instruction"),
        ("FROM a\nRUN a \\\n", "Dockerfile:2: the last line is continued"),
    ],
)
def test_invalid_dockerfile_is_refused_with_its_line(tmp_path: Path, text: str, message: str) -> None:
    (tmp_path / "Dockerfile").write_text(text)
    with pytest.raises(ValueError, match=re.escape(message)):
        dockerfile.read(tmp_path / "Dockerfile")
