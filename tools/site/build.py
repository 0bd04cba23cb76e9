"""Copy the pages of the manual into a project of Zensical, and build that."""

import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Collection
from pathlib import Path

import yaml

from tools.site.contents import INDEX, Contents, read_contents, resolve
from tools.site.dialect import to_python_markdown
from webhook import REPOSITORY, __version__

HERE = Path(__file__).parent
_RELATIVE_LINK = re.compile(r"\]\(([^)#\s:]+)(?=[)#])")
_PICTURES = ("docs/*.png", "docs/*.svg")
_STYLE = "site.css"
_NOT_SEARCHED = dict.fromkeys((INDEX, "CHANGELOG.md"), "---\nsearch: {exclude: true}\n---\n")
"""The front matter of the pages that mention every subject, and explain none."""


class SiteError(Exception):
    """The site could not be built. The message says why."""


def build(root: Path, output: Path) -> None:
    """Replace `output` by the site of the repository at `root`. Raises SiteError, as for a broken link."""
    contents = read_contents((root / INDEX).read_text())
    with tempfile.TemporaryDirectory() as folder:
        project = Path(folder)
        _copy_sources(root, _pages(root, contents), project / "docs")
        (project / "mkdocs.yml").write_text(yaml.safe_dump(_settings(contents), sort_keys=False))
        command = [sys.executable, "-m", "zensical", "build", "--strict"]
        result = subprocess.run(command, cwd=project, capture_output=True, text=True, check=False)
        if result.returncode:
            raise SiteError(f"{result.stdout}{result.stderr}The numbers of these lines can differ from the source's.")
        shutil.rmtree(output, ignore_errors=True)
        shutil.copytree(project / "site", output)


def _pages(root: Path, contents: Contents) -> set[str]:
    listed = {INDEX, *(page for part in contents.values() for page in part.values())}
    existing = {path.relative_to(root).as_posix() for path in root.glob("docs/**/*.md")}
    if unlisted := sorted(existing - listed):
        raise SiteError(f"{INDEX} does not list {', '.join(unlisted)}: add a row to the table of its part")
    if missing := sorted(page for page in listed if not (root / page).exists()):
        raise SiteError(f"{INDEX} links to {', '.join(missing)}, which does not exist")
    return listed


def _copy_sources(root: Path, pages: Collection[str], folder: Path) -> None:
    """Keep the layout of the repository, so that links between pages need no change."""
    pictures = {path.relative_to(root).as_posix() for pattern in _PICTURES for path in root.glob(pattern)}
    for page in pages:
        text = _link_to_repository(root, page, {*pages, *pictures})
        (folder / page).parent.mkdir(parents=True, exist_ok=True)
        (folder / page).write_text(_NOT_SEARCHED.get(page, "") + to_python_markdown(text))
    for picture in pictures:
        shutil.copy(root / picture, folder / picture)
    shutil.copy(HERE / _STYLE, folder)


def _link_to_repository(root: Path, page: str, on_site: Collection[str]) -> str:
    """Return the text of a page, in which links to files that the site lacks lead to this version of the repository."""
    revision = "main" if ".dev" in __version__ else f"v{__version__}"

    def replace(link: re.Match[str]) -> str:
        path = resolve(page, link[1])
        if not (root / path).exists():
            raise SiteError(f"{page} links to {link[1]}, which does not exist")
        return link[0] if path in on_site else f"]({REPOSITORY}/blob/{revision}/{path}"

    return _RELATIVE_LINK.sub(replace, (root / page).read_text())


def _settings(contents: Contents) -> dict[str, object]:
    parts = [{part: [{title: page} for title, page in pages.items()]} for part, pages in contents.items()]
    return {
        **yaml.safe_load((HERE / "settings.yaml").read_text()),
        "copyright": f'<a href="{REPOSITORY}">habitat-webhook</a> {__version__}, Apache License 2.0',
        "extra_css": [_STYLE],
        "nav": [*parts, {"All pages": INDEX}],
    }
