"""Write the script of the init container that copies a pod's configuration and files, and read what it reports.

The kubelet fills a volume before it pulls the image, so the start of the container does not tell which version of a
source a pod has. The name of the volume's current folder does, because it is the time at which the kubelet wrote it
(testbed/supervisor.md#kubelet). The script reports these names in its termination message.
"""

import re
from collections.abc import Sequence

from webhook.inject.scripts import Script

NOT_UTF8 = "user.toml is not encoded in UTF-8"
"""The termination message of a container that has refused its copy."""

_UTF8_CHARACTERS = (
    r"[^\200-\377]",
    r"[\302-\337][\200-\277]",
    r"(\340[\240-\277]|[\341-\354\356\357][\200-\277]|\355[\200-\237])[\200-\277]",
    r"(\360[\220-\277]|[\361-\363][\200-\277]|\364[\200-\217])[\200-\277][\200-\277]",
)
"""The sequences of one to four bytes in RFC 3629, section 4, as arguments of printf."""

_SCRIPT = Script("init-copy.sh")
_ONCE = Script("init-copy-once.sh")
_REQUIRE_UTF8 = Script("init-copy-utf8.sh")

COPY = Script("init-copy-files.sh").render()
"""The step that copies the plain files of each odd argument into the next one (testbed/supervisor.md#users)."""


def require_utf8(path: str) -> str:
    """Return the step that fails for a user.toml which the Supervisor would ignore. It passes without `grep`."""
    pattern = f"^({'|'.join(_UTF8_CHARACTERS)})*$"
    return _REQUIRE_UTF8.render(pattern=pattern, path=path, message=NOT_UTF8)


def script(steps: Sequence[str], once_in: str = "") -> str:
    """Return a script that takes these steps, and reports their copies.

    With `once_in`, the path of an emptyDir, a later run only repeats the report. The kubelet runs init containers again
    when it creates another sandbox, as after a reboot.
    """
    body = "".join(steps)
    if once_in:
        body = _ONCE.render(folder=once_in, steps=body)
    return _on_one_line(_SCRIPT.render(steps=body))


def _on_one_line(text: str) -> str:
    lines = filter(None, map(str.strip, text.splitlines()))
    return " ".join(line if line.endswith(("{", " do", " then", "else")) else f"{line};" for line in lines).rstrip(";")


def filled_at(message: str, volume: str) -> str | None:
    """Return when the kubelet wrote the copied version of a volume, in RFC 3339, or None if a message does not say."""
    match = re.search(rf"\b{volume}=\.\.(\d{{4}}(?:_\d\d){{5}})\.", message) if message else None
    return "{}-{}-{}T{}:{}:{}Z".format(*match[1].split("_")) if match else None
