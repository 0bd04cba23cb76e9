"""Syntax errors are reported on the line of the mistake, not where the parser gives up."""

import pytest

from webhook.common.manifests.nodes import read_stream
from webhook.common.runtime.errors import UnreadableInputError

MANIFEST = """\
kind: Pod
metadata:
  annotations:
    habitat.sh/service: redis
    # Chef's license
    habitat.sh/license: accept
    habitat.sh/group: a
    note: "a string that kubectl has
      wrapped"
  labels: {app: redis}
spec:
  containers:
    - name: redis
      args: [a, b]
      image: redis:7
"""


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.parametrize(
    ("right", "wrong", "line", "cause"),
    [
        ("service: redis", 'service: "redis', 4, "the quote is not closed"),
        ("service: redis", "service: 'redis", 4, "the quote is not closed"),
        ("[a, b]", '[a, "b]', 14, "the quote is not closed"),
        ("{app: redis}", "{app: redis", 10, "the { is not closed"),
        ("service: redis", "service:redis", 4, "a space is missing after the colon"),
        ("license: accept", "license:accept", 6, "a space is missing after the colon"),
        ("license: accept", "license accept", 6, "a colon is missing"),
        ("- name", "-name", 13, "a space is missing after the dash"),
        ("group: a", "group: a: b", 7, "the value has a colon"),
        ("  habitat.sh/license", "habitat.sh/license", 6, "indented too little; begin it in column 5"),
        ("  habitat.sh/service", "habitat.sh/service", 4, "indented too little; begin it in column 5"),
        ("habitat.sh/group", "  habitat.sh/group", 7, "indented too much; begin it in column 5"),
        ("  annotations", " annotations", 3, "indented too little; begin it in column 3"),
    ],
)
def test_syntax_error_has_the_line_and_the_cause(right: str, wrong: str, line: int, cause: str, newline: str) -> None:
    with pytest.raises(UnreadableInputError, match=f"^a.yaml:{line}:.*{cause}"):
        read_stream(MANIFEST.replace(right, wrong).replace("\n", newline), "a.yaml")


def test_first_of_two_mistakes_is_found() -> None:
    with pytest.raises(UnreadableInputError, match=r"^a.yaml:4:.*a space is missing"):
        read_stream(MANIFEST.replace("service: ", "service:").replace("[a, b]", "[a, b"), "a.yaml")
