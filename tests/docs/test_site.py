"""Test the manual's site: its build, that it shows what GitHub shows, and its use in a browser."""

import re
import threading
from collections import Counter
from html.parser import HTMLParser

import pytest
from selenium.webdriver.common.by import By

from testbed import ROOT, browser
from tests.diagnosis.web.playground.marks import needs_browser
from tools.site.__main__ import site_server
from tools.site.build import SiteError, build
from tools.site.contents import INDEX, read_contents
from tools.site.dialect import GITHUB

CONTENTS = read_contents((ROOT / INDEX).read_text())
PAGES = [page for part in CONTENTS.values() for page in part.values()]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    output = tmp_path_factory.mktemp("site")
    build(ROOT, output)
    return output


class Outline(HTMLParser):
    """The words of a page, and the start and the end of each element that gives them a structure."""

    STRUCTURE = frozenset({"h1", "h2", "h3", "h4", "ul", "ol", "li", "tr", "td", "th", "pre", "code", "strong", "em"})

    def __init__(self, html: str) -> None:
        super().__init__()
        self.text = ""
        self.feed(html)

    def handle_starttag(self, tag, attrs):
        self.text += f" <{tag}> " if tag in self.STRUCTURE else ""

    def handle_endtag(self, tag):
        self.text += f" </{tag}> " if tag in self.STRUCTURE else ""

    def handle_data(self, data):
        self.text += data.replace("¶", "")


def article(site, page: str) -> str:
    html = (site / page.removesuffix(".md").removesuffix("README") / "index.html").read_text()
    return html[html.index("<article") : html.index("</article>")]


def test_site_shows_each_page_as_github_does(site):
    for page in PAGES:
        expected = Outline(GITHUB.render((ROOT / page).read_text())).text.split()
        assert [page, *Outline(article(site, page)).text.split()] == [page, *expected]


def test_no_id_occurs_twice_on_a_page(site):
    for page in PAGES:
        ids = Counter(re.findall(r' id="([^"]+)"', article(site, page)))
        assert [(page, name) for name, count in ids.items() if count > 1] == []


def test_menu_has_no_markup():
    assert [title for part in CONTENTS.values() for title in part if "`" in title] == []


def test_index_lists_each_page_once():
    assert len(PAGES) == len(set(PAGES))


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({"one.md": "[link](two.md)"}, "one.md links to two.md, which does not exist"),
        ({"one.md": "[link](../deploy/gone.yaml)"}, "links to ../deploy/gone.yaml, which does not exist"),
        ({"one.md": "[link](README.md#gone)"}, "anchor does not exist"),
        ({"two.md": "# Two"}, "does not list .*two.md"),
    ],
)
def test_broken_link_fails_the_build(tmp_path, files, message):
    (tmp_path / "docs").mkdir()
    for name, text in ({"README.md": "# Contents\n\n## Part\n\n| [One](one.md) |", "one.md": "# One"} | files).items():
        (tmp_path / "docs" / name).write_text(text)
    with pytest.raises(SiteError, match=message):
        build(tmp_path, tmp_path / "site")


SEARCHES = {
    "drain": "/docs/node-maintenance/",
    "PVC": "/docs/data-volumes/",
    "password": "/docs/passwords/",
    "not injected": "/docs/troubleshooting/",
    "install for one team": "/docs/install/",
    "is my data safe": "/docs/leaders/",
    "password secret": "/docs/passwords/",
    "how to install": "/docs/install/",
    "rollback": "/docs/releases/",
    "backup": "/docs/backups/",
    "redis failover": "/docs/redis/",
    "environment variable": "/docs/configuration/",
    "vulnerability": "/docs/security/",
    "license": "/docs/install/",
    "non-root": "/docs/hardened-pods/",
    "graceful shutdown": "/docs/start-and-stop/",
    "migrate": "/docs/move-in/",
    "monitoring": "/docs/runbook/",
}
SYMPTOMS = (
    *("CrashLoopBackOff", "ImagePullBackOff", "FailedMount", "FailedPreStopHook", "Readiness probe failed"),
    *("Startup probe failed", "ProgressDeadlineExceeded", "Init:", "RunContainerError"),
)
RESULTS = """
const roots = [...document.querySelectorAll("*")].map((element) => element.shadowRoot).filter(Boolean);
return roots.flatMap((root) => [...root.querySelectorAll("a")]).map((link) => link.pathname);
"""


@pytest.fixture(scope="module")
def address(site):
    with site_server(site) as server:
        threading.Thread(target=server.serve_forever).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture(scope="module")
def page():
    with browser.start_browser() as driver:
        browser.resize(driver, 1400, 900)
        yield browser.Page(driver)


def search(page, address, words):
    """Return the paths of the results."""
    page.driver.get(address)
    page.until(lambda: page.driver.execute_script("return [...document.body.children].some((each) => each.shadowRoot)"))
    page.driver.find_element(By.CSS_SELECTOR, ".md-search__button").click()
    page.until(lambda: page.driver.execute_script("return document.activeElement.shadowRoot?.activeElement"))
    page.driver.execute_cdp_cmd("Input.insertText", {"text": words})
    return page.until(lambda: page.driver.execute_script(RESULTS))


@needs_browser
@pytest.mark.parametrize("words", SEARCHES)
def test_search_has_the_right_page_among_its_first_three_results(page, address, words):
    assert SEARCHES[words] in search(page, address, words)[:3]


@needs_browser
@pytest.mark.parametrize("words", SYMPTOMS)
def test_search_for_what_kubectl_prints_has_troubleshooting_first(page, address, words):
    assert search(page, address, words)[0] == "/docs/troubleshooting/"


@needs_browser
def test_button_copies_commands_without_their_prompts_and_output(page, address):
    page.driver.get(address)
    page.driver.execute_cdp_cmd("Browser.grantPermissions", {"permissions": ["clipboardReadWrite"]})
    page.until(lambda: page.driver.find_elements(By.CSS_SELECTOR, "[data-md-type=copy]"))[0].click()
    copied = page.until(lambda: page.driver.execute_script("return navigator.clipboard.readText()"))
    assert [line for line in copied.splitlines() if line] == ["make run", "make test"]


@needs_browser
def test_page_loads_nothing_from_another_host(page, address):
    page.driver.get(f"{address}/docs/leaders/")
    loaded = page.driver.execute_script("return performance.getEntriesByType('resource').map((each) => each.name)")
    assert f"{address}/docs/failover.svg" in loaded
    assert ([url for url in loaded if not url.startswith(address)], page.errors()) == ([], [])
