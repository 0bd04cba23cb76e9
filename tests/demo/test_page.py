"""The page of `make run` works in a real browser, with sample snapshots instead of a cluster."""

from collections.abc import Iterator
from dataclasses import replace

import pytest
from selenium.webdriver import Chrome
from selenium.webdriver.common.keys import Keys

from testbed.browser import Page, resize, start_browser
from testbed.demo import scene
from testbed.demo.snapshot import BindView
from testbed.demo.web import create_demo_app
from testbed.processes.command_line import policy
from tests.demo.sample import EXPORT_LINE, HEALTHY, STEPS, TOUR, SampleDemo, with_pod
from tests.diagnosis.web.playground.marks import needs_browser
from webhook.diagnosis.web.dashboard.feed import Feed
from webhook.diagnosis.web.playground.server import WebhookClient, cpu_watchdog, listening, serve_webhook

pytestmark = needs_browser
_OVERFLOWING = """
return [...document.querySelectorAll("#live *:not(#latest, #latest *, svg, svg *)")]
  .filter((node) => node.clientWidth && node.scrollWidth > node.clientWidth + 1)
  .map((node) => node.outerHTML.slice(0, 80));
"""
_OFF_SCREEN = """
return [...document.querySelectorAll(arguments[0])]
  .filter((node) => node.getBoundingClientRect().top < 0 || node.getBoundingClientRect().bottom > innerHeight + 1)
  .map((node) => node.textContent);
"""


class LivePage(Page):
    def visible_text(self, selector: str) -> str:
        nodes = "[...document.querySelectorAll(arguments[0])].filter((node) => node.checkVisibility())"
        script = f"return {nodes}.map((node) => node.innerText)"
        return " ".join(self.driver.execute_script(script, selector))

    def click(self, selector: str) -> None:
        self.until(lambda: self.driver.find_elements("css selector", selector))[0].click()

    def editor_text(self) -> str:
        return str(self.driver.execute_script("return document.querySelector('#workload textarea').value"))

    def write(self, editor: str, text: str) -> None:
        script = "arguments[0].value = arguments[1]; arguments[0].dispatchEvent(new Event('input'))"
        self.driver.execute_script(script, self.driver.find_element("css selector", f"#{editor} textarea"), text)

    def flows(self, selector: str) -> int:
        """Return the number of lines that lead from the client to pods."""
        script = "return [...document.querySelectorAll(arguments[0])].map((path) => path.getAttribute('d')).join('')"
        return str(self.driver.execute_script(script, f"#flows {selector}")).count("M")


@pytest.fixture(scope="module")
def driver() -> Iterator[Chrome]:
    with start_browser() as running:
        yield running


@pytest.fixture(scope="module")
def webhook() -> Iterator[WebhookClient]:
    with serve_webhook() as running:
        yield running


@pytest.fixture
def demo() -> SampleDemo:
    return SampleDemo()


@pytest.fixture
def starting_page(driver: Chrome, webhook: WebhookClient, demo: SampleDemo) -> Iterator[LivePage]:
    """Open the page while the cluster starts. No test may cause an error on the browser's console."""
    with (
        cpu_watchdog() as budget,
        listening(create_demo_app(demo.state.feed, Feed(), lambda: demo, webhook.send, budget)) as port,
    ):
        resize(driver, 1440, 900)
        driver.get(f"http://127.0.0.1:{port}")
        page = LivePage(driver)
        page.until(lambda: STEPS[0] in page.visible_text("#steps"))
        yield page
        errors = page.errors()
        driver.get("about:blank")
    page.errors()  # Leaving the page may have aborted a request.
    assert errors == []


@pytest.fixture
def page(starting_page: LivePage, demo: SampleDemo) -> LivePage:
    demo.show()
    starting_page.until(lambda: starting_page.texts(".pod") and "demo-web" in starting_page.editor_text())
    return starting_page


def test_page_shows_the_startup_and_then_the_scene(starting_page: LivePage, demo: SampleDemo) -> None:
    page = starting_page
    assert not page.driver.find_element("id", "apply").is_enabled()
    demo.show()
    page.until(lambda: page.texts(".pod .name") == ["web A", "db A", "db B"])
    assert page.texts(".pod .role") == ["Ready", "★ Leader", "Follower"]
    assert page.texts(".bind.adjacent") == ["Bind database to db.default"]
    assert (page.flows(".dots"), page.visible_text("#steps")) == (2, "")
    page.click("#own-shell")
    assert EXPORT_LINE in page.visible_text("#shell")


