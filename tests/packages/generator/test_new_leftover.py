"""What `new` says about the data of a known plan, and about a Deployment that its StatefulSet does not replace."""

from functools import partial

import pytest

from tests.packages.generator.test_new_clustered import api, new
from webhook.common.plans.catalog import PLANS

__all__ = ["api", "new"]

STORAGE, LEADER = "--storage=1Gi", "--topology=leader"


@pytest.mark.parametrize(
    ("before", "after", "step"),
    [((), (), "copy its files first"), ((), (LEADER,), "copy its files first"), ((LEADER,), (LEADER,), "join its")],
)
def test_first_line_warns_that_the_deployment_stays_until_it_is_deleted(before, after, step, new, api):
    new = partial(new, "acme/ledger", "--ready-command=true", template="")
    new(*before).apply(api)
    deployment = api["deployments/ledger"]
    for _ in range(2):
        printed = new(STORAGE, *after).apply(api)
        api["deployments/ledger"], first = deployment, printed.notes.splitlines()[0]
        assert first.startswith("warning: the Deployment ledger stays")
        assert (step in first, first.endswith("kubectl -n shop delete deployment ledger")) == (True, True)
        assert "to the running workload" not in printed.notes
    api["deployments/ledger"] = 404
    assert "warning" not in new(STORAGE, *after).notes


@pytest.mark.parametrize("plan", PLANS, ids=lambda plan: plan.names[0])
def test_new_workload_has_a_volume_for_the_plans_for_which_status_advises_one(plan, new):
    printed = new(f"{plan.origin}/{plan.names[0]}", version=str(plan.max_version or 99))
    assert ("StatefulSet" in printed.objects, printed.exit_code) == (plan.has_data, 0)
