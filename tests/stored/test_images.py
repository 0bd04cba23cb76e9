"""`image` builds from the package cache of an earlier version, and recognizes the images that it has pushed."""

import json
import tarfile
from urllib.parse import quote

import pytest

from testbed.processes.command_line import run
from testbed.servers.fake_registry import PASSWORD, USER, fake_registry
from tests.packages.images.conftest import _fast_retries, builder, cache
from tests.packages.images.image_command import packages_in
from tests.stored import SAMPLES, load

__all__ = ["_fast_retries", "builder", "cache"]


@pytest.fixture
def image(cache, builder):
    """Run `image` with the stored cache, and with a Builder that has no packages."""
    with tarfile.open(SAMPLES / "images/cache-d957f710.tar.xz") as archive:
        archive.extractall(cache.parent, filter="data")
    # The folder is named after the address of its Builder, whose port differs in each run.
    (cache / "127.0.0.1%3A44549").rename(cache / quote(builder.url.removeprefix("http://")))
    return lambda *options: run("image", "core/redis", "--offline", *options, HAB_BLDR_URL=builder.url)


def test_cache_has_all_packages_of_an_image(image):
    packages = packages_in(image("--supervisor=1.6", "--output=-"))
    assert {"core/redis/8.2.1/20261102120000", "core/hab-sup/1.6.1247/20260821091000"} < packages
    assert len(packages) == 12


@pytest.mark.parametrize("commit", ["d957f710", "547d1d85"])
def test_push_recognizes_the_image_under_an_immutable_tag(commit, image, tmp_path):
    """This succeeds only if the image has the same layer of the package, and the Supervisor that the build chooses."""
    with fake_registry() as registry:
        registry.restore(load(f"images/{commit}.json.xz"))
        registry.immutable = True
        login = tmp_path / "home/.docker/config.json"
        login.parent.mkdir(parents=True)
        login.write_text(json.dumps({"auths": {registry.host: {"username": USER, "password": PASSWORD}}}))
        result = image("--push", registry.host)
    assert result.exit_code == 0, result.stderr
    assert "Supervisor 1.6" in result.stderr
    assert "core/redis:8.2.1-20261102120000 has it already" in result.stderr
