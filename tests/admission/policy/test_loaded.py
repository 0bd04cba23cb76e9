"""The policy is reloaded when its file changes, and the last valid one stays in force."""

import errno
from pathlib import Path
from unittest.mock import Mock

import pytest

from tests.admission.policy.helpers import text_of
from webhook.admission.policy.loaded import LoadedPolicy
from webhook.admission.policy.policy import Policy

GOOD = [text_of(f"- {{name: a, force: {{group: g{n}}}}}") for n in range(3)]
BAD = text_of("- {name: a, forse: {group: g}}")


class Mounted:
    """A mounted ConfigMap. Each version has its own directory, and a symlink points to the current one."""

    def __init__(self, directory: Path) -> None:
        self.directory, self.file = directory, directory / "policy.yaml"
        self.count = 0

    def show(self, content: str | None) -> None:
        self.count += 1
        version = self.directory / f"..{self.count}"
        version.mkdir()
        if content is not None:
            (version / "policy.yaml").write_text(content)
        next_link = self.directory / "..data_tmp"
        next_link.symlink_to(version.name)
        next_link.replace(self.directory / "..data")
        if not self.file.is_symlink():
            self.file.symlink_to("..data/policy.yaml")


@pytest.mark.parametrize(
    ("content", "fault"),
    [
        (BAD, ':4:15: a rule has no key "forse"; did you mean force?'),
        (None, ": No such file or directory"),
        (GOOD[1], "please report that: KeyError('oops')"),
    ],
    ids=["invalid", "missing", "a bug in the reader"],
)
def test_loaded_policy_reports_an_unusable_file_once_and_keeps_the_last_good_one(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, content: str | None, fault: str
) -> None:
    mounted, loaded, refused = Mounted(tmp_path), list[Policy](), list[str]()
    policy = LoadedPolicy(mounted.file, loaded=loaded.append, refused=refused.append)

    def group_after(text: str | None) -> str:
        mounted.show(text)
        policy.read()
        policy.read()
        assert policy.current is not None
        return policy.current.document.rules[0].force["group"]

    assert group_after(GOOD[0]) == "g0"
    with monkeypatch.context() as bug:
        if content in GOOD:
            bug.setattr(Policy, "load", lambda _path: {}["oops"])
        assert group_after(content) == "g0"
    assert (refused, policy.error.endswith(fault)) == ([policy.error], True)
    assert (group_after(GOOD[2]), policy.error) == ("g2", "")
    assert len(loaded) == 2, "each version is read once"


def test_policy_that_could_not_be_read_is_read_again(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    mounted, refused = Mounted(tmp_path), list[str]()
    mounted.show(GOOD[0])
    policy = LoadedPolicy(mounted.file, loaded=lambda _: None, refused=refused.append)
    with monkeypatch.context() as outage:
        outage.setattr(Policy, "load", Mock(side_effect=OSError(errno.EMFILE, "Too many open files")))
        policy.read()
        policy.read()
    policy.read()
    assert (policy.current is not None, policy.error, len(refused)) == (True, "", 1)
