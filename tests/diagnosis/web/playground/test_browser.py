"""The page in a real browser: what a person sees and does, with a mouse, with the keyboard alone, and on a phone."""

from collections.abc import Iterator

import pytest
from selenium.webdriver import Chrome
from selenium.webdriver.common.actions.action_builder import ActionBuilder
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.remote.webelement import WebElement
from selenium.webdriver.support.ui import Select

from testbed import browser
from testbed.browser import Page
from testbed.processes.command_line import policy
from tests.diagnosis.web.playground.marks import needs_browser

pytestmark = needs_browser
PAINTED = """
const texts = document.createTreeWalker(document.querySelector(".editor:not([hidden]) .paint"), NodeFilter.SHOW_TEXT);
while (texts.nextNode() && !texts.currentNode.data.includes(arguments[0]));
const range = new Range();
range.setStart(texts.currentNode, texts.currentNode.data.indexOf(arguments[0]));
range.setEnd(texts.currentNode, texts.currentNode.data.length);
const { x, y, height } = range.getBoundingClientRect();
return [x, y + height / 2];
"""
"""Returns the position at which the editor paints a text."""

LONG = "".join(f"line{number}: {'x' * 200}end{number}\n" for number in range(100))


class Playground(Page):
    def __getitem__(self, name: str) -> WebElement:
        return self.driver.find_element(By.ID, name)

    @property
    def editor(self) -> WebElement:
        return next(area for area in self.driver.find_elements(By.TAG_NAME, "textarea") if area.is_displayed())

    def text(self, name: str) -> str:
        return self[name].get_property("textContent") or ""

    def example(self, name: str) -> None:
        Select(self["examples"]).select_by_value(name)

    def write(self, text: str) -> None:
        """Replace the text in the editor, as by pasting."""
        script = "arguments[0].value = arguments[1]; arguments[0].dispatchEvent(new Event('input'))"
        self.driver.execute_script(script, self.editor, text)

    def click_before(self, text: str) -> str:
        """Click on the painted text in the editor, and return what is behind the cursor."""
        x, y = self.driver.execute_script(PAINTED, text)
        mouse = ActionBuilder(self.driver)
        mouse.pointer_action.move_to_location(round(x), round(y)).click()
        mouse.perform()
        behind = "return arguments[0].value.slice(arguments[0].selectionStart)"
        return str(self.driver.execute_script(behind, self.editor))

    def injected(self, text: str) -> WebElement:
        """Return the injected lines that contain a text, apart from the record of the injection."""
        locator = (By.XPATH, f"//button[contains(., '{text}') and not(contains(., 'habitat.sh/injected'))]")
        return self.until(lambda: self.driver.find_elements(*locator))[0]


@pytest.fixture
def page(driver: Chrome, address: str) -> Iterator[Playground]:
    """Open the page. No test may cause an error on the browser's console."""
    browser.resize(driver, 1280, 800)
    driver.get("about:blank")
    Page(driver).errors()  # The page of an earlier test may have lost its server.
    driver.get(address)
    opened = Playground(driver)
    opened.until(lambda: "created" in opened.text("said"))
    yield opened
    assert opened.errors() == []


def test_typing_changes_the_pods(page: Playground) -> None:
    page.driver.execute_script(
        "const area = arguments[0], at = area.value.indexOf('habitat.sh/service:');"
        "area.focus(); area.setSelectionRange(at, at);",
        page.editor,
    )
    page.press("habitat.sh/group: blue", Keys.ENTER)
    page.until(lambda: page.injected("--group=blue").click() is None)  # A result for fewer keys may come first.
    assert "Set by an annotation of the pod template, line" in page.text("why")
    assert (
        page["why"]
        .find_element(By.TAG_NAME, "a")
        .get_attribute("href")
        .endswith("/docs/reference/annotations.md#group")
    )
    assert "ms" in page.text("time")
    assert "habitat.sh/group: blue" in page.driver.find_element(By.CSS_SELECTOR, ".cause").text
    assert_accessible(page)


