"""`habitat-webhook outdated`: which workloads follow a channel, the report, and the exit codes."""

import json
import re
from pathlib import Path
from typing import Any

import pytest
from click.testing import Result

from testbed.manual.page import DOCS
from testbed.processes.command_line import inject, run
from testbed.servers.builder import TOKEN, FakeBuilder
from tests.packages.images.commands.conftest import BEFORE, NEW, OLD

pytestmark = pytest.mark.usefixtures("promoted")


def manifest(
    image: str = f"acme/web:{OLD}", *, name: str = "web", follow: str = "stable", pod: str = "habitat.sh/service: web"
) -> str:
    return f"""\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {name}
  namespace: shop
  annotations: {{habitat.sh/follow: {follow}}}
spec:
  template:
    metadata:
      annotations: {{{pod}}}
    spec:
      containers:
        - name: {name}
          image: {image}
"""


def run_outdated(builder: FakeBuilder, *arguments: str | Path, stdin: str | None = None, **environment: str) -> Result:
    return run("outdated", *arguments, stdin=stdin, HAB_BLDR_URL=builder.url, **environment)


def write_and_read(builder: FakeBuilder, file: Path, text: str, status: int = 0) -> tuple[str, str]:
    """Run the command with --write, and return the file's new content and the report."""
    file.write_text(text)
    result = run_outdated(builder, file, "--write")
    assert result.exit_code == status, result.output
    return file.read_text(), result.stdout


def json_result(builder: FakeBuilder, text: str) -> dict[str, Any]:
    """Return the JSON result for the only workload in a manifest."""
    result = run_outdated(builder, "-", "-o", "json", stdin=text)
    [workload] = json.loads(result.stdout)["workloads"]
    assert result.exit_code == {"current": 0, "pinned": 0, "outdated": 1, "error": 2}[workload["status"]]
    return workload


def test_text_names_the_file_the_workload_and_both_releases(builder: FakeBuilder, tmp_path: Path) -> None:
    file = tmp_path / "web.yaml"
    file.write_text(manifest() + "---\n" + manifest(f"acme/web:{NEW}", name="api"))
    result = run_outdated(builder, file)
    assert result.exit_code == 1
    assert result.stdout == (
        f"{file}: Deployment/web: outdated: acme/web:{OLD}; stable has {NEW}\n"
        f"{file}: Deployment/api: current: acme/web:{NEW} is the latest in stable\n"
        "2 workloads: 1 outdated, 1 current\n"
    )


def test_json_has_every_fact(builder: FakeBuilder) -> None:
    assert json_result(builder, manifest()) == {
        "file": "standard input",
        "kind": "Deployment",
        "namespace": "shop",
        "name": "web",
        "channel": "stable",
        "package": "acme/web",
        "image": f"acme/web:{OLD}",
        "latest": f"acme/web:{NEW}",
        "status": "outdated",
        "message": f"acme/web:{OLD}; stable has {NEW}",
    }


def test_workloads_without_the_annotation_are_ignored(builder: FakeBuilder) -> None:
    result = run_outdated(builder, "-", stdin=manifest().replace("habitat.sh/follow", "other"))
    assert result.exit_code == 0
    assert result.stdout.startswith("No workload follows a channel. Set habitat.sh/follow: stable on the metadata")
    assert builder.requested_paths == []


@pytest.mark.parametrize(
    ("reference", "pod", "package"),
    [
        (f"registry.example.com:5000/team/acme/web:{OLD}", "habitat.sh/service: web", "acme/web"),
        (f"localhost/acme/web:{OLD}", "habitat.sh/service: web", "acme/web"),
        (f"acme/web:{OLD}", "habitat.sh/service: Web", "acme/Web"),  # names of images are in lowercase
        (f"shop:{OLD}", "habitat.sh/package: acme/web", "acme/web"),
        (f"other/shop:{OLD}", "habitat.sh/package: acme/web/1.3.2", "acme/web/1.3.2"),
    ],
)
def test_package_is_that_of_the_annotation_or_image(
    reference: str, pod: str, package: str, builder: FakeBuilder
) -> None:
    builder.promote("acme/Web/1.4.0/20261201101500")
    workload = json_result(builder, manifest(reference, pod=pod))
    assert workload["package"] == package
    tag = OLD if package.endswith("1.3.2") else NEW
    assert workload["latest"] == reference.replace(OLD, tag)


