"""The dashboard's page shows sample clusters with few and with many rings, and lays their members out."""

import json
import re
from collections.abc import Iterator
from dataclasses import replace
from itertools import combinations
from math import dist
from typing import Any, cast

import pytest
from selenium.webdriver import Chrome
from selenium.webdriver.common.keys import Keys

from testbed import browser
from testbed.browser import Page
from testbed.samples.clusters import busy_cluster, healthy_rings, picture_of, sample_ring
from tests.diagnosis.web.playground.marks import needs_browser
from webhook.admission.watchdog import CpuWatchdog
from webhook.common.findings.model import Finding, LogExcerpt
from webhook.common.findings.ring_codes import RingCode
from webhook.diagnosis.formatting import finding_json
from webhook.diagnosis.web.app import create_base_app
from webhook.diagnosis.web.dashboard.app import create_dashboard_app
from webhook.diagnosis.web.dashboard.feed import Feed
from webhook.diagnosis.web.playground.review import SendReview
from webhook.diagnosis.web.playground.server import listening

pytestmark = needs_browser
WIDTHS = (334, 600)
"""Of the graph on a phone, and on a laptop."""

LAYOUT = """
const [groups, width, done] = arguments;
import("/static/layout.js").then(({ layout }) => done(layout(groups, width)));
"""


@pytest.fixture
def feed() -> Feed:
    return Feed()


@pytest.fixture
def page(driver: Chrome, feed: Feed) -> Iterator[Page]:
    """The page before anything is published."""
    with listening(
        create_dashboard_app(feed, cast("SendReview", None), cast("CpuWatchdog", None))
    ) as port:  # without the playground
        browser.resize(driver, 1280, 900)
        driver.get("about:blank")
        driver.get_log("browser")  # Drop the errors of earlier pages.
        driver.get(f"http://127.0.0.1:{port}/")
        yield Page(driver)
        driver.get("about:blank")
    assert Page(driver).errors() == []


def layout(driver: Chrome, width: int, **sizes: int) -> dict[str, Any]:
    groups = [{"name": f"{name}.default", "size": size} for name, size in sizes.items()]
    return dict(driver.execute_async_script(LAYOUT, groups, width))


@pytest.fixture
def files(driver: Chrome) -> Iterator[Chrome]:
    """The browser, where it can import the page's scripts."""
    with listening(create_base_app()) as port:
        driver.get(f"http://127.0.0.1:{port}/static/icon.svg")
        yield driver


@pytest.mark.parametrize("width", WIDTHS)
@pytest.mark.parametrize("size", [1, 2, 3, 10, 13, 100, 1000])
def test_members_stand_apart_and_inside(files: Chrome, size: int, width: int) -> None:
    drawn = layout(files, width, redis=size)
    (group,) = drawn["groups"]
    places = [(node["x"], node["y"]) for node in group["nodes"]]
    assert len(places) == size
    assert all(0 < x < width and 0 < y < drawn["height"] for x, y in places)
    near = min((dist(a, b) for a, b in combinations(places, 2)), default=width)
    assert near > (60 if size <= 10 else 0.9 * group["gap"])


def test_groups_that_do_not_fit_beside_each_other_stand_below(files: Chrome) -> None:
    sizes = {"redis": 3, "web": 10, "search": 40, "db": 1, "queue": 2}
    for width in WIDTHS:
        groups = layout(files, width, **sizes)["groups"]
        assert [len(group["nodes"]) for group in groups] == list(sizes.values())
        for one, other in combinations(groups, 2):
            beside = abs(one["x"] - other["x"]) >= (one["width"] + other["width"]) / 2
            assert beside or abs(one["top"] - other["top"]) > one["above"] + one["below"] or one["top"] > other["top"]


def test_dashboard_opens_problems_filters_and_sums_up(page: Page, feed: Feed) -> None:
    feed.publish(busy_cluster())
    page.until(lambda: page.texts("#headline") == ["1 of 6 rings needs attention"])
    assert page.texts(".ring[open] h3") == ["defaultpayments"]
    search = page.driver.find_element("id", "filter")
    search.send_keys("ledger-1")
    assert page.texts(".ring:not([hidden]) h3") == ["defaultpayments"]
    search.send_keys(Keys.BACKSPACE * len("ledger-1"))
    feed.publish(picture_of(healthy_rings(6)))
    page.until(lambda: page.texts("#headline") == ["All 6 rings are healthy"])
    assert page.texts(".ring[open] h3") == []
    feed.publish(picture_of(sample_ring(redis=3)))
    page.until(lambda: page.texts("#headline") == ["The ring is healthy"])
    feed.publish(picture_of([]))
    page.until(lambda: page.texts("#headline") == ["No ring yet in any namespace"])


