"""Drive Chromium with Selenium, for tests and screenshots. On Debian: `apt-get install chromium chromium-driver`."""

import os
import shutil
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from selenium.common.exceptions import StaleElementReferenceException
from selenium.webdriver import Chrome, ChromeOptions, ChromeService
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.remote.webelement import WebElement
from selenium.webdriver.support.ui import WebDriverWait

PROGRAMS = ("chromium", "chromedriver")
TIMEOUT_SECONDS = 60
_DISABLED_FEATURES = (
    *("WebUIOmniboxPopup", "WebUIOmniboxAimPopup", "InitialWebUI"),
    *("BackForwardCache", "RenderDocument", "ProactivelySwapBrowsingInstance", "SpareRendererForSitePerProcess"),
)
ARGUMENTS = (
    *("--headless=new", "--disable-gpu", "--disable-dev-shm-usage"),
    # These keep it from contacting Google.
    *("--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync"),
    # These save a third of its CPU time: it renders no address bar, and starts fewer processes.
    f"--disable-features={','.join(_DISABLED_FEATURES)}",
    *("--disable-site-isolation-trials", "--disable-extensions"),
    *(("--no-sandbox",) if os.geteuid() == 0 else ()),  # Chromium does not start as root with its sandbox
)


def why_unavailable() -> str:
    """Return why no browser can be started, or "" if one can."""
    absent = [name for name in PROGRAMS if not shutil.which(name)]
    return f"{' and '.join(absent)} not found: apt-get install chromium chromium-driver" if absent else ""


_CONTRASTS = """
const channel = (value) => (value /= 255) <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4;
const canvas = new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true });
const rgba = (color) => {
  canvas.clearRect(0, 0, 1, 1);
  canvas.fillStyle = color;
  canvas.fillRect(0, 0, 1, 1);
  return [...canvas.getImageData(0, 0, 1, 1).data];
};
const light = ([r, g, b]) => 0.2126 * channel(r) + 0.7152 * channel(g) + 0.0722 * channel(b);
const ground = (element) => {
  for (let at = element; at; at = at.parentElement) {
    const color = rgba(getComputedStyle(at).backgroundColor);
    if (color[3] === 255) return color;
  }
  return [255, 255, 255];
};
const opacity = (element) => (element ? getComputedStyle(element).opacity * opacity(element.parentElement) : 1);
const found = {};
for (const element of document.querySelectorAll("body *")) {
  if (element.matches('.sign')) continue; // in front of a shape, which is not its ancestor
  const own = [...element.childNodes].some((node) => node.nodeType === 3 && node.data.trim());
  if (!own || !element.checkVisibility() || ["SCRIPT", "NOSCRIPT", "OPTION"].includes(element.tagName)) continue;
  const ink = getComputedStyle(element)[element.ownerSVGElement ? "fill" : "color"];
  const [behind, seen] = [ground(element), opacity(element)];
  const mixed = rgba(ink).map((value, at) => value * seen + behind[at] * (1 - seen));
  const [a, b] = [light(mixed), light(behind)];
  const ratio = (Math.max(a, b) + 0.05) / (Math.min(a, b) + 0.05);
  if (ratio < 4.5) found[element.outerHTML.slice(0, 120)] = ratio;
}
return found;
"""

_UNFOCUSABLE_SCROLLERS = """
const scrolls = (element) =>
  ["auto", "scroll"].includes(getComputedStyle(element).overflowX) &&
  (element.scrollWidth > element.clientWidth || element.scrollHeight > element.clientHeight);
const reachable = "a[href], button, input, select, textarea, [tabindex]";
return [...document.querySelectorAll("body *")]
  .filter((element) => element.checkVisibility() && scrolls(element))
  .filter((element) => ![element, ...element.querySelectorAll(reachable)].some((each) => each.tabIndex >= 0))
  .map((element) => element.outerHTML.slice(0, 120));
"""


class Page:
    """Looks at a page and operates it, as a user does."""

    def __init__(self, driver: Chrome) -> None:
        self.driver = driver

    def until(self, condition: Callable[[], Any]) -> Any:
        """Wait for a condition. It is tried again if the page has replaced an element meanwhile."""
        wait = WebDriverWait(self.driver, TIMEOUT_SECONDS, 0.1, [StaleElementReferenceException])
        return wait.until(lambda _: condition())

    def texts(self, selector: str) -> list[str]:
        """Return the texts of all matching elements. They are read in one step, because
        the page may replace what it has drawn at any time."""
        script = "return [...document.querySelectorAll(arguments[0])].map((each) => each.textContent)"
        return list(self.driver.execute_script(script, selector))

    def errors(self) -> list[str]:
        """Return the errors on the browser's console since the last call."""
        return [entry["message"] for entry in self.driver.get_log("browser") if entry["level"] == "SEVERE"]

    def press(self, *keys: str) -> None:
        ActionChains(self.driver).send_keys(*keys).perform()

    def focused(self) -> WebElement:
        return self.driver.switch_to.active_element

    def contrasts(self) -> dict[str, float]:
        """Return the elements whose text is hard to read, with their contrast ratios."""
        return dict(self.driver.execute_script(_CONTRASTS))

    def unfocusable_scrollers(self) -> list[str]:
        """Return the elements that scroll, but that the keyboard cannot focus."""
        return list(self.driver.execute_script(_UNFOCUSABLE_SCROLLERS))

    def shows(self, element: WebElement) -> bool:
        """Return whether an element can be seen: without it, the screen looks different."""
        self.driver.execute_script("document.getAnimations().forEach((one) => one.cancel())")  # they set opacity, too
        shown = element.screenshot_as_png
        self.driver.execute_script("arguments[0].style.opacity = 0", element)
        hidden = element.screenshot_as_png
        self.driver.execute_script("arguments[0].style.opacity = ''", element)
        return shown != hidden


@contextmanager
def start_browser() -> Iterator[Chrome]:
    options = ChromeOptions()
    options.binary_location = shutil.which(PROGRAMS[0]) or ""
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    for argument in ARGUMENTS:
        options.add_argument(argument)
    driver = Chrome(options, ChromeService(shutil.which(PROGRAMS[1])))
    try:
        yield driver
    finally:
        driver.quit()


def resize(driver: Chrome, width: int, height: int, *, dark: bool = False, forced: bool = False) -> None:
    """Emulate a window of this size and theme. `forced` overrides all colors, as a contrast theme of Windows does."""
    metrics = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600}
    driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)
    theme = {"prefers-color-scheme": "dark" if dark else "light", "forced-colors": "active" if forced else "none"}
    features = [{"name": name, "value": value} for name, value in theme.items()]
    driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": features})
