"""How often Builder is queried, when it is healthy and when it fails."""

import shutil
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import pytest

from testbed.installation.tls import CertificateFiles
from testbed.servers.builder import FakeBuilder, fake_builder
from testbed.servers.scripted import Request, scripted
from tests.controller.follow.clock import Clock
from webhook.common.findings.links import DOCS_URL
from webhook.common.runtime.log import Log
from webhook.common.runtime.metrics import MetricsRegistry
from webhook.controller.follow import schedule
from webhook.controller.follow.channels import ChannelCache
from webhook.controller.follow.clients import ClientCache
from webhook.controller.follow.metrics import FollowMetrics
from webhook.controller.follow.planner import QueryFailure
from webhook.controller.settings import ControllerSettings
from webhook.packages.images.habitat.builder_client import BuilderError, NoReleaseError, ReleaseQuery
from webhook.packages.images.habitat.release import Package, Release

HOUR = 3600.0
WEB = Package("acme", "web"), "stable"
RELEASE = "1.0/20260101000000"


@pytest.fixture
def builder(monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeBuilder]:
    monkeypatch.setenv("NO_PROXY", "*")
    with fake_builder() as running:
        yield running


class QueryLoop(ChannelCache):
    """Does what the controller's query thread does, with a fake clock."""

    def __init__(self, builder: FakeBuilder, clock: Clock, **overrides: Any) -> None:
        settings = ControllerSettings(follow_builder=builder.url, **overrides)
        super().__init__(settings.follow_interval, FollowMetrics(MetricsRegistry()), Log("error"))
        self.connections, self.clock = ClientCache(settings, Log("error")), clock

    def refresh_once(self, queries: Iterable[Any]) -> None:
        """Refresh once. Queries belong to the namespace shop, unless they are paired with another one."""
        self.refresh(self.connections.builder, [q if isinstance(q[0], str) else ("shop", q) for q in queries])

    def run(self, queries: Iterable[Any], seconds: float = 0.0) -> None:
        """Send all queries that are due now or become due within the given seconds."""
        end = self.clock.now + seconds
        self.refresh_once(queries)
        while not self.seconds_until_due or self.clock.now + self.seconds_until_due <= end:
            self.clock.sleep(self.seconds_until_due)
            self.refresh_once(queries)


def followers(origins: int) -> list[ReleaseQuery]:
    """Return the queries of 1,000 workloads that follow 100 packages of the given number of origins."""
    return [(Package(f"o{number % 100 % origins}", f"p{number % 100}"), "stable") for number in range(1000)]


@pytest.mark.parametrize("origins", [1, 10])
def test_thousand_workloads_need_a_request_a_minute_per_origin(
    origins: int, builder: FakeBuilder, clock: Clock
) -> None:
    queries = followers(origins)
    for package, channel in set(queries):
        builder.promote(f"{package}/{package.name[1:]}/20260101000000", channel)
    loop = QueryLoop(builder, clock)
    loop.run(queries)
    assert all(loop.latest(query).version == query[0].name[1:] for query in queries)
    assert len(builder.requested_paths) == origins
    loop.run(queries, HOUR / 6)
    assert 0.9 * origins <= (len(builder.requested_paths) - origins) / 10 <= 1.3 * origins


def test_cache_survives_an_hour_without_builder(builder: FakeBuilder, clock: Clock) -> None:
    """The last results stay valid, and the queries back off."""
    queries = followers(100)[:100]
    for package, channel in set(queries):
        builder.promote(f"{package}/{RELEASE}", channel)
    loop = QueryLoop(builder, clock)
    loop.run(queries)
    before = len(builder.server.requests)
    builder.faults += [Request.hang_up] * 1000
    loop.run(queries, HOUR)
    assert len(builder.server.requests) - before < 50
    assert all(isinstance(loop.latest(query), Release) for query in queries)
    loop.reset()  # as a controller that leads again
    assert not any(loop.latest(query) for query in queries)
    loop.run(queries, HOUR)
    assert all(isinstance(loop.latest(query), QueryFailure) for query in queries)
    builder.faults.clear()
    loop.run(queries, schedule.MAX_DELAY_SECONDS + 60)
    assert all(isinstance(loop.latest(query), Release) for query in queries)
    assert loop.seconds_until_due <= 60


def test_retry_after_is_respected(builder: FakeBuilder, clock: Clock) -> None:
    builder.faults.append(lambda request: request.send(429, b"", **{"Retry-After": "1800"}))
    loop = QueryLoop(builder, clock)
    loop.run([WEB, (Package("corp", "web"), "stable")])
    assert loop.seconds_until_due == 1800
    assert len(builder.requested_paths) == 1


