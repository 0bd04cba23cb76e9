"""Guess from the files of a package whether its service keeps data in var, and how it finds its other members.

A package declares neither, so these are only guesses.
"""

import re
from collections.abc import Mapping
from itertools import pairwise

from webhook.common.plans.members import MEMBERS_VARIABLE
from webhook.packages.images.habitat.ports import split_words

_VAR_PATH = re.compile(
    r"(?:\{\{[ ~]*+pkg\.svc_(?:var_path[ ~]*+\}++|path[ ~]*+\}++/var)|/hab/svc/[\w-]++/var)(?![\w-])"
)
_ASSIGNED_NAME = re.compile(r"""(?<![\w.-])([\w.-]++)["' \t]*+([=:]?)[>"'\[{ \t]*+$""")
_SUBPATH = re.compile(r'"?([\w./-]*)')
_DATA_WORDS = frozenset({"data", "database", "datadir", "db", "dbpath", "sqlite", "state", "storage", "store"})
_SCRATCH_WORDS = frozenset({"cache", "conf", "config", "lock", "pid", "run", "sock", "socket", "temp", "tmp", "tmpdir"})
_LOG_WORDS = frozenset({"log", "logdir", "logs"})

_RESTRICTS_DATA_FOLDER = re.compile(
    r"\bchmod(?: -[Rfv]{1,3})? (?:[0-7]?[0-7]00|(?:u[=+][rwxX]{1,3},)?(?:go|og)(?:-rwx|=)) "
    r"[^;&|]{0,200}?"
    r"""(?:\{\{[ ~]*+pkg\.svc_data_path[ ~]*+\}++|/hab/svc/[\w-]++/data)["']?/?["']?(?![^\s;&|)])"""
)

_GROUP_REFERENCE = re.compile(rf"(?<![\w-])(?:svc[./](?:members|first)|{MEMBERS_VARIABLE})(?![\w-])")
_LEADER_REFERENCE = re.compile(r"(?<![\w-])svc[./]leader(?![\w-])")
_MEMBER_SETTING = re.compile(
    r"\b(?:join|members|peers|seeds?|unicast|initial cluster|cluster (?:nodes|routes|servers))\b"
)


def template_with_data_in_var(texts: Mapping[str, str], service: str) -> str:
    """Return the path of a file that seems to put data into the service's folder var, or ""."""
    return next((path for path, text in texts.items() if _puts_data_in_var(text, service)), "")


def template_with_peers(texts: Mapping[str, str]) -> str:
    """Return the path of a file that reads the other members from the Supervisor or from our variable, or ""."""
    return next((path for path, text in texts.items() if any(map(_GROUP_REFERENCE.search, _code_lines(text)))), "")


def follows_leader(texts: Mapping[str, str]) -> bool:
    """Return whether a file reads the elected leader of its own group."""
    return any(map(_LEADER_REFERENCE.search, texts.values()))


def restricts_data_folder(texts: Mapping[str, str]) -> bool:
    """Return whether a file runs `chmod` to close the data folder to all but its owner."""
    return any(_RESTRICTS_DATA_FOLDER.search(line) for text in texts.values() for line in _code_lines(text))


def may_list_members(setting: str) -> bool:
    """Return whether the name of a setting suggests that it lists the other members."""
    return bool(_MEMBER_SETTING.search(" ".join(split_words(setting))))


def _code_lines(text: str) -> list[str]:
    return [line for line in text.splitlines() if not line.lstrip().startswith(("#", ";", "//", "echo ", "debug "))]


def _puts_data_in_var(text: str, service: str) -> bool:
    mentions = (pair for line in _code_lines(text) for pair in pairwise(_VAR_PATH.split(line)))
    return any(_is_path_for_data(before, after, service) for before, after in mentions)


def _is_path_for_data(before: str, after: str, service: str) -> bool:
    """Judge one mention of var by the name before it, and by the path below it."""
    name, operator = match.groups() if (match := _ASSIGNED_NAME.search(before)) else ("", "")
    subpath = match[1].strip("/") if (match := _SUBPATH.match(after)) else ""
    words = {*split_words(name), *split_words(subpath)}
    # A service with several directories for its log, as in Kafka's log.dirs, stores records in them.
    if words & _SCRATCH_WORDS or (words & _LOG_WORDS and "dirs" not in words):
        return False
    is_own_home = name.endswith("_HOME") and service.lower().startswith(name.removesuffix("_HOME").lower())
    is_own_directory = bool(operator) and name != "HOME" and (not subpath or is_own_home)
    return is_own_directory or bool(words & _DATA_WORDS)
