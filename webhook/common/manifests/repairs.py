"""Find the line that causes a syntax error, by trying common repairs of single lines.

A parser reports where it gave up. After an unclosed quote, that is the next quote or the end of the file. A repair
counts only if the parser then gets clearly further, so a valid line that merely looks odd is never blamed.
"""

import math
import re
from collections import Counter, deque
from collections.abc import Iterable, Iterator, Sequence
from itertools import islice, pairwise
from typing import NamedTuple

import yaml

from webhook.common.manifests.events import PARSER, mask_colons

_MAX_PARSED = 4_000_000
"""How many characters all trials may parse together."""
_MAX_UNCLOSED, _MAX_PARENTS = 5, 10
_NEARBY = 3
"""The number of lines with content, up to the reported one, in which other mistakes are tried."""

_KEY = r"[ ]*(?:- +)?\w[\w./-]*"
_NO_CONTENT = re.compile(r"\s*#|---")
_OPEN_QUOTE = re.compile(r"""[^#"']*?(?:^|[:,\[{-])\s*(?=("(?:[^"\\]|\\.)*+$|'(?:[^']|'')*+$))""")
_BRACKETS = {"[": "]", "{": "}"}
_INSERTIONS = (
    (re.compile(rf"{_KEY}:(?=\S)"), " ", "a space is missing after the colon", "add it"),
    (re.compile(r" *-(?=[^\s-])"), " ", "a space is missing after the dash", "add it"),
    (re.compile(rf"{_KEY}(?= +[^\s:]|\s*$)"), ":", "a colon is missing after the key", "add it"),
)
_COLON_IN_VALUE = re.compile(rf"({_KEY}: +)\w.*?:(?=\s|$)")


class Repair(NamedTuple):
    """A mistake at a position that counts from 0, and the text of its line without the mistake."""

    line: int
    column: int
    text: str
    problem: str
    advice: str


def find_repair(text: str, error_line: int) -> Repair | None:
    """Return the most likely cause of a syntax error on a line, or None if no repair helps."""
    lines = text.replace("\r\n", "\n").split("\n")
    content = [number for number, line in enumerate(lines) if line.strip() and not _NO_CONTENT.match(line)]
    before = [number for number in reversed(content) if number <= error_line]
    candidates = (
        *islice((repair for number in before for repair in _unclosed(number, lines[number])), _MAX_UNCLOSED),
        *(repair for number in before[:_NEARBY] for repair in _typos(number, lines[number])),
        *_indentations(lines, content, {*before[:_NEARBY], *islice(_parents(lines, before[1:]), _MAX_PARENTS)}),
    )
    best, reached = None, error_line + _NEARBY + 0.0
    for repair in islice(candidates, _MAX_PARSED // (len(text) + 1)):
        if (line := _error_line([*lines[: repair.line], repair.text, *lines[repair.line + 1 :]])) > reached:
            best, reached = repair, line
        if reached == math.inf:
            break
    return best


def _error_line(lines: Sequence[str]) -> float:
    try:
        deque(yaml.parse(mask_colons("\n".join([*lines, ""]))[0], PARSER), maxlen=0)
    except yaml.YAMLError as error:
        mark = getattr(error, "problem_mark", None)
        return mark.line if mark else 0
    return math.inf


def _unclosed(number: int, line: str) -> Iterator[Repair]:
    if match := _OPEN_QUOTE.match(line):
        quote, value = match[1][0], line.rstrip(" ]}") if _BRACKETS.keys() & set(match[0]) else line
        yield Repair(number, match.end(), value + quote + line[len(value) :], "the quote is not closed", f"add {quote}")
    code = line.partition(" #")[0]
    for opening, closing in _BRACKETS.items():
        if code.count(opening) > code.count(closing):
            yield Repair(number, code.index(opening), code + closing, f"the {opening} is not closed", f"add {closing}")


def _typos(number: int, line: str) -> Iterator[Repair]:
    for pattern, missing, problem, advice in _INSERTIONS:
        if match := pattern.match(line):
            yield Repair(number, match.end(), match[0] + missing + line[match.end() :], problem, advice)
    if match := _COLON_IN_VALUE.match(line):
        yield Repair(number, match.end() - 1, match[1] + "x", "the value has a colon", "put the value in quotes")


def _parents(lines: Sequence[str], upward: Iterable[int]) -> Iterator[int]:
    """Yield the lines that open the blocks around a line. The parser notices a wrong one only where its block ends."""
    least = math.inf
    for number in upward:
        if _indent(lines[number]) < least:
            least = _indent(lines[number])
            yield number


def _indentations(lines: Sequence[str], content: Sequence[int], numbers: Iterable[int]) -> list[Repair]:
    """Return repairs that align a line with its neighbors. Those that fit the file best come first."""
    steps = Counter(_indent(lines[below]) - _key_column(lines[above]) for above, below in pairwise(content))
    step = next((size for size, _ in steps.most_common() if size > 0), 2)
    ranked = []
    for number in numbers:
        index, line = content.index(number), lines[number]
        above, below = (lines[content[other]] if 0 <= other < len(content) else "" for other in (index - 1, index + 1))
        columns = {_key_column(above), _key_column(above) + step, _indent(below), _indent(below) - step}
        columns |= {_indent(line) - 1, _indent(line) + 1}
        for column in (column for column in columns - {_indent(line)} if column >= 0):
            new = " " * column + line.lstrip(" ")
            gain = _oddities((above, line, below), step) - _oddities((above, new, below), step)
            problem = f"the line is indented too {'little' if column > _indent(line) else 'much'}"
            neighbors = (_key_column(above), _indent(below))
            rank = -gain, -neighbors.count(column), -number, column != neighbors[0], abs(column - _indent(line))
            ranked.append((rank, Repair(number, _indent(line), new, problem, f"begin it in column {column + 1}")))
    return [repair for rank, repair in sorted(ranked) if rank[0] <= 0]


def _oddities(lines: Sequence[str], step: int) -> int:
    """Count the lines that are not indented as usual: one step below a key without a value, and otherwise no deeper."""
    count = 0
    for above, below in pairwise(lines):
        depth = _indent(below) - _key_column(above)
        if above.partition(" #")[0].rstrip().endswith(":"):
            count += depth != step and not (depth == 0 and below.lstrip().startswith("-"))
        else:
            count += depth > 0 or depth % math.gcd(step, 2) != 0
    return count


def _indent(line: str) -> int:
    return len(line) - len(line.lstrip(" "))


def _key_column(line: str) -> int:
    return len(line) - len(line.lstrip(" -"))