def test_origin_that_always_fails_does_not_delay_the_others(builder: FakeBuilder, clock: Clock) -> None:
    builder.broken |= {f"bad{number}" for number in range(20)}
    builder.promote(f"acme/web/{RELEASE}")
    queries = [("bad", (Package(origin, "x"), "stable")) for origin in builder.broken]
    loop = QueryLoop(builder, clock)
    loop.run([*queries, WEB], HOUR)
    for version in range(2, 5):
        builder.promote(f"acme/web/{version}.0/20260101000000")
        loop.run([*queries, WEB], 90)
        assert loop.latest(WEB) == Release(f"{version}.0", "20260101000000")
    assert isinstance(loop.latest(queries[0][1]), QueryFailure)
    before = len(builder.requested_paths)
    loop.run(queries, HOUR)
    assert len(builder.requested_paths) - before <= 20 * 6


def test_origin_that_cannot_be_listed_is_queried_per_package(builder: FakeBuilder, clock: Clock) -> None:
    """Builder cannot sort the version of one of them. The others take turns with those of other namespaces."""
    packages = [Package("acme", f"p{number}") for number in range(100)]
    for package in packages:
        builder.promote(f"{package}/{RELEASE}")
    builder.promote("acme/minio/RELEASE.2026-01-01/20260101000000")
    builder.promote(f"corp/web/{RELEASE}")
    loop, other = QueryLoop(builder, clock), (Package("corp", "web"), "stable")
    busy_namespace = [("crowd", (package, "stable")) for package in packages]
    loop.refresh_once([*busy_namespace, other])
    loop.refresh_once([*busy_namespace, other])
    assert isinstance(loop.latest(other), Release)
    loop.run([*busy_namespace, other])
    assert all(isinstance(loop.latest((package, "stable")), Release) for package in packages)
    assert builder.requested_paths.count("/v1/depot/channels/acme/stable/pkgs/_latest") == 1


def test_namespace_with_thousands_of_channels_does_not_delay_the_others(builder: FakeBuilder, clock: Clock) -> None:
    busy_namespace = [("crowd", (Package("acme", "web"), f"c{number}")) for number in range(2000)]
    busy_namespace += [("crowd", (Package("acme", "web", f"1.{number}"), "stable")) for number in range(2000)]
    builder.promote(f"acme/api/{RELEASE}")
    query = Package("acme", "api"), "stable"
    loop = QueryLoop(builder, clock)
    loop.refresh_once(busy_namespace)
    assert 1000 < clock.now <= 1010, "new answers are used while others are missing"
    loop.refresh_once([*busy_namespace, query])
    assert loop.latest(query) == Release("1.0", "20260101000000")
    clock.sleep(60)
    builder.promote("acme/api/2.0/20260101000000")
    loop.refresh_once([*busy_namespace, query])
    assert loop.latest(query) == Release("2.0", "20260101000000")


def test_refused_token_is_reported_for_each_package(builder: FakeBuilder, clock: Clock) -> None:
    builder.faults += [lambda request: request.send(401, b"")] * 2
    loop = QueryLoop(builder, clock)
    loop.run([WEB])
    reason = f"{builder.url} returned 401 Unauthorized; it needs a personal access token in follow.builderTokenSecret"
    reason += f" ({DOCS_URL}/image-from-a-package.md#before-you-begin)"
    assert loop.latest(WEB) == QueryFailure(reason)
    loop.run([WEB, (Package("acme", "api"), "stable")], 60)
    assert len(builder.requested_paths) == 2, "the second request is about both"


def test_unusable_files_do_not_stop_queries(builder: FakeBuilder, clock: Clock, tmp_path: Path) -> None:
    builder.promote(f"acme/web/{RELEASE}")
    broken = tmp_path / "broken"
    broken.write_text("two words")
    names = ("follow_token_file", "follow_registry_config", "follow_ca")
    for path in (broken, tmp_path / "none"):
        loop = QueryLoop(builder, clock, **dict.fromkeys(names, str(path)))
        loop.run([WEB])
        assert isinstance(loop.latest(WEB), Release)


@pytest.mark.usefixtures("builder")
def test_ca_file_is_loaded_when_it_appears(clock: Clock, tmp_path: Path) -> None:
    files, bundle = CertificateFiles(tmp_path), tmp_path / "bundle"
    files.issue()
    with scripted(lambda request: request.send(404, []), files) as server:
        url = f"https://localhost:{server.server_port}"
        settings = ControllerSettings(follow_builder=url, follow_ca=str(bundle))
        connections = ClientCache(settings, Log("error"))
        with pytest.raises(BuilderError, match="a certificate that is not trusted"):
            connections.builder.latest(*WEB)
        shutil.copy(files.ca, bundle)
        clock.sleep(settings.follow_interval)
        with pytest.raises(NoReleaseError):
            connections.builder.latest(*WEB)
