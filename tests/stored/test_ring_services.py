"""Each annotation of a ring's Service is read whole. A later sample has only the fields that its commit adds."""

from dataclasses import replace

import pytest

from tests.stored import load
from webhook.rings.binds.problems import BindProblem
from webhook.rings.core import service
from webhook.rings.leaders import record
from webhook.rings.leaders.effects.labels import LabelClaim, parse_label_claims
from webhook.rings.leaders.record import Copy, Origin, Record
from webhook.rings.reporting import health_json, service_state, unready
from webhook.rings.reporting.health import AgeCause, NameSample, RingHealth, UnknownKey
from webhook.rings.reporting.service_state import CrashingPods, GroupSummary

READERS = {
    service.KEY_REVISION: str,
    service.LEADER_CLAIMS: parse_label_claims,
    service.LEADER_RECORDS: record.from_text,
    service.RING_STATE: health_json.from_text,
    service.SERVICE_STATE: service_state.from_text,
    service.UNREADY_SINCE: lambda text: unready.from_text(text, now=1600),
}


def one(name):
    return NameSample(1, (name,))


def copy(number, **fields):
    return Copy(namespace="shop", pod=f"web-{number}", uid=f"uid-{number}", **fields)


LEADER = copy(0, node="node-a", member_id="9f9f", on_volume=True, claim="data-web-0")
LEADER = replace(LEADER, started_at=1000, crashed_at=1100, since=1200)

EXPECTED = {
    "d3daaa0": {
        "ring-key-revision": "default.shop-20261220120000",
        "leader-claims": {"web.default": LabelClaim("shop", "web-0", "uid-0", "7")},
        "ring-state": RingHealth(
            members=3,
            leaders={"web.default": "web-0", "db.default": ""},
            lost=NameSample(4, ("web-1", "web-2", "web-3")),
            never_joined=one("web-4"),
            merged=one("infra/log-0 of logs.infra"),
            external=one("10.0.0.9"),
            unreachable={error: one(f"web-{error}") for error in ("closed", "unreachable", "token", "hidden", "key")},
        ),
    },
    "88255d78": {
        "leader-records": {
            "web.default": Record(
                leader=LEADER,
                in_sync=(LEADER, copy(1)),
                behind=(copy(2),),
                followers="Replicas",
                term=5,
                phase="Waiting",
                obstacle="NoMemberHasData",
                data_lost_at=900,
            ),
            "vault.default": Record(followers="Standbys", phase="Leading"),
        }
    },
    "699f5069": {
        "ring-state": RingHealth(
            members=3,
            lost_nodes=one("node-a"),
            hanging_nodes=one("node-b"),
            stopped=one("web-0"),
            keys=(UnknownKey("shop", "own-key", "forbidden", one("web-1"), "controller"),),
            refused_token=one("web-2"),
            former_members=40,
        ),
        "service-state": {
            "web.default": GroupSummary(
                hooks={"health-check"},
                crashing=CrashingPods(one("web-0"), "run", 6),
                closed=one("web-1"),
                never_open=one("web-2"),
                warning=one("web-3"),
                binds={BindProblem("database", "exports", "postgresql", ("port",)): one("web-4")},
            )
        },
    },
    "69c80f48": {
        "ring-state": RingHealth(
            members=3,
            former_members=40,
            former_groups=12,
            age_causes=(AgeCause("web.default", 30, in_group_bind=True),),
            without_peers=2,
        ),
        "service-state": {"web.default": GroupSummary(supervisors={1, 2})},
    },
    "8164cbad": {
        "leader-records": {
            "web.default": Record(
                leader=copy(0, epoch=3, fencing=True),
                in_sync=(copy(0, epoch=3, fencing=True),),
                epoch=3,
                has_positions=True,
                voters=2,
                phase="Held",
                obstacle="ComparingCopies",
                changing_since=1300,
                unverified_at=1400,
                synchronous=True,
                min_position=2**70,
                is_fetching=True,
                wrong_roles=("uid-1",),
                moved_from=Origin("old.shop", "web.blue", ("web-9",), standalone=True),
            )
        },
        "unready-since": {"shop/Deployment/web": 1500},
    },
    "0f3ca8b1": {
        "ring-state": RingHealth(
            members=3, applied=(("web.default", True, 2),), without_values={"web.default": one("web-0")}
        ),
        "service-state": {
            "web.default": GroupSummary(
                refused={8080: one("web-1")}, needs_follower=True, min_fenced_after=12, lacks_append_only_file=True
            )
        },
    },
}


def read(commit):
    stored = load(f"ring-services/{commit}.json")
    assert (service.is_ours(stored), service.drift(stored)) == (True, [])
    annotations = stored["metadata"]["annotations"]
    return {key.removeprefix("habitat.sh/"): READERS[key](text) for key, text in annotations.items()}


@pytest.mark.parametrize("commit", EXPECTED)
def test_annotations_are_read(commit):
    assert read(commit) == EXPECTED[commit]


def test_refused_port_keeps_the_creation_time_of_its_pod():
    """The comparison of two samples of names ignores this field."""
    assert read("0f3ca8b1")["service-state"]["web.default"].refused[8080].created == 1700
