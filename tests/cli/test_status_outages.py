"""Test what `status` quotes about a group that cannot serve."""

import pytest

from tests.cli.test_status_services import OWN_COMMAND, STARTED, ago, crashes, findings, log, pods
from tests.support.kubelet_events import probe_event
from webhook.rings.reporting.service_state import GroupSummary

HEALTH, OUTPUT = "redis.default hook[health-check]:(HK): ", "redis.default(O): "


def failed_pods(**options):
    [pod] = pods(ready=False, **options)
    pod["status"]["containerStatuses"][0]["started"] = True
    pod["status"]["conditions"] = [{"type": "Ready", "status": "False", "lastTransitionTime": ago(100)}]
    return [pod]


@pytest.mark.parametrize("annotations", [{}, {"gateway_auth": "managed"}], ids=["httpGet", "exec"])
def test_outage_is_the_first_error_and_quotes_the_health_check_and_the_service(annotations, api):
    harmless, lines = log(STARTED, f"{OUTPUT}FATAL: wrong password", f"{HEALTH}all is well", age=190), []
    for number in range(9):
        lines += [f"{OUTPUT}[{number}] FATAL: not yet", f"{OUTPUT}[{number}] DETAIL: no consistent state"]
        lines += [f"{HEALTH}synchronous: true", f"{HEALTH}no connection \x07"]
    findings(api, GroupSummary(), pods=failed_pods(**annotations), log=harmless + log(*lines))
    result = api.run("status")
    assert result.exit_code == 1
    assert [line.lstrip() for line in result.stdout.splitlines()[3:9]] == [
        "error NotServing: redis.default cannot serve, because no pod is Ready: redis-0",
        "The health check's last output in shop/redis-0:",
        "> no connection \\x07",
        "The service's last output in shop/redis-0:",
        "> [8] FATAL: not yet",
        "> [8] DETAIL: no consistent state",
    ]


def test_outage_quotes_the_last_failure_of_a_probe_of_the_user(api):
    [pod] = failed_pods(container=OWN_COMMAND)
    events = [probe_event(pod, text) | {"lastTimestamp": ago(age)} for text, age in (("LOADING", 1), ("refused", 200))]
    by_code = findings(api, GroupSummary(), pods=[pod], events=events, log=log(STARTED, f"{HEALTH}all is well"))
    assert by_code["NotServing"]["healthCheck"] == {"pod": "shop/redis-0", "lines": ["LOADING"]}


@pytest.mark.parametrize(("options", "lines"), [({}, ["no connection"]), ({"container": OWN_COMMAND}, None)])
def test_pod_that_is_not_ready_quotes_the_hook_that_decides_about_that(options, lines, api):
    hook_output = log(STARTED, f"{HEALTH}no connection")
    excerpt = findings(api, GroupSummary(), pods=failed_pods(**options), log=hook_output)["NotReady"]["healthCheck"]
    assert (excerpt and excerpt["lines"]) == lines


def test_outage_is_reported_with_permission_only_for_pods(api):
    finding = findings(api, None, pods=failed_pods(), log=403, events=403, services=403)["NotServing"]
    assert (finding["healthCheck"], finding["log"]) == (None, None)


def test_crash_loop_shows_the_cause_that_later_lines_have_buried(api):
    cause = ["FATAL:  recovery aborted", "DETAIL:  max_connections = 50 is a lower setting"]
    later = [f"could not remove file {name}" for name in "abcdefgh"]
    started, _, exited = crashes(1)
    run = [started, *(OUTPUT + line for line in ("starting", *cause, *later)), exited]
    by_code = findings(api, GroupSummary(), pods=failed_pods(), log=log(*run * 3))
    assert by_code["ServiceCrashLoop"]["log"]["lines"] == [*cause, *later[-5:]]
    assert by_code["NotServing"]["log"] is None


def test_outage_and_its_cause_are_reported_if_the_clock_of_the_node_is_ahead(api):
    [pod] = pods(ready=False, age=900)
    pod["status"]["containerStatuses"][0] |= {"started": True, "state": {"running": {"startedAt": ago(-2700)}}}
    condition = {"type": "Ready", "status": "False", "lastTransitionTime": ago(-3000)}
    pod["status"] |= {"startTime": ago(-2700), "conditions": [condition]}
    assert list(findings(api, None, pods=[pod], log=log(*crashes(1), age=-3000))) == ["NotServing", "ServiceFails"]