def test_package_in_the_args_counts(builder: FakeBuilder) -> None:
    text = manifest(f"mirror/shop:{OLD}", pod='habitat.sh/inject: "true"') + "          args: [run, acme/web]\n"
    assert json_result(builder, text)["package"] == "acme/web"


@pytest.mark.parametrize(
    ("reference", "reason"),
    [
        ("acme/web", "the image has no tag"),
        ("localhost:5000/acme/web", "the image has no tag"),
        ("acme/web:latest", 'the tag "latest" is not <version>-<release>'),
        ("acme/web:1.3.2", 'the tag "1.3.2" is not <version>-<release>'),
        (f"acme/web:{OLD}@sha256:{'0' * 64}", "the image has a digest"),
    ],
)
def test_pinned_image_stays_and_is_reported(reference: str, reason: str, builder: FakeBuilder, tmp_path: Path) -> None:
    workload = json_result(builder, manifest(reference))
    new = f"{'localhost:5000/' if 'localhost' in reference else ''}acme/web:{NEW}"
    assert (workload["status"], workload["latest"]) == ("pinned", new)
    assert workload["message"] == f"{reference} stays, because {reason}; to follow stable, change it to {new}"
    assert write_and_read(builder, tmp_path / "web.yaml", manifest(reference))[0] == manifest(reference)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (manifest(follow="a b"), 'habitat.sh/follow: "a b" is not a channel name; allowed: letters'),
        (
            manifest(follow="1.5"),
            "habitat.sh/follow: 1.5 is a number; Kubernetes expects a string here: put it in quotes",
        ),
        (manifest(pod="a: b"), "its pods are not injected (NotAnnotated); set habitat.sh/package on"),
        (manifest(pod="habitat.sh/service: a b"), 'habitat.sh/service: "a b" is not a Habitat package name'),
        (manifest("shop:1"), 'cannot infer the package from the image name "shop"; set habitat.sh/package'),
        (manifest("other/shop:1"), 'cannot infer the package from the image name "other/shop"'),
        (manifest("7"), "spec.template.spec.containers[web].image: 7 is a number; Kubernetes expects a string here"),
        (manifest('""'), 'the container "web" has no image; add one'),
        (manifest(pod=f"habitat.sh/package: {BEFORE}"), f"{BEFORE} pins a release, so it cannot follow a channel"),
        (manifest(follow="none"), "the channel none has no release of acme/web for x86_64-linux"),
        (
            "apiVersion: v1\nkind: Pod\nmetadata: {name: a, annotations: {habitat.sh/follow: stable}}\n",
            "a Pod has no rollouts; set habitat.sh/follow on a workload such as a Deployment",
        ),
    ],
)
def test_workload_that_cannot_follow_is_an_error(text: str, message: str, builder: FakeBuilder) -> None:
    workload = json_result(builder, text)
    assert workload["status"] == "error"
    assert message in workload["message"]


def test_private_packages_need_the_token(builder: FakeBuilder) -> None:
    builder.private.add("acme/web")
    assert "set HAB_AUTH_TOKEN" in json_result(builder, manifest())["message"]
    assert run_outdated(builder, "-", stdin=manifest(), HAB_AUTH_TOKEN=f"{TOKEN}\n").exit_code == 1
    broken = run_outdated(builder, "-", stdin=manifest(), HAB_AUTH_TOKEN="two words")
    assert broken.exit_code == 2
    assert "two words" not in broken.output


