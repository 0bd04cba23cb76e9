"""Check that documented commands that save a Secret create a file that only its owner can read."""

import os
import re
import subprocess
from pathlib import Path

import pytest

from testbed.manual.page import DOCS, commands

SAVES_SECRET = re.compile(r"\bget secrets?\b.* > (?P<file>[^\s)]+)\)?$")
SECTIONS = {
    f"{page.name}, {title}": lines
    for page in sorted(DOCS.glob("*.md"))
    for title, lines in commands(page.name).items()
    if any(map(SAVES_SECRET.search, lines))
}


@pytest.mark.parametrize("section", SECTIONS)
def test_saved_secret_is_readable_by_its_owner_alone(section: str, tmp_path: Path) -> None:
    kubectl = tmp_path / "kubectl"
    kubectl.write_text("#!/bin/sh\necho 'kind: Secret'\n")
    kubectl.chmod(0o755)
    script = "\n".join(["umask 022", *SECTIONS[section]])
    path = f"{tmp_path}{os.pathsep}{os.environ['PATH']}"
    subprocess.run(["sh", "-ec", script], cwd=tmp_path, env={"PATH": path}, check=True, capture_output=True)
    saved = [match["file"] for line in SECTIONS[section] if (match := SAVES_SECRET.search(line))]
    assert {(tmp_path / file).stat().st_mode & 0o777 for file in saved} == {0o600}
