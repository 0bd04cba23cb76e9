"""The times that the manual repeats, or that the code defines, agree with the code."""

import pytest

from testbed.manual.page import DOCS
from webhook.diagnosis.status import startup as unready
from webhook.inject import lifecycle, probes, startup
from webhook.rings.observation import crash_loops
from webhook.rings.reporting import outages


def minutes(seconds):
    return {60: "a minute", 120: "two minutes", 300: "five minutes"}[seconds]


@pytest.mark.parametrize(
    ("page", "words"),
    [
        ("troubleshooting.md", f"not Ready after {unready.READY_GRACE_SECONDS:.0f} seconds"),
        ("troubleshooting.md", f"`NotServing` appears after {outages.RECOVERY_SECONDS:.0f} seconds"),
        ("troubleshooting.md", f"after {minutes(outages.FIRST_START_SECONDS)} for other new pods"),
        ("troubleshooting.md", f"after {minutes(outages.REPLACEMENT_SECONDS)} for the new pods of a leader group"),
        ("troubleshooting.md", f"ends {minutes(crash_loops.STABLE_SECONDS)} after the last one"),
        ("troubleshooting.md", f"only {lifecycle.STOP_SECONDS} seconds"),
        ("start-and-stop.md", f"kills the service after {lifecycle.STOP_SECONDS} seconds"),
        (
            "start-and-stop.md",
            f"sleeps for {lifecycle.SLEEP_SECONDS} seconds, or {lifecycle.LEADER_SLEEP_SECONDS} in a",
        ),
        ("start-and-stop.md", f"after {lifecycle.MAX_HANDOVER_SECONDS} seconds at most"),
        ("leader-packages.md", f"only {lifecycle.STOP_SECONDS} s to stop"),
        ("start-and-stop.md", f"only after {minutes(probes.DATA_LIVENESS_SECONDS)} without a response"),
        ("start-and-stop.md", f"After {startup.OPTIONAL_PORT_SECONDS} seconds, any port"),
        ("start-and-stop.md", f"leader group pass after {startup.OPTIONAL_PORT_SECONDS} seconds"),
    ],
)
def test_time_in_the_manual_is_that_of_the_code(page, words):
    assert words in " ".join((DOCS / page).read_text().split())
