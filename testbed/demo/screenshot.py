"""`make screenshot`: take the screenshots of the manual."""

import re
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager

import flask
from selenium.webdriver import Chrome
from selenium.webdriver.common.by import By
from selenium.webdriver.remote.webelement import WebElement
from selenium.webdriver.support.ui import Select, WebDriverWait

from testbed import ROOT
from testbed.browser import resize, start_browser, why_unavailable
from testbed.samples.clusters import busy_cluster
from webhook.diagnosis.web.dashboard.app import create_dashboard_app
from webhook.diagnosis.web.dashboard.feed import Feed
from webhook.diagnosis.web.playground.page import create_playground_app
from webhook.diagnosis.web.playground.server import cpu_watchdog, listening, serve_webhook

DOCS = ROOT / "docs"
_TIMEOUT_SECONDS = 300
_TRAFFIC_SECONDS = 60
"""The client needs this time to fill its timelines."""

_INJECTED_LINE = By.XPATH, "//button[contains(., '--topology=leader') and not(contains(., 'injected'))]"
_FAILING_MEMBER = By.CSS_SELECTOR, ".member.error"


def save(driver: Chrome, name: str, element: WebElement | None = None) -> None:
    """Save the page, or one element of it."""
    driver.execute_script("document.activeElement.blur()")
    path = DOCS / name
    path.write_bytes(element.screenshot_as_png if element else driver.get_screenshot_as_png())
    print(f"{path}: {path.stat().st_size // 1024} KiB")


@contextmanager
def screenshot_of(driver: Chrome, app: flask.Flask, name: str) -> Iterator[WebDriverWait[Chrome]]:
    """Open an application, and save its page as the block has left it."""
    with listening(app) as port:
        driver.get(f"http://127.0.0.1:{port}")
        yield WebDriverWait(driver, _TIMEOUT_SECONDS)
        save(driver, name)


def take_demo_screenshot(driver: Chrome) -> None:
    """Save the ring of `make run`, after a rollout behind the proxy."""

    def wait_for_element(selector: str) -> WebElement:
        return WebDriverWait(driver, _TIMEOUT_SECONDS).until(lambda _: driver.find_element(By.CSS_SELECTOR, selector))

    command = [sys.executable, "-m", "testbed.demo", "--port=0", "--no-open"]
    with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, text=True) as demo:
        assert demo.stdout is not None
        try:
            resize(driver, 1440, 1360)
            driver.get(re.findall(r"http://\S+", demo.stdout.readline())[0])
            wait_for_element("[data-action=roll-out-web][aria-disabled=false]").click()
            time.sleep(_TRAFFIC_SECONDS)
            wait_for_element("#details .healthy")
            save(driver, "ring.png", wait_for_element("#stage"))
        finally:
            demo.terminate()
            demo.communicate()


def main() -> None:
    if reason := why_unavailable():
        sys.exit(reason)
    with serve_webhook() as webhook, cpu_watchdog() as budget, start_browser() as driver:
        resize(driver, 1440, 850)
        with screenshot_of(driver, create_playground_app(webhook.send, budget), "playground.png") as wait:
            wait.until(lambda _: driver.find_elements(By.CSS_SELECTOR, "#result .new"))
            Select(driver.find_element(By.ID, "examples")).select_by_value("leader")
            wait.until(lambda _: driver.find_elements(*_INJECTED_LINE))[0].click()
        resize(driver, 1440, 1130)
        feed = Feed()
        feed.publish(busy_cluster())
        with screenshot_of(driver, create_dashboard_app(feed, webhook.send, budget), "dashboard.png") as wait:
            wait.until(lambda _: driver.find_elements(*_FAILING_MEMBER))[0].click()
        take_demo_screenshot(driver)


if __name__ == "__main__":
    main()
