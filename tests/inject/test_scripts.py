"""Test that no explanation of a script reaches a pod, where rewording it would make running pods outdated."""

import re
from importlib.resources import files

import pytest

from webhook.inject import scripts

FOLDER = files(scripts)


@pytest.mark.parametrize("name", sorted(file.name for file in FOLDER.iterdir() if file.name.endswith((".sh", ".awk"))))
def test_script_is_explained_only_in_its_file(name):
    source = (FOLDER / name).read_text()
    values = {word.lower(): "x" for word in re.findall(r"__(\w+?)__", source)}
    assert source.startswith("# ")
    assert not re.search(r"(^|\s)#|__", scripts.Script(name).render(**values))
