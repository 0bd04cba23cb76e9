"""Test the verdicts on TOML. The parsers of Supervisors 1.6.1247 and 2.1.78 gave the same ones."""

import pytest

from webhook.inject.annotations.kinds import CONFIG
from webhook.inject.annotations.toml_syntax import Fault, check_inline, check_user_toml

READABLE = [
    "",
    "\ufeffa = 1\r\nb = 2\r\n",
    "a = {b = [\n1, # ,}\n2,\n], c = '''\n,}'''}",
    'a = {b = """\n\\\\e "" \\""""", c = \'\\x\'}',
    "a = 9223372036854775807\nb = -9223372036854775808\nc = 0x7fff_ffff_ffff_ffff\nd = 99999999999999999999.0",
    "[99999999999999999999]\n99999999999999999999 = {99999999999999999999 . a = '99999999999999999999'}",
    "a = 1979-05-27T07:32:00-07:00\nb = 07:32:00.99999999999999999999 # 07:32",
]
NEEDS_SUPERVISOR_2 = {
    "a = {b = 1, }": "a trailing comma in an inline table at line 1, column 11",
    "a = 1\nb = [{c = [],\n d = 2}]": "a line break in an inline table at line 2, column 14",
    'a = "\\\\\\e"': r"the escape \e or \x at line 1, column 8",
    '"\\x41" = 1': r"the escape \e or \x at line 1, column 2",
    "a = 1979-05-27 07:32Z": "a time without seconds at line 1, column 16",
}
TOO_LARGE = ["a = 9223372036854775808", "a = {b = 1,}\nc = [\n-9_223_372_036_854_775_809]", "a = 0x8000000000000000"]


@pytest.mark.parametrize("text", READABLE)
def test_toml_1_0_has_no_problem(text):
    assert check_user_toml(text.encode()) is check_inline(text) is None


def test_file_may_have_times_that_python_lacks():
    assert check_user_toml(b"a = 0000-02-29T23:59:60Z") is None


@pytest.mark.parametrize(("text", "what"), NEEDS_SUPERVISOR_2.items())
def test_toml_1_1_is_named_but_not_refused(text, what):
    assert check_user_toml(text.encode()) == (Fault.TOML_1_1, f"has {what}")
    assert check_inline(text) == (Fault.TOML_1_1, f"the TOML has {what}")
    assert CONFIG.parse(text) == text


@pytest.mark.parametrize("text", [*TOO_LARGE, '{"a": [9223372036854775808]}', '{"a": {"b": null}}'])
def test_value_that_no_supervisor_reads_is_refused(text):
    assert check_user_toml(text.encode()).fault is Fault.SYNTAX
    with pytest.raises(ValueError, match=r"has (an integer outside the signed 64-bit range|a null)"):
        CONFIG.parse(text)


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        (b'a = 1\npassword = "s3cret\n', (Fault.SYNTAX, "is not valid TOML at line 2, column 19")),
        (b"s3cret = 1\ns3cret = 2", (Fault.SYNTAX, "is not valid TOML at line 2, column 1")),
        (b'{"a": 1}', (Fault.SYNTAX, "is not valid TOML at line 1, column 1")),
        (b"a" + b".a" * 29_000 + b" = 1", (Fault.SYNTAX, "is not valid TOML")),
        (b"a = 1\n# \xc3\xa4 caf\xe9", (Fault.ENCODING, "is not encoded in UTF-8 at line 2, column 8")),
        ("a = 1".encode("utf-16"), (Fault.ENCODING, "is not encoded in UTF-8 at line 1, column 1")),
    ],
    ids=range(6),
)
def test_problem_of_a_file_has_a_position_and_no_value(content, problem):
    assert check_user_toml(content) == problem
