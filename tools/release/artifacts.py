"""Write the files that a release publishes: install.yaml, the chart, the wheel, and the notes."""

import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from tools.release.notes import Release, release_notes
from tools.release.version import ROOT, ReleaseError, changelog_section
from webhook.common.runtime.links import make_links_absolute

_IMAGE_WITH_DIGEST = re.compile(r"[a-z0-9.:-]+(?:/[a-z0-9._-]+)+@sha256:[0-9a-f]{64}")


def write_artifacts(version: str, image: str, source: str, out: Path) -> None:
    """Write install.yaml, the chart, the wheel, and notes.md. Raises ReleaseError.

    `image` is the pushed image with its digest, and `source` is the URL of the repository.
    """
    if not _IMAGE_WITH_DIGEST.fullmatch(image):
        raise ReleaseError(f"--image {image} is not of the form REGISTRY/OWNER/NAME@sha256:DIGEST")
    out.mkdir(parents=True, exist_ok=True)
    release = Release(version, image, _build_wheel(image, out), source)
    (out / "install.yaml").write_text(_install_yaml(version, image))
    _package_chart(release, out)
    (out / "notes.md").write_text(release_notes(release, changelog_section(version)))


def _build_wheel(image: str, out: Path) -> str:
    """Build the wheel of the command line, whose `install` uses this image, and return its name."""
    with tempfile.TemporaryDirectory() as directory:
        pip = f"{directory}/bin/pip"
        # The files of an earlier build would be packaged, too. The rest of that folder has the logs of failed tests.
        for earlier in (ROOT / "build" / "lib", *ROOT.glob("build/bdist.*")):
            shutil.rmtree(earlier, ignore_errors=True)
        _run("the wheel", sys.executable, "-m", "venv", directory)
        _run("the wheel", pip, "install", "--quiet", "--require-hashes", "-r", str(ROOT / "requirements-build.lock"))
        build = (pip, "wheel", "--quiet", "--no-build-isolation", "--no-deps", "-w", directory, str(ROOT))
        _run("the wheel", "env", f"RELEASED_IMAGE={image}", *build)
        [wheel] = Path(directory).glob("*.whl")
        shutil.copy(wheel, out)
        return wheel.name


def _run(artifact: str, *command: str) -> None:
    try:
        subprocess.run(command, check=True)
    except (OSError, subprocess.CalledProcessError) as error:
        raise ReleaseError(f"{artifact} could not be built: {error}") from None


def _install_yaml(version: str, image: str) -> str:
    """Return deploy/install.yaml with this image and a header for its reader."""
    _, _, documents = (ROOT / "deploy/install.yaml").read_text().partition("\n---\n")
    header = f"# habitat-webhook {version}: the Helm chart with its default values. docs/install.md explains it.\n---\n"
    return header + documents.replace(f'image: "habitat-webhook:{version}"', f'image: "{image}"')


def _package_chart(release: Release, out: Path) -> None:
    """Package the chart with the released image as its default.

    The digest goes into an annotation that templates/_helpers.tpl reads. As the default of image.digest, it would
    override a tag that the user sets.
    """
    repository = release.image.partition("@")[0]
    published = f"oci://{release.registry}/charts/habitat-webhook --version {release.version}"
    with tempfile.TemporaryDirectory() as directory:
        chart = Path(directory) / "habitat-webhook"
        shutil.copytree(ROOT / "deploy/chart", chart)
        with (chart / "Chart.yaml").open("a") as file:
            file.write(f"annotations:\n  habitat.sh/image: {release.image}\n")
        _replace_once(chart / "values.yaml", "  repository: habitat-webhook\n", f"  repository: {repository}\n")
        readme = chart / "README.md"
        _replace_once(readme, '`"habitat-webhook"`', f'`"{repository}"`')
        _replace_once(readme, "habitat-webhook deploy/chart", f"habitat-webhook {published}")
        _replace_once(readme, " --set image.repository=…", "")
        readme.write_text(make_links_absolute(readme.read_text(), release.source, release.version, "deploy/chart"))
        _run("the chart", "helm", "package", str(chart), "--destination", str(out))


def _replace_once(file: Path, old: str, new: str) -> None:
    text = file.read_text()
    if text.count(old) != 1:
        raise ReleaseError(f"deploy/chart/{file.name} contains {old!r} {text.count(old)} times instead of once")
    file.write_text(text.replace(old, new))