@pytest.mark.parametrize("width", [1280, 390])
def test_editor_fits_the_window_and_puts_the_cursor_where_one_clicks(page: Playground, width: int) -> None:
    browser.resize(page.driver, width, 800)
    assert page.driver.execute_script("return document.documentElement.scrollWidth") == width
    left, right = (section.rect["x"] for section in page.driver.find_elements(By.TAG_NAME, "section"))
    assert (left == right) is (width == 390), "a phone shows one column"
    assert page.click_before("nd").startswith("nd: Deployment")
    page.press("X")
    assert "kiXnd: Deployment" in page.editor.get_property("value")
    page.write(LONG)
    page.driver.execute_script("arguments[0].scrollTo(1e6, 1e6)", page.editor)
    page.until(lambda: page.driver.execute_script("return document.querySelector('.paint').scrollTop"))
    assert page.click_before("d99").startswith("d99")
    assert page.driver.execute_script("return arguments[0].scrollLeft", page.editor) == 0, "long lines wrap"


def assert_accessible(page: Playground) -> None:
    for dark in (True, False):
        browser.resize(page.driver, 1280, 800, dark=dark)
        assert page.contrasts() == {}
    assert page.unfocusable_scrollers() == []


def test_playground_marks_a_mistake_and_moves_nothing(page: Playground) -> None:
    places = (
        "return [...document.querySelectorAll('section, .bar, .panel, .editor, #result')]"
        ".map((element) => JSON.stringify(element.getBoundingClientRect()))"
    )
    before = page.driver.execute_script(places)
    page.example("mistake")
    page.until(lambda: 'The Deployment "redis" is invalid' in page.text("said"))
    marked = page.driver.find_element(By.CSS_SELECTOR, "#workload .line.error")
    assert "habitat.sh/topology: cluster" in marked.text
    assert "allowed: standalone, leader" in marked.text
    assert page.editor.get_attribute("aria-invalid") == "true"
    assert (
        page["said"]
        .find_element(By.TAG_NAME, "a")
        .get_attribute("href")
        .endswith("/docs/reference/annotations.md#topology")
    )
    assert page.driver.execute_script(places) == before
    assert_accessible(page)
    assert page.click_before("registry.example").startswith("registry.example"), (
        "the cursor is right below a message, too"
    )


def test_half_typed_yaml_keeps_the_last_result(page: Playground) -> None:
    before = page.text("result")
    page.editor.send_keys(Keys.CONTROL, Keys.END)
    page.editor.send_keys("}")
    page.until(lambda: "workload.yaml:" in page.text("said"))
    assert page.text("result") == before
    assert not any(page[name].is_enabled() for name in ("copy", "download"))


def test_edit_survives_a_reload_although_the_server_did_not_respond(page: Playground) -> None:
    page.driver.execute_script("window.fetch = () => new Promise(() => {})")
    before = page.driver.current_url
    page.write("# mine")
    page.until(lambda: page.driver.current_url != before)
    page.driver.refresh()
    page.until(lambda: "# mine" in page.text("result"))


def test_link_ends_before_the_punctuation_of_its_sentence(page: Playground) -> None:
    script = "import('/static/elements.js').then(({ linked }) => arguments[1](linked(arguments[0])[1].href))"
    assert page.driver.execute_async_script(script, "See https://a.test/b.md#c. Then") == "https://a.test/b.md#c"


def test_policy_applies_to_the_workload(page: Playground) -> None:
    page["policy-tab"].click()
    page.example("small-team")
    page.injected("--json-logging").click()
    assert "Set by policy rule same-everywhere." in page.text("why")
    assert "The policy is valid, and it allows the workload." in page.text("said")
    page.write(policy("name: others, match: {namespaces: [other]}, deny: {service: [redis]}"))
    page.until(lambda: "none of its rules matches" in page.text("said"))
    page.write(policy("name: no-redis, deny: {service: [redis]}"))
    page.until(lambda: "The workload is refused" in page.text("said"))
    page.editor.send_keys("rules: 3")
    page.until(lambda: "error" in page["policy-tab"].get_attribute("class"))
    assert "policy.yaml:" in page.text("said")


