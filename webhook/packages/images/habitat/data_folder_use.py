"""Tell from the text of a plan, a hook, or a template whether its service uses its data folder."""

import re
from collections.abc import Iterable, Iterator

from webhook.common.objects.volumes import data_folder

_COMPOSED_DATA_PATH = re.compile(r"""svc_path[ ~]*+\}*+["']?/data(?![\w.-])""")
_MESSAGE = re.compile(r"""(echo|debug|printf) ++(?![=:]|["']?(?:\{\{|\$|/hab/))[^>|;&`]*+(?<!\\)(>&2)?""")
_REDIRECTED_OUTPUT = re.compile(r"(?:[})]|done|fi) *+[>|]|exec ++1?>(?!&)")


def uses_data_folder(text: str, service: str) -> bool:
    """Return whether a plan, a hook, or a template refers to the service's data folder in a line that has an effect."""
    code = "\n".join(_without_messages(text))
    return names_data_folder(code, service) or any(map(_COMPOSED_DATA_PATH.search, _effective_lines(code)))


def names_data_folder(text: str, service: str) -> bool:
    """Return whether a template or a setting names the data folder by its variable, or by its full path."""
    return any("svc_data_path" in line or data_folder(service) in line for line in _effective_lines(text))


def _effective_lines(text: str) -> Iterable[str]:
    # The script that `hab pkg build` writes for pkg_svc_run sets HOME to the data folder for every service.
    return (line for line in text.splitlines() if not line.lstrip().startswith(("#", "export HOME=")))


def _without_messages(text: str) -> Iterator[str]:
    """Yield the lines of a script, except for commands that only print text for people.

    The output of a function or of a redirected block may end up in a file, and so may a line that starts with a path.
    """
    lines = [line.strip() for line in text.splitlines()]
    is_redirected, depth = any(map(_REDIRECTED_OUTPUT.match, lines)), 0
    for line in lines:
        depth = max(0, depth + line.endswith("{") - line.startswith("}"))
        command = _MESSAGE.fullmatch(line) if line.count('"') % 2 == 0 and "$(" not in line else None
        if not (command and (command[1] == "debug" or command[2] or not (is_redirected or depth))):
            yield line