def test_dashboard_begins_with_the_workloads_that_have_no_ready_pod(page: Page, feed: Feed) -> None:
    feed.publish(picture_of(sample_ring(api=1, web=2, broken=2)))
    page.until(lambda: page.texts("#headline") == ["1 workload without a Ready pod"])
    assert page.texts("#workloads td:nth-child(2)") == ["statefulset/web", "statefulset/api"]
    assert page.texts("#workloads .wrong") == ["0/2"]


def test_dashboard_does_not_count_a_ring_without_pods_as_healthy(page: Page, feed: Feed) -> None:
    pods = healthy_rings(3)
    feed.publish(picture_of(pods[:6], former_members=pods[6:]))
    page.until(lambda: page.texts("#headline") == ["Both rings with pods are healthy"])
    assert (page.texts("#unused"), page.texts("#empty .sum")) == (["1 ring without pods"], ["no pods"])
    feed.publish(picture_of([], former_members=pods))
    page.until(lambda: page.texts("#headline") == ["No ring has pods in any namespace"])


def test_dashboard_shows_the_output_of_a_service_as_text_and_marks_followers(page: Page, feed: Feed) -> None:
    leader, follower = sample_ring(redis=2)
    parts = picture_of([leader, replace(follower, follower_label="true")])
    excerpt = LogExcerpt("shop/redis-0", ("<b>cannot</b>", "start"))
    check = LogExcerpt("shop/redis-0", ("no answer",))
    finding = finding_json(Finding(RingCode.NOT_SERVING, "no pod is Ready", log=excerpt, health_check=check))
    changed = json.loads(parts["shop/default"]) | {"findings": [finding], "worst": "error"}
    feed.publish(parts | {"shop/default": json.dumps(changed).encode()})
    page.until(lambda: page.texts(".finding .log") == ["no answer", "<b>cannot</b>\nstart"])
    page.until(lambda: page.texts(".member .state") == ["leader", "follower"])


def test_graph_marks_new_and_removed_members_for_a_while(page: Page, feed: Feed) -> None:
    clock = "window.timers = []; window.setTimeout = (run) => timers.push(run); performance.now = () => window.now ?? 1"
    page.driver.execute_script(clock)
    *others, last = sample_ring(redis=3)
    feed.publish(picture_of([*others, last]))
    page.until(lambda: page.texts(".member .state") == ["leader", "", ""])
    feed.publish(picture_of([*others, replace(last, name="redis-9", uid="9", created=last.created + 9)]))
    page.until(lambda: page.texts(".member .state") == ["leader", "", "gone", "new"])
    page.driver.execute_script("window.now = 9000; timers.splice(0).forEach((run) => run())")
    page.until(lambda: page.texts(".member .state") == ["leader", "", ""])


@pytest.mark.parametrize("dark", [False, True], ids=["light", "dark"])
def test_text_has_enough_contrast_and_a_phone_does_not_scroll_sideways(page: Page, feed: Feed, dark: bool) -> None:
    browser.resize(page.driver, 390, 844, dark=dark)
    feed.publish(busy_cluster())
    click = "return document.querySelector('.member.error')?.dispatchEvent(new MouseEvent('click', {bubbles: true}))"
    page.until(lambda: page.driver.execute_script(click))
    page.until(lambda: page.driver.find_elements("css selector", ".about .command"))
    assert page.contrasts() == {}
    assert page.driver.execute_script("return document.documentElement.scrollWidth") == 390


def test_dashboard_announces_its_headline_and_names_members_as_they_are_shown(page: Page, feed: Feed) -> None:
    feed.publish(busy_cluster())
    members = page.until(lambda: page.driver.find_elements("css selector", ".member"))
    headline = page.driver.find_element("id", "headline")
    assert (headline.aria_role, headline.find_element("xpath", "..").aria_role) == ("heading", "status")
    assert len(members) == 8
    for member in members:
        below = member.find_elements("css selector", ".name, .state")
        words = re.findall(r"\w+", " ".join(text.get_property("textContent") for text in below))
        name = re.findall(r"\w+", member.get_attribute("aria-label"))
        assert name[: len(words)] == words


def test_dashboard_hides_no_state_with_forced_colors(page: Page, feed: Feed) -> None:
    browser.resize(page.driver, 1280, 900, forced=True)
    feed.publish(busy_cluster())
    for part in (".ring .badge", ".dots i", ".finding .badge"):
        element = page.until(
            lambda part=part: [e for e in page.driver.find_elements("css selector", part) if e.is_displayed()]
        )[0]
        assert page.until(lambda element=element: page.shows(element))  # A busy browser can be a frame behind.