def test_wrong_usage(builder: FakeBuilder) -> None:
    for arguments in (["-", "--write"], [], ["-", "--builder", "ftp://x"], ["-", "--target", "sparc"], ["/no/file"]):
        assert run_outdated(builder, *arguments, stdin=manifest()).exit_code == 2
    assert builder.requested_paths == []


def test_annotation_belongs_on_the_workload_and_not_on_its_pods() -> None:
    assert "habitat.sh/follow" not in inject(manifest()).stderr
    misplaced = manifest(pod="habitat.sh/service: web, habitat.sh/follow: stable")
    warning = "habitat.sh/follow has no effect on pods: move it to the metadata of the workload itself"
    assert warning in inject(misplaced).stderr


def test_page_shows_what_the_command_says(
    builder: FakeBuilder, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    page = (DOCS / "releases.md").read_text()
    *_, example = re.findall(r"```yaml\n(.*?)```", page, re.DOTALL)
    monkeypatch.chdir(tmp_path)
    Path("manifests").mkdir()
    Path("manifests/web.yaml").write_text(example)
    assert run_outdated(builder, "manifests/", "--recursive").stdout in page


# What habitat-updater got wrong (habitat-sh/habitat-updater, src/main.go)


@pytest.mark.parametrize(
    ("tag", "went"),
    [
        ("1.3.9-20991231000000", "has"),
        ("1.10.0-20200101000000", "went back to"),
        ("1.4-20991231000000", "went back to"),
        ("1.4.0-rc1-20991231000000", "has"),
        ("RELEASE.2026-01-01-20991231000000", "has"),
    ],
)
def test_version_says_whether_a_channel_went_back(builder: FakeBuilder, tag: str, went: str) -> None:
    """As in Builder: a fix for an old version may be built later than a new version."""
    workload = json_result(builder, manifest(f"acme/web:{tag}"))
    assert (workload["status"], workload["latest"]) == ("outdated", f"acme/web:{NEW}")
    assert workload["message"] == f"acme/web:{tag}; stable {went} {NEW}"


def test_all_workloads_of_a_package_are_updated_in_any_namespace(builder: FakeBuilder, tmp_path: Path) -> None:
    """habitat-updater kept one workload for each release, and looked for it in the namespace default."""
    text = "---\n".join(manifest(name=f"web-{n}").replace("shop", f"shop-{n}") for n in range(5))
    assert write_and_read(builder, tmp_path / "all.yaml", text)[0] == text.replace(OLD, NEW)
    assert builder.requested_paths == ["/v1/depot/channels/acme/stable/pkgs/_latest"]


def test_failure_of_one_package_does_not_stop_the_others(builder: FakeBuilder, tmp_path: Path) -> None:
    """habitat-updater ended with a panic when any request failed, and took any answer for a release."""
    text = manifest("corp/api:1.0.0-20260101000000", name="api", pod="habitat.sh/service: api")
    builder.broken.add("corp")
    after, report = write_and_read(builder, tmp_path / "all.yaml", f"{text}---\n{manifest()}", status=2)
    assert "Deployment/api: error: " in report
    assert "2 workloads: 1 updated, 1 with errors" in report
    assert after == f"{text}---\n{manifest(f'acme/web:{NEW}')}"


@pytest.mark.parametrize(
    ("version", "volume", "has_note"),
    [("0.9.6", True, True), ("17", True, True), ("1.0", True, False), ("0.9.6", False, False)],
)
def test_other_major_version_gets_a_note_if_the_service_has_a_volume(
    version: str, volume: bool, has_note: bool, builder: FakeBuilder
) -> None:
    pod = "habitat.sh/service: web" + (", habitat.sh/data-claim: data" if volume else "")
    result = json_result(builder, manifest(f"acme/web:{version}-20260101000000", pod=pod))
    assert (result["status"], "format of the data" in result["message"]) == ("outdated", has_note)