def test_tour_opens_the_injected_pod_until_the_user_selects_a_chapter(page: LivePage, demo: SampleDemo) -> None:
    label, annotate, set_policy = TOUR
    demo.state.add_chapter(label)
    page.until(lambda: page.visible_text(".exhibit pre") == "labeled")
    demo.state.add_chapter(annotate)
    page.until(lambda: page.visible_text(".added dt") == "+ args")
    page.click("#chapters button")
    demo.state.add_chapter(set_policy)
    page.until(lambda: page.texts("#chapters button") == [chapter.title for chapter in TOUR])
    assert (page.visible_text(".exhibit pre"), page.focused().text) == ("labeled", "Label")


def test_page_shows_a_cut_and_failing_writes(page: LivePage, demo: SampleDemo) -> None:
    demo.show(with_pod(HEALTHY, "db A", cut_off=True))
    page.until(lambda: page.texts(".pod.cut-off .name") == ["db A"])
    assert (page.flows(".dots"), page.flows(".failed"), len(page.texts(".meter.failing"))) == (1, 1, 1)


def test_page_shows_a_dead_node_the_held_election_and_who_has_the_data(page: LivePage, demo: SampleDemo) -> None:
    snapshot = with_pod(with_pod(HEALTHY, "db A", phase="off"), "db B", phase="unready", entries=1200)
    demo.show(replace(with_pod(snapshot, "db C", phase="starting", entries=0), hold="the leader does not answer"))
    page.until(lambda: page.texts(".hold") == ["The election is held open, because the leader does not answer."])
    assert page.texts(".pod .role") == ["Ready", "Node is off", "Not Ready", "Starting"]
    assert page.texts(".pod .entries") == ["1,200 entries", "0 entries"]


def test_page_marks_a_ready_pod_that_status_reports(page: LivePage, demo: SampleDemo) -> None:
    error = {"ring": scene.RING, "code": "RingSplit", "meaning": "It is split.", "pods": ["habitat-demo/demo-db-b"]}
    demo.show(replace(HEALTHY, errors=[error]))
    page.until(lambda: page.texts(".pod.has-error :is(.name, .role)") == ["db B", "RingSplit"])
    assert "reports RingSplit. It is split." in page.visible_text("#details")


def test_page_shows_the_ring_of_the_newest_entry(page: LivePage, demo: SampleDemo) -> None:
    binds = {"db": BindView(group="db.default")}
    other = {"ring": "habitat-demo/shop", "phase": "waiting", "waits_for": "db.default", "binds": binds}
    demo.show(with_pod(HEALTHY, "shop A", **other))
    page.until(lambda: page.texts("#ring-tabs button") == ["demo", "shop"])
    demo.state.start_entry("Apply", ring="habitat-demo/shop")
    page.until(lambda: page.texts(".pod .name") == ["shop A"])
    assert "no pod in this ring runs" in page.visible_text(".bind.missing")
    page.click(".pod")
    assert "It is waiting for db.default." in page.visible_text("#details")
    assert "db A" in page.visible_text("[data-action=kill-leader]"), "an action names its target"
    page.click("[data-action=kill-leader]")
    page.until(lambda: "db A" in page.texts(".pod .name"))


def test_story_keeps_the_end_of_a_long_entry_in_view(page: LivePage, demo: SampleDemo) -> None:
    entry = demo.state.start_entry("Turn off a node")
    page.until(lambda: page.texts(".entry"))
    for number in range(60):
        demo.state.add_line(entry, "cluster", f"Line {number}")
    demo.state.finish_entry(entry, "No entry is lost.")
    bottom = "return document.querySelector(arguments[0]).getBoundingClientRect().bottom"
    page.until(lambda: page.texts(".entry .result"))
    assert page.driver.execute_script(bottom, ".entry .result") <= page.driver.execute_script(bottom, "#entries")


def test_lost_write_is_no_success_even_if_it_is_found_late(page: LivePage, demo: SampleDemo) -> None:
    entry = demo.state.start_entry("Kill the leader")
    demo.state.finish_entry(entry, "Done.")
    page.until(lambda: page.texts(".result:not(.with-loss)") == ["Done."])
    demo.state.add_loss(entry, 1)
    page.until(lambda: page.texts(".result.with-loss") == ["Data was lost. Done."])
    page.until(lambda: page.contrasts() == {})


def test_what_the_webhook_added_is_one_click_away(page: LivePage) -> None:
    page.click("#show-added")
    page.until(lambda: "--bind=database:" in page.visible_text("#result .new"))


