"""Test that the Python equivalents of the chart's conditions agree with a CEL library."""

from typing import Any

import cel
from hypothesis import given, settings
from hypothesis import strategies as st

from testbed.installation.manifests import RENDERS, install, rendered
from webhook.diagnosis.explain.chart_conditions import CHART_CONDITIONS
from webhook.diagnosis.explain.conditions import as_cel_object, evaluate
from webhook.diagnosis.explain.entries import webhook_entries

NAMES = ["habitat.sh/service", "habitat.sh/package", "habitat.sh/inject", "habitat.sh/group", "other"]
OWNERS = st.fixed_dictionaries(
    {
        "apiVersion": st.sampled_from(["apps/v1", "batch/v1", "keda.sh/v1alpha1"]),
        "kind": st.sampled_from(["Deployment", "CronJob", "ScaledJob"]),
    },
    optional={"controller": st.booleans()},
)
METADATA = st.fixed_dictionaries(
    {},
    optional={
        "annotations": st.dictionaries(st.sampled_from(NAMES), st.sampled_from(["true", "false", "redis"]), max_size=3),
        "ownerReferences": st.lists(OWNERS, max_size=2),
    },
)
TEMPLATE = st.fixed_dictionaries({"spec": st.just({})}, optional={"metadata": METADATA})
JOB_TEMPLATE = st.fixed_dictionaries(
    {"spec": st.fixed_dictionaries({"template": TEMPLATE})}, optional={"metadata": METADATA}
)
SPEC = st.fixed_dictionaries({}, optional={"template": TEMPLATE, "jobTemplate": JOB_TEMPLATE})
OBJECTS = st.fixed_dictionaries({"metadata": METADATA, "spec": SPEC}).map(as_cel_object)


def test_every_condition_of_the_chart_is_known() -> None:
    cases = [path.name.removesuffix(".values.yaml") for path in RENDERS.glob("*.values.yaml")]
    documents = [*install(), *(document for case in cases for document in rendered(case))]
    entries = [entry for entry in webhook_entries(documents) if entry.reviews_new_pods]
    expressions = {" ".join(expression.split()) for entry in entries for _, expression in entry.conditions}
    assert expressions
    assert expressions <= set(CHART_CONDITIONS)


@settings(max_examples=3 * settings().max_examples)
@given(OBJECTS)
def test_shipped_conditions_mean_what_a_cel_library_says(new: dict[str, Any]) -> None:
    variables = {"object": new, "oldObject": None, "request": {"operation": "CREATE"}}
    for expression in CHART_CONDITIONS:
        assert evaluate(expression, variables) is cel.evaluate(expression, variables), expression
