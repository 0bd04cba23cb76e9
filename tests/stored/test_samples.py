"""No sample changes, and README.md lists each of them."""

import re
from hashlib import sha256

from tests.stored import SAMPLES

FILES = {file.relative_to(SAMPLES).as_posix(): file for file in SAMPLES.rglob("*") if file.is_file()}


def test_samples_match_their_checksums():
    lines = SAMPLES.with_name("SHA256SUMS").read_text().splitlines()
    recorded = {name: checksum for checksum, name in map(str.split, lines)}
    assert {name: sha256(file.read_bytes()).hexdigest() for name, file in FILES.items()} == recorded


def test_readme_names_each_sample_and_a_test_that_exists():
    rows = [line.split("|") for line in SAMPLES.with_name("README.md").read_text().splitlines() if line[:2] == "| "]
    listed = tuple(name for row in rows for name in re.findall(r"\(samples/(.+?)\)", row[3]))
    assert [name for name in FILES if not name.startswith(listed)] == []
    assert [name for name in listed if not (SAMPLES / name).exists()] == []
    for row in rows[1:]:
        file, test = row[4].strip("` ").split("::")
        assert f"def {test}(" in SAMPLES.with_name(file).read_text()
