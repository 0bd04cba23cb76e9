"""Extract anchors, commands, and example files from the pages in docs/."""

import re
from pathlib import Path
from textwrap import dedent

from testbed import ROOT

DOCS = ROOT / "docs"

_HEADING = re.compile(r"^#+ (.*)$", re.MULTILINE)
_SECTION = re.compile(r"^#+ (?P<title>.+)\n(?P<text>(?:(?!#+ ).*\n)*)", re.MULTILINE)
_CONSOLE_BLOCK = re.compile(r"^ *```console\n(?P<lines>.*?)^ *```", re.MULTILINE | re.DOTALL)
_SAVED_FILE = re.compile(
    r"as `(?P<name>[\w./-]+\.(yaml|sh))`.*?\n( *)```\2\n(?P<text>.*?)^\3```", re.MULTILINE | re.DOTALL
)
_EXAMPLE_FILE = re.compile(r"\[(?P<name>[\w-]+\.(yaml|sh))\]\((?P<path>\.\./deploy/examples/[\w/-]+/(?P=name))\)")
_INLINE_COMMAND = re.compile(r"`(?P<command>(?:kubectl|habitat-webhook) [^`]+)`")


def anchors(page: str | Path) -> set[str]:
    """Return the anchors of a page: its explicit ids, and those that GitHub generates from its headings."""
    text = (DOCS / page).read_text()
    headings = _HEADING.findall(text) + re.findall(r'<a id="([\w-]+)">', text)
    return set(map(_anchor, headings))


def _anchor(heading: str) -> str:
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def passage(page: str, anchor: str) -> str:
    """Return what a reader sees after following a link: a page, a section, or the paragraph or row with that id."""
    text = (DOCS / page).read_text()
    if not anchor:
        return text
    if explicit := re.search(rf'<a id="{re.escape(anchor)}"></a>(\s*.+(?:\n[^|\n].*)*)', text):
        return explicit[1]
    heading = next(match for match in _HEADING.finditer(text) if _anchor(match[1]) == anchor)
    level = heading[0].index(" ")
    return heading[0] + re.split(rf"\n#{{1,{level}}} ", text[heading.end() :])[0]


def commands(page: str) -> dict[str, list[str]]:
    """Return the lines that start with `$ ` in console blocks, by heading. Headings without commands are omitted."""
    sections = _SECTION.finditer((DOCS / page).read_text())
    return {section["title"]: lines for section in sections if (lines := _commands_in(section["text"]))}


def steps(page: str, heading: str) -> dict[int, list[str]]:
    """Return the commands of each numbered step below a heading."""
    [text] = (found["text"] for found in _SECTION.finditer((DOCS / page).read_text()) if found["title"] == heading)
    _, *parts = re.split(r"^([0-9]+)\. ", text, flags=re.MULTILINE)
    return {int(number): _commands_in(step) for number, step in zip(parts[::2], parts[1::2], strict=True)}


def _commands_in(text: str) -> list[str]:
    blocks = "".join(block["lines"] for block in _CONSOLE_BLOCK.finditer(text)).replace("\\\n", "")
    return [line.removeprefix("$ ") for line in map(str.lstrip, blocks.splitlines()) if line.startswith("$ ")]


def files(page: str) -> dict[str, str]:
    """Return the text of each file that the page tells its reader to save, by file name."""
    text = (DOCS / page).read_text()
    linked = {match["name"]: (DOCS / match["path"]).read_text() for match in _EXAMPLE_FILE.finditer(text)}
    return linked | {match["name"]: dedent(match["text"]) for match in _SAVED_FILE.finditer(text)}


def transcript(page: str) -> list[tuple[str, str]]:
    """Return each command of a page, and the output that the page shows for it."""
    blocks = (dedent(block["lines"]) for block in _CONSOLE_BLOCK.finditer((DOCS / page).read_text()))
    steps = (step.partition("\n") for block in blocks for step in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:])
    return [(command, output) for command, _, output in steps]


def shows(shown: str, printed: str) -> bool:
    """Return whether a page shows what a command has printed, apart from spacing. An ellipsis stands for any text."""
    parts = (re.escape(part.strip()) for part in " ".join(shown.split()).split("…"))
    return re.fullmatch(".*".join(parts), " ".join(printed.split())) is not None


def inline(page: str) -> list[str]:
    """Return the commands that appear as inline code in the text of a page."""
    return [match["command"] for match in _INLINE_COMMAND.finditer((DOCS / page).read_text())]


def log_prefix() -> re.Pattern[str]:
    """Return the pattern that the rule for a log collector removes from each line."""
    (pattern,) = re.findall(r"subst\('(.+?)'", passage("troubleshooting.md", "logs"))
    return re.compile(pattern, re.ASCII)


def restore_command() -> str:
    """Return the command that loads $backup into PostgreSQL, for a local `psql` that PGHOST points at the leader."""
    (command,) = steps("backups.md", "Restore PostgreSQL")[3]
    return re.sub(r"kubectl .* -- psql -h /tmp", "psql", command)
