"""`habitat-webhook outdated --write`: changes the characters of the tags, and no others."""

import errno
import json
import re
from pathlib import Path
from unittest.mock import Mock

import pytest

from testbed.processes.command_line import inject, parse_yaml_stream, run
from testbed.servers.builder import FakeBuilder
from tests.packages.images.commands.conftest import NEW, OLD
from tests.packages.images.commands.test_outdated import manifest, run_outdated, write_and_read

pytestmark = pytest.mark.usefixtures("promoted")


TRICKY = f"""\
# comment
apiVersion:   v1
kind: List
items:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {{name: web, annotations: {{habitat.sh/follow: "stable"}}}}
  spec:
    template:
      metadata: {{annotations: {{habitat.sh/service: web}}}}
      spec:
        initContainers: [{{image: 'acme/web:{OLD}', name: migrate}}]   # the same image
        containers:
        - {{ name: web,   image: "acme/web:{OLD}" }} # quoted
        - name: istio-proxy
          image: acme/proxy:{OLD}
---

---
kind: Other
image: acme/web:{OLD}   # follows no channel
...
"""


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_writing_changes_nothing_but_the_tags(
    encoding: str, newline: str, builder: FakeBuilder, tmp_path: Path
) -> None:
    file, other = tmp_path / "a.yaml", tmp_path / "b.yaml"
    file.write_bytes(TRICKY.replace("\n", newline).encode(encoding))
    other.write_text(manifest(f"acme/web:{NEW}"))
    stamp = other.stat().st_mtime_ns
    result = run_outdated(builder, f"{tmp_path}/../{tmp_path.name}/a.yaml", tmp_path, "--write")
    assert result.exit_code == 0
    assert f"a.yaml: Deployment/web: updated: acme/web:{OLD}; stable has {NEW}" in result.stdout
    expected = re.sub(f"(?<=['\"]acme/web:){OLD}", NEW, TRICKY)  # both quoted images
    assert file.read_bytes() == expected.replace("\n", newline).encode(encoding)
    assert other.stat().st_mtime_ns == stamp
    assert run_outdated(builder, tmp_path).exit_code == 0


IMAGE = f"acme/web:{OLD}"
POD = "habitat.sh/package: acme/web, habitat.sh/container: web"


@pytest.mark.parametrize(
    "lines",
    [
        f"image: {IMAGE}@ # a comment may name {IMAGE}",
        f'image: "acme\\/web:{OLD}@" # escaped',
        f'image: "\\x61cme/web\\x3A{OLD}@"',
        f"image: !!str {IMAGE}@",
        f"image: >- # folded\n            {IMAGE}@\n          # {IMAGE}",
        f"image: |-\n            {IMAGE}@\n\n          tty: true",
        f"image:\n            {IMAGE}@",
        f"? image\n          : {IMAGE}@",
        f"image: registry.example.com:5000/{OLD}/{IMAGE}@\t# tab",
        f"image: acme/web:1.0.0-20200101000000 # the last one counts\n          image: {IMAGE}@",
        f"image: &image {IMAGE}@\n        - {{image: *image, name: b}}",
        f"<<: &base {{image: {IMAGE}@}} # inherited\n        - {{<<: *base, name: b}}",
        f"<<: [{{tty: true}}, {{image: {IMAGE}@}}, {{image: {IMAGE}}}]",
        f"image: {IMAGE}@\n          env: [{{name: TAG, value: {OLD}}}]",
    ],
)
def test_only_the_tag_changes_however_the_image_is_written(lines: str, builder: FakeBuilder, tmp_path: Path) -> None:
    """An @ marks the tag that changes."""
    text = f"# ünïcödé 😀 {IMAGE}\n" + manifest(pod=POD).replace(f"image: {IMAGE}", lines)
    assert write_and_read(builder, tmp_path / "web.yaml", text.replace("@", ""))[0] == text.replace(f"{OLD}@", NEW)


def list_of(*manifests: str) -> str:
    items = ("- " + text.replace("\n", "\n  ").rstrip() + "\n" for text in manifests)
    return "apiVersion: v1\nkind: List\nitems:\n" + "".join(items)


