"""No value from a pod reaches a log, whichever field it is in."""

import json
from typing import Any

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from testbed.samples.reviews import SERVICE, encode_json, pod, review
from webhook.admission.pods import mutate_pod
from webhook.admission.request import parse_pod_review, parse_workload_review
from webhook.admission.workloads import validate_workload
from webhook.inject.annotations.context import InjectionContext, Rules
from webhook.inject.annotations.flags import FLAGS
from webhook.inject.annotations.options import REGISTRY
from webhook.inject.namespaces import Namespace

SECRET = "hunter2"
FORMS = ("{}", "--{}", "-{}", "--{}=x", "--x={}", "core/{}", "{}.hart", "a:{}", "$({})", "$(A)")
WORDS = st.one_of(
    st.sampled_from(["run", "start", "core/redis", "--", "-", "--new", "-x", *FLAGS]),
    st.sampled_from([form.format(SECRET) for form in FORMS]),
    st.builds("{}={}".format, st.sampled_from([*FLAGS]), st.sampled_from([SECRET, f"--{SECRET}", "$(A)"])),
)


def logged(container: dict[str, Any], annotations: dict[str, str], context: InjectionContext | None = None) -> str:
    """Return what the log and the audit log record about a pod and its workload."""
    template = pod(SERVICE | annotations)
    template["spec"]["containers"][0] |= container
    workload = {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "web"},
        "spec": {"template": template},
    }
    context = context or InjectionContext(namespace="shop")
    responses = (
        mutate_pod(parse_pod_review(encode_json(review(template))), context),
        validate_workload(parse_workload_review(encode_json(review(workload))), context),
    )
    return repr(
        [(response.decision, json.loads(response.body)["response"]["auditAnnotations"]) for response in responses]
    )


@example(["--event-stream-token", f"--{SECRET}"], None)
@example(["run", "-x", f"core/{SECRET}"], None)
@example(["run", "--password", f"-{SECRET}"], ["tini", "--"])
@given(st.lists(WORDS, max_size=6), st.none() | st.lists(WORDS, min_size=1, max_size=4))
def test_no_word_of_args_or_command_is_logged(args: list[str], command: list[str] | None) -> None:
    own = {"args": args, "env": [{"name": "A", "value": f"--{SECRET}"}]}
    custom = {"habitat.sh/entrypoint": "custom"} if command else {}
    assert SECRET not in logged(own | ({"command": command} if command else {}), custom)


@pytest.mark.parametrize("option", REGISTRY, ids=lambda option: option.name)
def test_no_invalid_value_of_an_annotation_is_logged(option: Any) -> None:
    value = f"{SECRET} = !"
    assert SECRET not in logged({}, {option.key: value})
    layers = Namespace("shop", {}, {option.name: value} if "namespace" in option.scope else {}).layers
    assert SECRET not in logged({}, {}, InjectionContext(namespace="shop", rules=Rules(defaults=layers)))