def test_namespace_has_switches(page: Playground) -> None:
    page["enabled"].click()
    page.until(lambda: "habitat.sh/injection=enabled" in page.text("said"))
    page["enabled"].click()
    page.driver.find_element(By.CSS_SELECTOR, "[popovertarget=defaults]").click()
    page.driver.find_element(By.CSS_SELECTOR, "[data-name=log-format] [type=checkbox]").click()
    page.press(Keys.ESCAPE)
    page.injected("--json-logging").click()
    assert "Set by namespace default." in page.text("why")


def test_address_holds_the_page_and_back_undoes_an_example(page: Playground) -> None:
    page.editor.send_keys("# mine")
    page.until(lambda: "# mine" in page.text("result"))
    page.example("leader")
    page.injected("--topology=leader")
    page["enabled"].click()
    page.until(lambda: "habitat.sh/injection=enabled" in page.text("said"))
    shared = page.until(lambda: page.driver.current_url)
    page.driver.back()
    page.until(lambda: "# mine" in page.text("result"))
    page.driver.get("about:blank")
    page.driver.get(shared)
    page.until(lambda: "redis-leader" in page.text("result"))
    assert not page["enabled"].is_selected()


def test_playground_works_with_the_keyboard_alone(page: Playground) -> None:
    stops = ["enabled", "button", "workload-tab", "examples", "textarea", "said", "copy", "download", "share", "button"]
    for stop in stops:
        page.press(Keys.TAB)
        assert stop in (page.focused().get_attribute("id"), page.focused().tag_name)
        outline = page.driver.execute_script("return getComputedStyle(document.activeElement).outlineStyle")
        assert outline != "none", f"the focus is not visible on {stop}"

    page["workload-tab"].send_keys(Keys.ARROW_RIGHT)
    assert page.focused().get_attribute("id") == "policy-tab"
    page.press(Keys.ARROW_LEFT)
    page["share"].send_keys(Keys.TAB)
    page.press(Keys.ARROW_DOWN)
    assert page.focused().get_attribute("aria-pressed") == "true"
    assert "habitat.sh/service: redis" in page.text("why")


@pytest.mark.parametrize("dark", [False, True], ids=["light", "dark"])
def test_playground_hides_nothing_with_forced_colors(page: Playground, dark: bool) -> None:
    browser.resize(page.driver, 1280, 800, dark=dark, forced=True)
    assert page.shows(page["enabled"])
    ink = "return getComputedStyle(arguments[0]).color"
    assert page.driver.execute_script(ink, page.editor) == "rgba(0, 0, 0, 0)", "the text is drawn twice"
    added = page.injected("hab-gossip-udp")
    others = (
        "return [arguments[0], arguments[0].previousElementSibling].map((element) => element.getBoundingClientRect())"
    )
    edges = [
        page.driver.execute_cdp_cmd(
            "Page.captureScreenshot", {"clip": {"x": at["x"], "y": at["y"] + 2, "width": 3, "height": 3, "scale": 1}}
        )["data"]
        for at in page.driver.execute_script(others, added)
    ]
    assert edges[0] != edges[1], "added lines look like others"


def test_button_that_is_clicked_twice_gets_its_name_back(page: Playground) -> None:
    page["copy"].click()
    page["copy"].click()
    page.driver.execute_async_script("setTimeout(arguments[0], 2000)")
    assert page.text("copy") == "Copy"


def test_typing_goes_on_when_the_browser_refuses_another_address(page: Playground) -> None:
    """Safari and Firefox allow only so many changes within seconds."""
    refuse = "window.refused = 0; history.replaceState = () => { window.refused += 1; throw new Error('too many'); };"
    page.driver.execute_script(refuse)
    page.editor.send_keys("# mine")
    page.until(lambda: "# mine" in page.text("result") and page.driver.execute_script("return window.refused"))
    assert "created" in page.text("said")
