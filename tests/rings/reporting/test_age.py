"""The note about former members names their workloads, and the line that stops each."""

import pytest

from testbed.rings.model.pods import numbered_pod
from testbed.supervisor.age import BINDS, GROUP
from tests.rings.binds.application import Application
from tests.rings.binds.test_peerless import health
from webhook.rings.core.pods import Owner
from webhook.rings.reporting.age import age_findings
from webhook.rings.reporting.health import AgeCause, RingHealth
from webhook.rings.reporting.health_json import from_text, to_text

WEB = {"owner": Owner("apps/v1", "ReplicaSet", "web-5d8f", "uid"), "template_hash": "5d8f", "service_group": "web.a"}
COMMAND = (
    """kubectl -n shop patch deployment/web -p """
    """'{"spec":{"template":{"metadata":{"annotations":{"habitat.sh/discovery":"services"}}}}}'"""
)


@pytest.mark.parametrize(("bind", "in_group_bind"), [("backend:service/web", False), (f"backend:{GROUP}", True)])
def test_stored_state_counts_what_consumers_have_left_and_names_their_group(bind, in_group_bind):
    application = Application()
    application.provider()
    application.consumer(bind)
    application.run(10)
    application.make_old(5, BINDS)
    state = from_text(to_text(health(application)))
    assert (state.former_members, state.former_groups) == (5, 5 * len(BINDS) + 1)
    assert state.age_causes == (AgeCause(GROUP, 5, in_group_bind),)


@pytest.mark.parametrize(("members", "groups", "notes"), [(999, 0, 0), (333, 666, 0), (334, 668, 1), (1000, 0, 1)])
def test_note_comes_earlier_for_pods_with_binds(members, groups, notes):
    assert len(list(age_findings(RingHealth(former_members=members, former_groups=groups), []))) == notes


@pytest.mark.parametrize(
    ("fields", "in_group_bind", "source", "ending"),
    [
        (WEB, False, "deployment/web", f", run: {COMMAND}"),
        (WEB, True, "deployment/web", "by binds to Services."),
        (WEB | {"gossips": False}, False, "deployment/web", "for both."),
        (WEB | {"has_leader_topology": True}, False, "deployment/web", "for both."),
        ({"service_group": "other.a"}, False, "the group web.a", "for both."),
    ],
)
def test_note_has_a_command_only_where_that_is_safe_and_needed(fields, in_group_bind, source, ending):
    state = RingHealth(former_members=1200, age_causes=(AgeCause("web.a", 1100, in_group_bind),))
    (note,) = age_findings(state, [numbered_pod(1, **fields)])
    assert note.message.endswith(f"most came from {source} (1,100)")
    assert note.advice.endswith(ending)
