"""Test what `status` shows about Ready pods whose health check warns."""

import pytest

from tests.cli.test_status_outages import HEALTH
from tests.cli.test_status_services import STARTED, findings, log, pods
from webhook.rings.reporting.health import NameSample
from webhook.rings.reporting.service_state import GroupSummary

WARNS = GroupSummary(warning=NameSample(1, ("redis-0",)))
FOR_CONTROLLER = ["synchronous: true", "fencing: true", "detached: true", "position: 17"]
WARNINGS = ["A setting waits for a restart.", "data.1 was kept.", "data.2 was kept."]
LOG = log(STARTED, *(HEALTH + line for line in ["Starting.", *(FOR_CONTROLLER + WARNINGS) * 2]))


@pytest.mark.parametrize("auth", ["none", "managed"])
def test_warning_is_a_note_that_quotes_the_last_check(auth, api):
    [finding] = findings(api, WARNS, pods=pods(gateway_auth=auth), log=LOG).values()
    assert finding["healthCheck"] == {"pod": "shop/redis-0", "lines": WARNINGS}
    result = api.run("status")
    assert result.exit_code == 0
    assert "HealthCheckWarning: redis-0: the health check of redis.default passes with a warning" in result.stdout
    assert f"> {WARNINGS[0]}" in result.stdout


def test_pods_with_the_same_warning_share_a_note(api):
    state = GroupSummary(warning=NameSample(4, ("redis-0", "redis-1")))
    assert findings(api, state, pods=pods(4), log=LOG)["HealthCheckWarning"]["message"] == (
        "redis-0 and redis-1: the health check of redis.default passes with a warning (4 pods have one)"
    )


def test_warning_is_reported_without_permission_to_read_logs(api):
    assert findings(api, WARNS, pods=pods(), log=403)["HealthCheckWarning"]["healthCheck"] is None


@pytest.mark.parametrize(("state", "ready"), [(GroupSummary(), True), (WARNS, False)], ids=["passes", "fails"])
def test_output_of_another_result_is_no_warning(state, ready, api):
    assert "HealthCheckWarning" not in findings(api, state, pods=pods(ready=ready), log=LOG)