[VALUE] = parse_yaml_stream(manifest().replace("annotations: {", "annotations: {note: 😀, ", 1))
SHARING = list_of(*(manifest("*web", name=name, pod="habitat.sh/package: acme/web") for name in ("web", "api")))
INHERITED = manifest(pod=POD).replace("- name: web", "- &base\n          name: web")
LAYOUTS = {
    "tabs.json": f'\n{{"kind": "Other"}}\n\n{json.dumps(VALUE, indent=1).replace(" ", chr(9))}\n\n',
    "escapes.json": json.dumps(VALUE).replace("/", "\\/"),  # also \ud83d\ude00, which YAML refuses
    "inherited.yaml": INHERITED + "        - <<: *base # the same image\n          name: b\n",
    "shared.yaml": SHARING.replace("items:", f"x-image: &web {IMAGE} # only for the aliases\nitems:"),
}


@pytest.mark.parametrize("name", LAYOUTS)
def test_write_keeps_the_layout(name: str, builder: FakeBuilder, tmp_path: Path) -> None:
    assert write_and_read(builder, tmp_path / name, LAYOUTS[name])[0] == LAYOUTS[name].replace(OLD, NEW)


@pytest.mark.parametrize(
    "text",
    [
        list_of(manifest(f"&web {IMAGE}"), manifest("*web", name="pinned").replace("habitat.sh/follow", "other")),
        manifest(f"&web {IMAGE}") + "          env: [{name: IMAGE, value: *web}]\n",
        manifest('"acme/web:' + OLD.replace(".", "\\x2e") + '"'),
    ],
    ids=["shared with a workload that does not follow", "shared with a variable", "escapes in the tag"],
)
def test_tag_that_cannot_change_alone_stays_and_is_an_error(text: str, builder: FakeBuilder, tmp_path: Path) -> None:
    after, report = write_and_read(builder, tmp_path / "web.yaml", f"{text}---\n{manifest()}", status=2)
    assert f"Deployment/web: error: {IMAGE}; stable has {NEW}; change it by hand" in report
    assert "1 updated, 1 with errors" in report
    assert after == f"{text}---\n{manifest(f'acme/web:{NEW}')}"


def test_injected_manifest_stays_current(builder: FakeBuilder, tmp_path: Path) -> None:
    pod = "habitat.sh/service: web, habitat.sh/license: accept-no-persist, habitat.sh/files-secret: files"
    file = tmp_path / "web.yaml"
    after, _ = write_and_read(builder, file, inject(manifest(pod=pod)).stdout)
    assert after.count(f"image: acme/web:{NEW}") == 3  # Two init containers copy files.
    assert "Deployment/web: skipped: AlreadyCurrent" in run("inject", file, "-o", "report").stdout


def test_unreadable_file_does_not_stop_the_others(builder: FakeBuilder, tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text(f"a: [\n---\n{manifest(f'acme/web:{OLD}')}")
    (tmp_path / "b.yaml").write_bytes(b"\xff")
    result = run_outdated(builder, tmp_path, "--write")
    assert result.exit_code == 2
    assert (tmp_path / "a.yaml").read_text() == f"a: [\n---\n{manifest(f'acme/web:{NEW}')}"
    assert f"Error: {tmp_path}/a.yaml:1:4: " in result.stderr
    assert f"Error: {tmp_path}/b.yaml:1:1: byte 0xFF is not UTF-8" in result.stderr


@pytest.mark.parametrize(
    ("failure", "report"),
    [
        (OSError(errno.ENOSPC, "No space"), r"a\.yaml: Deployment/web: updated"),
        (KeyboardInterrupt, r"so far: \S+a\.yaml\n"),
    ],
)
def test_command_that_stops_halfway_names_the_updated_files(
    builder: FakeBuilder, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, failure: BaseException, report: str
) -> None:
    for name in ("a.yaml", "b.yaml"):
        (tmp_path / name).write_text(manifest(f"acme/web:{OLD}"))
    monkeypatch.setattr("os.fsync", Mock(side_effect=[None, failure]))
    result = run_outdated(builder, tmp_path, "--write")
    assert result.exit_code != 0
    assert re.search(report, result.output)
    assert [NEW in file.read_text() for file in sorted(tmp_path.iterdir())] == [True, False]
