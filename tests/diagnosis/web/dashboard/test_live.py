"""`habitat-webhook dashboard` beside a real API server, in a real browser."""

import re
import signal
from pathlib import Path

from selenium.webdriver import Chrome
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

from testbed import browser
from testbed.browser import Page
from testbed.controlplane.client import Cluster
from tests.cli.running import running_command
from tests.diagnosis.web.playground.marks import needs_browser
from tests.support.relay import relay
from tests.support.ring_on_server import RingNamespace


@needs_browser
def test_dashboard_follows_a_ring_and_an_outage(
    driver: Chrome, cluster: Cluster, namespace: str, tmp_path: Path
) -> None:
    place, page, kubeconfig = RingNamespace(cluster, namespace), Page(driver), tmp_path / "kubeconfig"
    with relay(int(cluster.url.rpartition(":")[2])) as between:
        kubeconfig.write_text(cluster.kubeconfig.read_text().replace(cluster.url, f"https://127.0.0.1:{between.port}"))
        with running_command("dashboard", "-n", namespace, "--port=0", f"--kubeconfig={kubeconfig}") as process:
            browser.resize(driver, 1280, 900)
            driver.get(re.findall(r"http://\S+", process.until("Ctrl-C"))[0])
            page.until(lambda: namespace in page.texts("#place")[0])
            driver.execute_script("window.opened = 'once'")

            pods = place.pods("web-0", "web-1", topology="leader")
            page.until(lambda: {"NoPeer", "ServiceMissing"} <= set(page.texts(".ring .finding.error h4")))
            assert "attention" in page.texts("#headline")[0]
            about = select_second_member_by_keyboard(page)
            assert "NoPeer" in about
            assert f"habitat-webhook check --kubeconfig {kubeconfig}" in about
            place.connect(pods)
            place.service()
            page.until(lambda: page.texts(".ring .finding.error h4") == [])

            for leader, other in (("web-0", "web-1"), ("web-1", "web-0")):
                cluster.kubectl("label", "pod", other, "-n", namespace, "habitat.sh/leader-")
                cluster.kubectl("label", "pod", leader, "-n", namespace, "habitat.sh/leader=true")
                page.until(lambda leader=leader: page.texts(".member.leader .name") == [leader])
                assert page.texts(f'[aria-label="{leader}, leader of web.default, running"]')

            between.cut()
            page.until(lambda: "The API server has not responded since" in page.texts("#outage")[0])
            cluster.kubectl("delete", "pods,services", "--all", "-n", namespace, "--now")
            assert page.texts(".ring"), "the last picture stays"
            between.mend()
            page.until(lambda: page.texts("#outage") == [""] and not page.texts(".ring"))

            assert driver.execute_script("return window.opened") == "once", "the page was loaded again"
            assert (process.end(signal.SIGINT), process.errors()) == (0, "")
            driver.get("about:blank")  # The page would keep reconnecting during later tests.


def select_second_member_by_keyboard(page: Page) -> str:
    """Return what the page says about it."""
    line = page.driver.find_element(By.CSS_SELECTOR, ".ring > summary")
    page.driver.execute_script("arguments[0].parentElement.open = false; arguments[0].focus()", line)
    page.press(Keys.ENTER)
    page.until(lambda: page.texts(".ring[open] .member"))
    links = page.texts(".ring .finding a")  # The findings come before the graph.
    page.press(*[Keys.TAB] * len(links), Keys.TAB, Keys.ARROW_RIGHT, Keys.ENTER)
    assert page.until(lambda: page.texts(".about h4"))[0].startswith("web-1")
    return page.texts(".about")[0]
