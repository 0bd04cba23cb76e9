"""Pods beyond the budget are refused with a sentence, before anything is computed (docs/security.md)."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.policy.making import text_of
from tests.support.reviews import encoded, review
from tests.unit.making import a_pod, problems, with_redis
from webhook.admission.review import read
from webhook.admission.situations import SituationBuilder
from webhook.annotations.situation import EngineSettings
from webhook.inject import inject
from webhook.inject.budget import ANNOTATIONS, CONTAINERS, ITEMS
from webhook.policy.loaded import LoadedPolicy


def containers(*names: str) -> dict[str, Any]:
    return {"containers": [{"name": name} for name in names]}


@pytest.mark.parametrize(
    ("pod", "said"),
    [
        (a_pod(args=["-v"] * ITEMS), f"at most {ITEMS} are allowed"),
        (a_pod(with_redis(config="#" * ANNOTATIONS)), f"Kubernetes allows {ANNOTATIONS} bytes"),
        (a_pod(spec=containers(*map(str, range(CONTAINERS + 1)))), f"at most {CONTAINERS} are allowed"),
        (a_pod(spec=containers("app", "app")), '"app" is too long or used twice'),
        (a_pod(spec=containers("a" * 100_000)), "is too long or used twice"),
    ],
    ids=["entries", "annotations", "containers", "a name twice", "a long name"],
)
def test_pod_beyond_the_budget_is_refused_with_a_short_message(pod: dict[str, Any], said: str) -> None:
    [problem] = problems(pod)
    assert said in problem
    assert len(inject(pod).message()) < 1000


def test_large_pod_that_is_not_annotated_is_left_alone() -> None:
    assert inject(a_pod({}, args=["-v"] * ITEMS)).reason.code == "NotAnnotated"


@pytest.mark.parametrize(("count", "matched"), [(CONTAINERS, ("a",)), (CONTAINERS + 1, ())])
def test_rules_of_a_policy_look_at_no_more_containers_than_allowed(
    tmp_path: Path, count: int, matched: tuple[str, ...]
) -> None:
    file = tmp_path / "policy.yaml"
    file.write_text(text_of("- {name: a, require: [service]}"))
    policy = LoadedPolicy(file, loaded=lambda _: None, refused=pytest.fail)
    policy.read()
    request = read(encoded(review(a_pod(spec=containers(*map(str, range(count)))))))
    assert SituationBuilder(EngineSettings(), policy=policy).of(request).rules.matched == matched
