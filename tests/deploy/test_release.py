"""The files of a release: the version is the same everywhere, and install.yaml and chart name the released image."""

import re
import shutil
import subprocess
import sys
import sysconfig
import zipfile
from pathlib import Path

import pytest

from testbed import ROOT
from testbed.controlplane.programs import ensure_program
from testbed.installation.chart import helm, images, pods
from testbed.installation.manifests import install, parse
from tools.release import __main__ as program
from tools.release import artifacts
from tools.release.version import DECLARING_FILE, VERSION_PATTERNS, ReleaseError, check_version, sync_version, to_semver
from webhook import REPOSITORY, __version__

IMAGE = "ghcr.io/acme/habitat-webhook@sha256:" + "0123456789abcdef" * 4
SOURCE = "https://github.com/acme/habitat-webhook"
VERSION = to_semver(__version__)
FILES = f"{SOURCE}/blob/{'main' if 'dev' in VERSION else f'v{VERSION}'}"


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """The files that name the version, as they are when 9.9.9 is released."""
    for name in (*VERSION_PATTERNS, "CHANGELOG.md"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    replace_in(tmp_path / DECLARING_FILE, __version__, "9.9.9")
    sync_version(tmp_path)
    replace_in(tmp_path / "CHANGELOG.md", "## [Unreleased]", "## [9.9.9] - 2027-01-15\n\n- A change.")
    return tmp_path


def replace_in(file: Path, old: str, new: str) -> None:
    text = file.read_text()
    assert old in text
    file.write_text(text.replace(old, new))


def test_every_file_has_the_declared_version() -> None:
    texts = {name: (ROOT / name).read_text() for name in VERSION_PATTERNS}
    for name, pattern in VERSION_PATTERNS.items():
        versions = set(re.findall(pattern, texts[name], re.MULTILINE))
        assert versions == {__version__ if name == DECLARING_FILE else to_semver(__version__)}, name


def test_changelog_has_the_declared_version() -> None:
    check_version(VERSION, REPOSITORY)


@pytest.mark.parametrize("file", [*VERSION_PATTERNS, "CHANGELOG.md"])
def test_file_with_another_version_is_named(checkout: Path, file: str) -> None:
    check_version("9.9.9", REPOSITORY, checkout)
    replace_in(checkout / file, "9.9.9", "9.9.8")
    with pytest.raises(ReleaseError) as error:
        check_version("9.9.9", REPOSITORY, checkout)
    assert [line for line in str(error.value).splitlines() if line.startswith(file)]
    assert len(str(error.value).splitlines()) == 2


def test_repository_that_links_to_another_one_publishes_nothing(checkout: Path) -> None:
    with pytest.raises(ReleaseError, match=rf"{REPOSITORY} instead of {SOURCE}, so links would lead there"):
        check_version("9.9.9", SOURCE, checkout)


def test_one_setting_moves_all_links(tmp_path: Path) -> None:
    """In the program, the chart, the package and the examples, and in what tests expect of them."""
    for folder in ("webhook", "deploy", "tests/golden", "tests/cli/convert", "docs"):
        shutil.copytree(ROOT / folder, tmp_path / folder, ignore=shutil.ignore_patterns("__pycache__"))
    for file in ("pyproject.toml", "README.md"):
        shutil.copy(ROOT / file, tmp_path)
    replace_in(tmp_path / DECLARING_FILE, REPOSITORY, SOURCE)
    sync_version(tmp_path)
    texts = {path: path.read_bytes().decode(errors="replace") for path in tmp_path.rglob("*") if path.is_file()}
    old = REPOSITORY.removeprefix("https://github.com/")
    assert [path for path, text in texts.items() if re.search(rf"github\w*\.com/{old}", text)] == []
    assert len([path for path, text in texts.items() if SOURCE in text]) > 30


def test_image_without_a_digest_is_refused(tmp_path: Path) -> None:
    with pytest.raises(ReleaseError, match="@sha256:DIGEST"):
        artifacts.write_artifacts(VERSION, "ghcr.io/acme/habitat-webhook:0.1.0", SOURCE, tmp_path)


@pytest.fixture(scope="module")
def released(programs: dict[str, Path], tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The files of a release, with some changes."""
    out = tmp_path_factory.mktemp("dist")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PATH", str(ensure_program("helm").parent), prepend=":")
        patch.setattr(sys, "argv", ["release", VERSION, "--image", IMAGE, "--source", SOURCE, "--out", str(out)])
        patch.setattr(program, "check_version", lambda *_: None)
        patch.setattr(artifacts, "changelog_section", lambda *_: CHANGES)
        assert program.main() == 0
    return out


CHANGES = """\
### Fixed

- A sentence that goes on in the next
  line, see [annotations](docs/reference/annotations.md).
- Another one.
"""


def test_install_yaml_has_the_released_image(released: Path) -> None:
    documents = parse((released / "install.yaml").read_text())
    assert images(documents) == [IMAGE, IMAGE]
    for pod in pods(documents).values():
        pod["containers"][0]["image"] = f"habitat-webhook:{VERSION}"
    assert documents == install()


OWN = "registry.example.com/platform/habitat-webhook"
MIRROR = f"mirror.example.com/acme/habitat-webhook:{VERSION}"
DIGEST = "sha256:" + "f" * 64


@pytest.mark.parametrize(
    ("values", "image"),
    [
        ("", IMAGE),
        ("image.pullPolicy=Always", IMAGE),
        (f"image.repository={OWN},image.tag=v1", f"{OWN}:v1"),
        (f"image.repository={OWN}", f"{OWN}:{VERSION}"),
        ("image.repository=habitat-webhook", f"habitat-webhook:{VERSION}"),
        ("image.tag=v1", "ghcr.io/acme/habitat-webhook:v1"),
        (f"image.digest={DIGEST}", f"ghcr.io/acme/habitat-webhook@{DIGEST}"),
        ("global.imageRegistry=mirror.example.com", MIRROR),
        (f"global.imageRegistry=mirror.example.com,image.repository={OWN}", f"{OWN}:{VERSION}"),
    ],
)
def test_released_chart_has_the_released_image_by_default(released: Path, values: str, image: str) -> None:
    chart = str(released / f"habitat-webhook-{VERSION}.tgz")
    assert images(parse(helm("template", "habitat-webhook", chart, "--set", values))) == [image, image]


def test_released_chart_has_a_readme_that_works_outside_of_the_repository(released: Path) -> None:
    readme = helm("show", "readme", str(released / f"habitat-webhook-{VERSION}.tgz"))
    assert f"oci://ghcr.io/acme/charts/habitat-webhook --version {VERSION} " in readme
    assert '| `image.repository` | `"ghcr.io/acme/habitat-webhook"` |' in readme
    assert f"({FILES}/docs/install.md)" in readme
    assert relative_links(readme) == []


def test_notes_suit_new_and_existing_installations(released: Path) -> None:
    notes = (released / "notes.md").read_text()
    assert f"helm install habitat-webhook oci://ghcr.io/acme/charts/habitat-webhook --version {VERSION} " in notes
    assert "kubectl apply" not in notes
    page = f"{FILES}/docs/upgrade-uninstall.md"
    assert f"To upgrade, follow [Upgrade, roll back, or uninstall]({page})" in notes
    assert "[cosign](https://docs.sigstore.dev/) 3 or newer" in notes
    [wheel] = released.glob("*.whl")
    python = f"python{sysconfig.get_python_version()}"
    assert f"$ pipx install --python {python} {SOURCE}/releases/download/v{VERSION}/{wheel.name}\n" in notes


def test_manual_verifies_a_signature_as_the_notes_do_and_for_the_workflow_that_signs(released: Path) -> None:
    def flags(text: str) -> list[str]:
        return re.findall(r"--certificate-\S+ \S+", text)

    page = (ROOT / "docs/limits.md").read_text().replace(REPOSITORY, SOURCE).replace("VERSION", VERSION)
    identity, _issuer = flags((released / "notes.md").read_text())
    assert flags(page) == [identity, _issuer]
    workflow = (ROOT / identity.partition(f"{SOURCE}/")[2].partition("@")[0]).read_text()
    assert ['tags: ["v*"]' in workflow, workflow.count("cosign sign --yes")] == [True, 2]


def test_notes_have_no_line_breaks_in_sentences(released: Path) -> None:
    """GitHub shows each of them."""
    notes = (released / "notes.md").read_text()
    changes = notes.partition("### Fixed\n\n")[2]
    assert changes.splitlines() == [
        f"- A sentence that goes on in the next line, see [annotations]({FILES}/docs/reference/annotations.md).",
        "- Another one.",
    ]
    prose = re.sub(r"```.*?```", "", notes, flags=re.DOTALL)
    assert [text for text in prose.split("\n\n") if "\n" in text.strip() and not text.strip().startswith("-")] == []
    assert re.findall(r"^    --", notes, re.MULTILINE), "lines of commands are kept"


def test_wheel_installs_the_command_line_alone(released: Path, tmp_path: Path) -> None:
    """With a README that a package index can show."""
    [wheel] = released.glob("*.whl")
    with zipfile.ZipFile(wheel) as archive:
        names = archive.namelist()
        [metadata] = [archive.read(name).decode() for name in names if name.endswith("/METADATA")]
    folders = {name.partition("/")[0] for name in names}
    assert folders == {"webhook", "certs", f"{wheel.name.rsplit('-', 3)[0]}.dist-info"}
    header, _, readme = metadata.partition("\n\n")
    fields = ("Project-URL: Documentation, ", "Classifier: ", "License-Expression: ", "Content-Type: text/m")
    assert [field for field in fields if field not in header] == []
    assert readme.startswith("# habitat-webhook\n")
    assert "mermaid" not in readme, "package indexes do not draw diagrams"
    assert relative_links(readme) == []
    subprocess.run([sys.executable, "-m", "pip", "install", "-q", "--no-deps", "--target", tmp_path, wheel], check=True)
    command = [sys.executable, "-P", tmp_path / "bin" / "habitat-webhook", "version", "--client"]
    result = subprocess.run(command, capture_output=True, text=True, cwd=tmp_path, env={"PYTHONPATH": str(tmp_path)})
    assert result.stdout.startswith(f"client: {__version__}\ncommit: "), result.stderr
    command[-2:] = ["install", "--offline"]
    printed = subprocess.run(command, capture_output=True, text=True, cwd=tmp_path, env={"PYTHONPATH": str(tmp_path)})
    assert images(parse(printed.stdout)) == [IMAGE, IMAGE], printed.stderr


def relative_links(markdown: str) -> list[str]:
    return [target for target in re.findall(r"\]\(([^)]+)\)", markdown) if not target.startswith(("https://", "#"))]
