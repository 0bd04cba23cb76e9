"""What is in the image, and what is not."""

import re
import stat
import tarfile
from importlib.metadata import distributions
from pathlib import Path

import pytest

from testbed import ROOT
from testbed.image.product import REVISION, VERSION
from tools.image import sizes
from webhook.common.runtime.build import COMMIT_FILE, IMAGE_FILE
from webhook.packages.images.oci.image import Image

UNCHECKED_HASH = b"\x01\x00\x00\x00"
"""The flags of a hash-based .pyc file that is never compared with its source (PEP 552)."""


@pytest.fixture(scope="session")
def layer(layer_folders: list[Path]) -> Path:
    """The files of the application layer."""
    return layer_folders[-1]


@pytest.fixture(scope="session")
def site(layer: Path) -> Path:
    return sizes.site_packages(layer)


def test_image_adds_one_layer_that_has_only_app(image: Image, layer: Path) -> None:
    assert len(image.layers) == 2
    assert [path.name for path in layer.iterdir()] == ["app"]


def test_exactly_the_locked_packages_are_installed(site: Path) -> None:
    locked = re.findall(r"^(\S+)==(\S+)", (ROOT / "requirements.lock").read_text(), re.MULTILINE)
    installed = {(sizes.normalize_name(d.name), d.version) for d in distributions(path=[str(site)])}
    own = {version for name, version in installed if name == sizes.PROJECT}
    assert len(own) == 1
    assert installed == {(sizes.normalize_name(name), version) for name, version in locked} | {
        (sizes.PROJECT, own.pop())
    }


def test_programs_are_ours_and_python(layer: Path) -> None:
    programs = {path.name for path in (layer / "app/bin").iterdir()}
    assert {name for name in programs if not name.startswith("python")} == {"habitat-webhook"}


def test_image_has_no_tests_build_tools_or_repository(layer: Path) -> None:
    unwanted = {"tests", ".git", "pip", "setuptools", "aio", "mypy", "pytest"}
    assert [path for path in layer.rglob("*") if path.name in unwanted] == []


def test_our_package_is_complete(site: Path) -> None:
    for name in ("webhook", "certs"):
        folder = ROOT / name
        kinds = ("*.py", "*.json", "py.typed", "*.yaml", "static/*", "*.toml", "hooks/*/config/*", "hooks/*/hooks/*")
        kinds += ("scripts/*.sh", "scripts/*.awk")
        files = {path for kind in kinds for path in folder.rglob(kind)}
        expected = {
            path.relative_to(ROOT) for path in (*files, *([COMMIT_FILE, IMAGE_FILE] if name == "webhook" else []))
        }
        if name == "webhook":
            examples = ROOT / "deploy" / "examples"
            copied = (*examples.glob("*.yaml"), *examples.glob("policies/*.yaml"))
            expected |= {"webhook/diagnosis/web/playground/examples" / path.relative_to(examples) for path in copied}
        assert {p.relative_to(site) for p in (site / name).rglob("*") if p.suffix != ".pyc" and p.is_file()} == expected


def test_our_license_is_included(site: Path) -> None:
    (copy,) = site.glob("habitat_webhook-*.dist-info/licenses/LICENSE")
    assert copy.read_bytes() == (ROOT / "LICENSE").read_bytes()


def test_every_module_is_compiled_and_nothing_compares_it_with_its_source(site: Path) -> None:
    sources = set(site.rglob("*.py"))
    compiled = {path.parent.parent / (path.name.split(".", 1)[0] + ".py"): path for path in site.rglob("*.pyc")}
    assert sources == set(compiled)
    flags = {path.read_bytes()[4:8] for path in compiled.values()}
    assert flags == {UNCHECKED_HASH}


def test_files_are_readable_by_all_and_writable_only_by_root(image: Image) -> None:
    with tarfile.open(image.layers[-1].file) as archive:
        entries = [entry for entry in archive if not entry.issym()]
    assert entries
    for entry in entries:
        assert (entry.uid, entry.gid) == (0, 0), entry.name
        assert entry.mode & (stat.S_IWGRP | stat.S_IWOTH) == 0, entry.name
        assert entry.mode & stat.S_IROTH, entry.name
        assert not entry.isdir() or entry.mode & stat.S_IXOTH, entry.name


def test_labels_describe_the_image(image: Image) -> None:
    prefix = "org.opencontainers.image."
    assert {name.removeprefix(prefix): value for name, value in image.config["config"]["Labels"].items()} == {
        "title": "habitat-webhook",
        "description": "Makes plain Kubernetes Deployments run under the Chef Habitat Supervisor",
        "licenses": "Apache-2.0",
        "version": VERSION,
        "revision": REVISION,
    }


def test_table_of_sizes_counts_every_file_once(layer: Path, site: Path) -> None:
    rows = sizes.package_sizes(site, ROOT / "requirements.lock")
    assert len(rows) == len(list(distributions(path=[str(site)])))
    total = sum(path.lstat().st_size for path in layer.rglob("*") if path.is_file() and not path.is_symlink())
    assert total * 0.99 < sum(row.size for row in rows) <= total


def test_table_of_sizes_shows_savings_only_for_direct_dependencies(site: Path) -> None:
    rows = {row.name: row for row in sizes.package_sizes(site, ROOT / "requirements.lock")}
    assert rows["click"].saved_if_dropped == 0  # flask brings it anyway
    assert rows["werkzeug"].saved_if_dropped is None
    flask = rows["flask"].saved_if_dropped
    assert flask is not None
    assert flask >= rows["flask"].size + rows["werkzeug"].size
