"""Find the parts of a package that Supervisors 1.6 and 2 interpret differently.

Supervisor 1.6 renders templates with version 0.28 of the handlebars crate, and Supervisor 2 with version 6. Each rule
was observed by running `hab plan render` of both (testbed/supervisor.md#templates). The rules for hook names follow
`Hook::load` in habitat-sh/habitat, components/common/src/templating/hooks.rs.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Any

from webhook.packages.images.habitat.contents import PackageContents
from webhook.packages.images.habitat.declared_values import parse_config
from webhook.packages.images.habitat.ports import config_value

_RENAMED_HOOKS = {
    "file_updated": "file-updated",
    "health_check": "health-check",
    "post_run": "post-run",
    "post_stop": "post-stop",
    "reload": "reconfigure",
}
MAX_CHECKED_TAGS = 50_000
"""The number of tags that are checked in one package, which takes about a second. Repeated expressions do not count."""

_MAX_TAG_LENGTH = 1000
_TAG = re.compile(rf"\{{\{{\{{?(?P<left>~?)(?P<body>[^{{}}]{{0,{_MAX_TAG_LENGTH}}}?)(?P<right>~?)\}}\}}\}}?")
_STRING = re.compile(r'"(?:[^"\\]|\\.)*+"?')
_PLAIN_EXPRESSION = re.compile(r"(?!\s*else\b)[^#/^!~]*+")
"""The text of a tag that has the same effect wherever it stands in a block."""

_BLOCK_PARAMETERS = re.compile(r"\bas\s*\|([^|]*)\|")
_ROOT_PATH = re.compile(r"(?<![\w./@-])(?:(?:cfg|sys|pkg|svc|bind)\.|@index\b|this\b)")
_NEW_HELPERS = "eq|ne|gt|gte|lt|lte|and|or|not|len"
_INDENTED_FORMATS = (".yml", ".yaml", ".py")
_END_OF_LINE = re.compile(r"[ \t]*\r?\n")


class Effect(Enum):
    """What happens when one Supervisor runs something that was written for the other."""

    FAILS = "fails"
    """The template is rejected."""

    MISREADS = "misreads"
    """The template or hook is accepted, but its meaning changes."""

    REFORMATS = "reformats"
    """Only white space changes, which most formats ignore."""

    UNCLEAR = "unclear"
    """The Supervisors behave differently, but it is not evident which behavior the author intended."""


@dataclass(frozen=True, slots=True)
class Difference:
    """A part of a package whose behavior depends on the Supervisor."""

    location: str
    """The path of a file, followed by a line number if there is one."""

    written_for: str
    """The Supervisor version that this part needs, or "" if that is unclear."""

    effect: Effect
    explanation: str

    def __str__(self) -> str:
        return f"{self.location}: {self.explanation}"


@dataclass(frozen=True, slots=True)
class _Rule:
    """A pattern that is matched against the body of a tag, after string literals have been emptied."""

    pattern: str
    written_for: str
    effect: Effect
    explanation: str


@dataclass(frozen=True, slots=True)
class _Placement:
    """The position of a tag in its line."""

    stands_alone: bool
    """Whether it is a block tag with only white space around it. Supervisor 2 removes such a line."""

    continues_line: bool
    """Whether the rendered output before the tag does not end in a line break."""

    is_indented: bool
    """Whether the indentation before the tag reaches the rendered output."""


@dataclass(slots=True)
class _Block:
    """An open block."""

    scope: str
    """The innermost helper that changes what a path refers to."""

    tags: list[_Placement]
    """The placements of the opening tag and of the `else` tags so far."""


_TagDifference = tuple[str, Effect, str]
"""A Difference without its location: `written_for`, `effect`, and `explanation`."""

_RULES = (
    _Rule(r"[\w\]-]\[", "1.6", Effect.FAILS, "Supervisor 2 rejects object[index]; it needs object.[index]"),
    _Rule(r"(?:^|\s)\.(?:\s|$)", "1.6", Effect.FAILS, "Supervisor 2 rejects {{.}}; it needs {{this}}"),
    _Rule(r'\.\["', "1.6", Effect.MISREADS, 'Supervisor 2 finds no value for object.["key"]; it needs object.[key]'),
    _Rule(rf"(?:^#?|\()\s*(?:{_NEW_HELPERS})\s", "2", Effect.FAILS, "Supervisor 1.6 does not have this helper"),
    _Rule(r"\s'[^']*'", "2", Effect.FAILS, "Supervisor 1.6 rejects strings in single quotes"),
    _Rule(r"^else\s+\S", "2", Effect.MISREADS, "Supervisor 1.6 does not support {{else if}}"),
    _Rule(r"@root\b", "2", Effect.MISREADS, "Supervisor 1.6 finds no value for @root"),
    _Rule(
        r"^#\s*each.*\|\s*[\w-]+\s+[\w-]+\s*\|",
        "",
        Effect.UNCLEAR,
        "the parameters of this block are |key value| for Supervisor 1.6, and |value key| for Supervisor 2",
    ),
    _Rule(r"\.\./\.\./", "", Effect.UNCLEAR, "Supervisors 1.6 and 2 can resolve ../../ differently"),
)


def has_templates(service: PackageContents) -> bool:
    return any("{{" in text for text in service.templates.values())


def find_differences(service: PackageContents) -> list[Difference]:
    """Return the parts of a service's templates and hooks whose behavior depends on the Supervisor."""
    defaults = parse_config(service.texts.get("default.toml", ""))
    budget = iter(range(MAX_CHECKED_TAGS, 0, -1))
    in_templates = (
        diff for path, text in service.templates.items() for diff in _check_template(path, text, defaults, budget)
    )
    return [*in_templates, *_check_hook_names(service), *map(_too_large, service.oversized_templates)]


