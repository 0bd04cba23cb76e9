"""Find packages and keys in local folders, and verify them."""

import pytest

from testbed.samples.harts import REDIS, SERVICE, TARGET, Origins
from webhook.packages.images.habitat.errors import PackageError
from webhook.packages.images.habitat.ident import Ident
from webhook.packages.images.habitat.keys import PinnedKeys
from webhook.packages.images.habitat.local_folder import LocalFolder
from webhook.packages.images.habitat.release import Package
from webhook.packages.images.habitat.sources import Sources

REDIS_FILE = "core-redis-8.2.1-20261102120000-x86_64-linux.hart"


def fetch(origins: Origins, ident: str = REDIS, *pins: str) -> object:
    return Sources(TARGET, PinnedKeys(pins), [LocalFolder.below([origins.folder])]).get([Ident.parse(ident)])


def test_latest_release_is_found_by_version(origins):
    origins.package("core/redis/8.10.0/20260101000000", SERVICE)
    origins.package("core/redis/8.2.1/20270101000000", SERVICE, target="aarch64-linux")
    origins.package("core/redis-sentinel/9.0/20270101000000", SERVICE)
    folder = Sources(TARGET, PinnedKeys(), [LocalFolder.below([origins.folder])])
    assert str(folder.latest(Package("core", "redis"), "")) == "core/redis/8.10.0/20260101000000"
    assert str(folder.latest(Package("core", "redis", "8.2.1"), "")) == REDIS


def test_folder_names_missing_keys_and_packages(origins):
    (origins.folder / "core-20160810182414.pub").unlink()
    with pytest.raises(PackageError, match=r"lacks core-20160810182414\.pub"):
        fetch(origins)
    (origins.folder / REDIS_FILE).unlink()
    with pytest.raises(PackageError, match=f"lacks {REDIS_FILE}; copy the files from"):
        fetch(origins)


def test_changed_package_is_refused(origins):
    file = origins.folder / REDIS_FILE
    content = bytearray(file.read_bytes())
    content[-20] ^= 1
    file.write_bytes(content)
    with pytest.raises(PackageError, match="does not match its signature by core-20160810182414"):
        fetch(origins)


def test_pinned_key_is_enforced(origins):
    right, wrong = f"core={origins.fingerprint('core')}", f"core={'0' * 64}"
    assert fetch(origins, REDIS, right.upper().replace("CORE", "core"), wrong)
    assert fetch(origins, REDIS, f"chef={'0' * 64}")
    with pytest.raises(PackageError, match="which --key-fingerprint does not allow for core"):
        fetch(origins, REDIS, wrong)


@pytest.mark.parametrize("text", ["", "SIG-PUB-1\ncore-20160810182414\n\nAAAA", "SIG-PUB-1\ncore-1\n\n", "\0"])
def test_damaged_key_is_refused(origins, text):
    (origins.folder / "core-20160810182414.pub").write_text(text)
    with pytest.raises(PackageError, match="the key core-20160810182414 is damaged"):
        fetch(origins)


@pytest.mark.parametrize(
    "content", [b"", b"HART-1\n", b"HART-2\nkey\nBLAKE2b\nAAAA\n\nx", b"HART-1\nkey\nBLAKE2b\nA\n\n"]
)
def test_other_files_are_refused(origins, content):
    (origins.folder / REDIS_FILE).write_bytes(content)
    with pytest.raises(PackageError, match=r"is not a Habitat package|has a damaged signature"):
        fetch(origins)


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_key_saved_on_windows_is_read(origins, encoding):
    file = origins.folder / "core-20160810182414.pub"
    file.write_text(file.read_text() + "\n", encoding, newline="\r\n")
    assert fetch(origins)
