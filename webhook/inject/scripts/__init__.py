"""Load the scripts that run in users' containers. README.md in this folder says when each one runs."""

import re
from importlib.resources import files

_EXPLANATION = re.compile(r"^ *(?:#.*)?\n", re.MULTILINE)
_PLACEHOLDER = re.compile(r"__([A-Z][A-Z_]*?)__")


class Script:
    """A file of this folder without its comments and empty lines. It is read once, at import."""

    def __init__(self, name: str) -> None:
        source = files(__name__).joinpath(name).read_text(encoding="utf-8")
        self._parts = _PLACEHOLDER.split(_EXPLANATION.sub("", source))

    def render(self, **values: object) -> str:
        """Return the script with the value of `name` in place of each `__NAME__`. The values are not quoted."""
        parts = self._parts.copy()
        parts[1::2] = [str(values[name.lower()]) for name in parts[1::2]]
        return "".join(parts)
