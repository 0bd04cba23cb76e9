"""Both decoders read the same configurations and files from a report, within the same limits."""

import orjson
import pytest

from testbed.supervisor.running import gateway
from testbed.supervisor.running.gossip import AppliedEntry
from tests.support.allocations import allocated
from webhook.rings.gossip.large_response import parse_large_state
from webhook.rings.gossip.reported import Focus, parse_reported_state
from webhook.rings.gossip.reported_applied import MAX_APPLIED, MAX_CONTENT_BYTES
from webhook.rings.gossip.rumors import AppliedName

GROUP = "web.default@acme"
FOCUS = Focus(ring_groups={"web.default"}, applied={AppliedName(GROUP)})


def response(entries):
    return gateway.butterfly({}, {}, {}) | gateway.applied_stores(entries)


def read(report):
    applied = parse_reported_state(report, FOCUS).applied
    assert parse_large_state(memoryview(orjson.dumps(report)), FOCUS).applied == applied
    return applied


def test_only_the_wanted_content_is_read_and_files_do_not_displace_the_configuration():
    files = [AppliedEntry(GROUP, 1, b"x", str(n)) for n in range(10 * MAX_APPLIED)]
    applied = read(response([*files, AppliedEntry(GROUP, 1, b"a = 1")]))
    assert (len(applied.versions), [rumor.content for rumor in applied.rumors]) == (MAX_APPLIED, [b"a = 1"])


@pytest.mark.parametrize(
    "fields", [{"config": [256]}, {"config": "a"}, {"config": [1] * (MAX_CONTENT_BYTES + 1)}, {"incarnation": -1}]
)
def test_rumor_that_no_supervisor_reports_is_not_copied(fields):
    report = response([AppliedEntry(GROUP, 1, b"")])
    report["service_config"]["list"][GROUP]["service_config"] |= fields
    assert not read(report).rumors


def test_files_that_are_not_wanted_take_no_memory():
    body = orjson.dumps(response([AppliedEntry(GROUP, 1, b"x" * MAX_CONTENT_BYTES, str(n)) for n in range(40)]))
    state, kept, peak = allocated(lambda: parse_large_state(memoryview(body), FOCUS))
    assert (len(state.applied.versions), kept < MAX_CONTENT_BYTES, peak < len(body) / 4) == (40, True, True)
