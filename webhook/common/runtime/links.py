"""Make links in Markdown absolute, for readers outside the repository. setup.py and tools/release use this module."""

import re
from posixpath import join, normpath

_RELATIVE_LINK = re.compile(r"(?P<image>!?)(?P<text>\[[^\]]*\])\((?!https?:|#)(?P<target>[^)\s]+)\)")


def make_links_absolute(markdown: str, repository: str, version: str, folder: str = "") -> str:
    """Return the text with its relative links replaced by URLs of the repository's files in the given version.

    `repository` is the URL of the repository, and `folder` is the directory that contains the text. Links of a
    development version point to the branch `main`.
    """
    revision = "main" if "dev" in version else f"v{version}"

    def rewrite(match: re.Match[str]) -> str:
        kind = "raw" if match["image"] else "blob"  # A blob URL is an HTML page, not an image.
        path = normpath(join(folder, match["target"]))
        return f"{match['image']}{match['text']}({repository}/{kind}/{revision}/{path})"

    return _RELATIVE_LINK.sub(rewrite, markdown)