def _too_large(path: str) -> Difference:
    return Difference(path, "", Effect.UNCLEAR, "this template is too large to be checked")


def _check_hook_names(service: PackageContents) -> Iterator[Difference]:
    hooks = service.files.get("hooks", ())
    for old, new in _RENAMED_HOOKS.items():
        if old in hooks and new not in hooks:
            explanation = f"Supervisor 2 ignores this hook; it needs the name {new}"
            yield Difference(f"hooks/{old}", "1.6", Effect.MISREADS, explanation)


def _check_template(
    path: str, text: str, defaults: Mapping[str, Any] | None, budget: Iterator[int]
) -> Iterator[Difference]:
    """Yield the first occurrence of each kind of difference in a template. Each check takes one item of `budget`."""
    line, previous_start, trimmed_until = 1, 0, -1
    blocks = [_Block("", [])]
    reported: set[str] = set()
    checked: set[tuple[str, str]] = set()
    for tag in _TAG.finditer(text):
        expression = (tag[0], blocks[-1].scope)
        is_escaped = text[tag.start() - 1] == "\\"
        if expression in checked and not is_escaped:
            continue
        if not next(budget, 0):
            yield _too_large(path)
            return
        if not is_escaped and _PLAIN_EXPRESSION.fullmatch(tag[0].lstrip("{")):
            checked.add(expression)
        line += text.count("\n", previous_start, tag.start())
        body = _STRING.sub('""', tag["body"].strip())
        placement = _placement(tag, body, trimmed_until)
        tag_differences = (
            *_check_white_space(tag, placement, path),
            *_check_expression(tag, body, blocks[-1].scope, defaults),
            *_check_block(body, placement, blocks),
        )
        for written_for, effect, explanation in tag_differences:
            if explanation not in reported:
                reported.add(explanation)
                yield Difference(f"{path}:{line}", written_for, effect, explanation)
        previous_start, trimmed_until = tag.start(), tag.end() if tag["right"] else -1


def _is_else(body: str) -> bool:
    return body == "^" or body.split()[:1] == ["else"]


def _placement(tag: re.Match[str], body: str, trimmed_until: int) -> _Placement:
    """Return the position of a tag. `trimmed_until` is the end of the previous tag if that ends in `~`, or -1."""
    text, start = tag.string, tag.start()
    while start and text[start - 1].isspace():
        start -= 1
    _, line_break, indentation = text[start : tag.start()].rpartition("\n")
    begins_line = bool(line_break) or not start
    is_block_tag = body.startswith(("#", "/", "!")) or _is_else(body)
    is_trimmed = bool(start) and (bool(tag["left"]) or start == trimmed_until)
    return _Placement(
        stands_alone=is_block_tag and begins_line and bool(_END_OF_LINE.match(text, tag.end())),
        continues_line=is_trimmed or not begins_line,
        is_indented=bool(indentation) and not is_trimmed,
    )


def _check_white_space(tag: re.Match[str], placement: _Placement, path: str) -> Iterator[_TagDifference]:
    """Check a tag that stands alone. Both Supervisors trim next to a `~`, but only 1.6 keeps the rest of the line."""
    if placement.stands_alone and placement.continues_line and not tag["right"]:
        yield "1.6", Effect.MISREADS, "Supervisor 2 joins the lines before and after this tag, because of the ~"
    elif placement.stands_alone and placement.is_indented and tag["right"]:
        effect = Effect.MISREADS if path.endswith(_INDENTED_FORMATS) else Effect.REFORMATS
        yield "1.6", effect, "Supervisor 2 removes the indentation of the next line, because of the ~"


def _check_expression(
    tag: re.Match[str], body: str, scope: str, defaults: Mapping[str, Any] | None
) -> Iterator[_TagDifference]:
    if tag.string[tag.start() - 1 : tag.start()] == "\\":
        yield "", Effect.UNCLEAR, "Supervisor 1.6 keeps the backslash before {{, and Supervisor 2 removes it"
        return
    if body.startswith("!"):
        return
    yield from ((rule.written_for, rule.effect, rule.explanation) for rule in _RULES if re.search(rule.pattern, body))
    if scope == "eachAlive" and _ROOT_PATH.search(_BLOCK_PARAMETERS.sub("", body)):
        yield "", Effect.UNCLEAR, "inside eachAlive, Supervisors 1.6 and 2 give this expression different values"
    value = config_value(defaults, body.removeprefix("cfg.")) if body.startswith("cfg.") else None
    if isinstance(value, list) and value:
        yield "", Effect.UNCLEAR, "Supervisor 1.6 prints this list as [a, b, ], and Supervisor 2 as [a, b]"


def _check_block(body: str, placement: _Placement, blocks: list[_Block]) -> Iterator[_TagDifference]:
    """Track open blocks, and report a block whose tags mix whole lines with partial lines."""
    if body.startswith("#"):
        helper = next(iter(body[1:].split()), "")
        blocks.append(_Block(helper if helper in ("each", "eachAlive", "with") else blocks[-1].scope, [placement]))
    elif _is_else(body):
        blocks[-1].tags.append(placement)
    elif body.startswith("/") and len(blocks) > 1:
        tags = [*blocks.pop().tags, placement]
        removes_line = any(tag.stands_alone and not tag.continues_line for tag in tags)
        if removes_line and any(tag.continues_line for tag in tags):
            yield "", Effect.UNCLEAR, "Supervisors 1.6 and 2 may differ in the line breaks of the block that ends here"