def test_editor_follows_a_rollout_and_keeps_edits(page: LivePage, demo: SampleDemo) -> None:
    page.write("workload", page.editor_text().replace("replicas: 2", "replicas: 4"))
    demo.show(replace(HEALTHY, images={scene.DATABASE: "registry.example.com/demo/db:2.0.1"}))
    page.until(lambda: "db:2.0.1" in page.editor_text())
    assert "replicas: 4" in page.editor_text()


def test_hint_below_the_editor_fits_its_text(page: LivePage, demo: SampleDemo) -> None:
    page.click("#manifest-tab")
    page.until(lambda: "unchanged (server dry run)" in page.visible_text("#said"))
    rules = policy("name: json-logs, force: {log-format: json}")
    page.write("policy", rules)
    page.until(lambda: "There is no dry run" in page.visible_text("#said"))
    page.click("#apply")
    page.until(lambda: page.visible_text("#live"))
    assert demo.requests == [rules]
    assert "deployment.apps/redis created" in page.texts("#said")[0]
    page.click("#manifest-tab")
    page.write("workload", "")
    page.until(lambda: "no manifest to apply" in page.visible_text("#said"))


def test_page_without_kubernetes_is_the_playground(starting_page: LivePage, demo: SampleDemo) -> None:
    page = starting_page
    demo.state.set_unavailable("Kubernetes could not be downloaded.")
    page.until(lambda: page.visible_text("#notice") == "Kubernetes could not be downloaded.")
    page.until(lambda: "created" in page.visible_text("#said"))
    assert page.visible_text("#result")
    assert page.visible_text("#namespace")
    assert not page.driver.find_elements("css selector", "#live, #apply, [aria-controls=live]")


def test_views_are_tabs_for_the_keyboard(page: LivePage) -> None:
    page.driver.find_element("id", "live-tab").send_keys(Keys.ARROW_RIGHT)
    assert page.focused().get_attribute("id") == "manifest-tab"
    page.until(lambda: page.visible_text("#result"))
    assert not page.visible_text("#live")


def test_each_finding_has_its_subject(page: LivePage, demo: SampleDemo) -> None:
    errors = [{"ring": scene.RING, "code": code, "meaning": "", "pods": []} for code in ("First", "Second")]
    demo.show(replace(HEALTHY, errors=errors))
    assert [text.split()[0] for text in page.until(lambda: page.texts("#details .error"))] == ["kubectl"] * 2


def test_small_laptop_shows_the_leader_and_all_actions_without_scrolling(page: LivePage, demo: SampleDemo) -> None:
    resize(page.driver, 1280, 800)
    for chapter in TOUR:
        demo.state.add_chapter(chapter)
    binds = {"backend": BindView(group="web.default"), "database": BindView(group="db.default")}
    snapshot = with_pod(with_pod(HEALTHY, "proxy A", binds=binds), "db A", entries=1)
    demo.show(snapshot)
    page.until(lambda: "proxy A" in page.visible_text("#ring"))
    assert page.driver.execute_script(_OFF_SCREEN, ".pod.leader, .action") == []


def test_focus_stays_on_the_screen_when_the_keyboard_starts_an_action(page: LivePage, demo: SampleDemo) -> None:
    resize(page.driver, 390, 600)
    page.driver.find_element("css selector", "[data-action=kill-leader]").send_keys(Keys.ENTER)
    page.until(lambda: page.texts(".entry"))
    assert page.driver.execute_script(_OFF_SCREEN, ":focus") == []


@pytest.mark.parametrize("dark", [False, True], ids=["light", "dark"])
@pytest.mark.parametrize("size", [(1440, 900), (390, 844)], ids=["laptop", "phone"])
def test_page_is_readable_and_clips_nothing(
    page: LivePage, demo: SampleDemo, size: tuple[int, int], dark: bool
) -> None:
    resize(page.driver, *size, dark=dark)
    for chapter in TOUR:
        demo.state.add_chapter(chapter)
    snapshot = with_pod(with_pod(HEALTHY, "web B", phase="crashing"), "db C", phase="terminating")
    snapshot = with_pod(with_pod(snapshot, "web C", phase="off"), "db B", entries=12_000)
    demo.show(replace(with_pod(snapshot, "db D", phase="starting"), hold="the leader does not answer"))
    page.click("[data-action=kill-leader]")
    page.until(lambda: page.texts(".entry") and page.texts(".pod.starting"))
    page.until(lambda: page.contrasts() == {})  # Colors change with a transition.
    page.until(lambda: page.driver.execute_script(_OVERFLOWING) == [])
    page.until(
        lambda: page.driver.execute_script("return document.querySelector('#scene').getBoundingClientRect().top >= 0")
    )
    assert page.unfocusable_scrollers() == []
    assert page.driver.execute_script("return document.documentElement.scrollWidth") == size[0]
