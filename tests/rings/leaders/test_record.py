"""Test how the record of a group is stored."""

from dataclasses import replace

import pytest

from tests.rings.leaders.groups import (
    copy,
    state,
)
from webhook.rings.core.service import LEADER_RECORDS_LENGTH
from webhook.rings.leaders import record
from webhook.rings.leaders.record import Followers, Obstacle, Phase, Record

FORMAT_1 = (
    '{"format":1,"groups":{"web.default":{"behind":[{"namespace":"shop","pod":"web-2","uid":"u00002"}],'
    '"dataLostAt":7,"followers":"Replicas","inSync":[{"claim":"data-1","crashedAt":5,"member":"id1","namespace":"shop",'
    '"node":"n1","onVolume":true,"pod":"web-1","since":6,"startedAt":1799999001,"uid":"u00001"}],'
    '"obstacle":"NoMemberHasData","phase":"Waiting","term":20}}}'
)


def test_format_1_is_read_and_written() -> None:
    expected = Record(
        in_sync=(replace(copy(1, 6, claim=True), crashed_at=5),),
        behind=(record.Copy(namespace="shop", pod="web-2", uid="u00002"),),
        followers=Followers.REPLICAS,
        term=20,
        phase=Phase.WAITING,
        obstacle=Obstacle.NO_DATA,
        data_lost_at=7,
    )
    assert (record.from_text(FORMAT_1), record.to_text({"web.default": expected})) == (
        {"web.default": expected},
        FORMAT_1,
    )


@pytest.mark.parametrize(
    "text", ["", "[]", "no JSON", '{"format":1,"groups":7}', FORMAT_1.replace('"format":1', '"format":2')]
)
def test_text_that_the_controller_has_not_written_is_ignored(text: str) -> None:
    assert record.from_text(text) == {}


def test_names_that_could_control_a_terminal_or_a_path_are_dropped() -> None:
    read = record.from_text(FORMAT_1.replace("web-2", "\\u001b[2J").replace("data-1", "../secrets/x"))["web.default"]
    assert (read.behind, read.in_sync[0].claim) == ((), "")


def test_records_of_groups_with_pods_come_first_and_claims_outlive_their_pods() -> None:
    podless = {f"gone{n}.default": state(claims=n == 99).record for n in range(100)}
    kept = record.from_text(record.updated_text(record.to_text(podless), {"web.default": state().record}))
    assert ({"web.default", "gone99.default"} <= kept.keys(), len(kept)) == (True, 18)
    many = record.updated_text("", {f"web{n}.default": state().record for n in range(1000)})
    assert (len(many) <= LEADER_RECORDS_LENGTH, len(record.from_text(many)) >= 100) == (True, True)
