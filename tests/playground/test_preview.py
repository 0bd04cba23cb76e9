"""What the playground shows for a text, held to the command line, to the real kubectl, and to the documentation."""

from __future__ import annotations

import json
import random
import re
from pathlib import Path

import pytest

from tests import ROOT
from tests.admission.workloads import CASES as APPLIED
from tests.cli.running import values
from tests.docs.page import anchors
from tests.golden.cases import GOLDEN
from tests.support.work import steps
from webhook.playground.preview import Preview, PreviewRequest, preview
from webhook.playground.server import WebhookClient

TEXTS = ROOT / "tests/admission/texts"
EXAMPLES = sorted(path for path in GOLDEN.glob("example-*") if (path / "out.yaml").exists())
DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redis
spec:
  template:
    metadata:
      annotations:
        habitat.sh/service: redis
        habitat.sh/license: accept-no-persist
    spec:
      containers:
        - name: redis
          image: core/redis
"""


def source(folder: Path) -> str:
    return (ROOT / "deploy/examples" / f"{folder.name.removeprefix('example-')}.yaml").read_text()


def without_records(text: str) -> list[str]:
    """The lines, in no order, without the record of the injection.

    The webhook gets fields in the order of the API server. A StatefulSet's pod has volumes that its template has not.
    """
    return sorted(line for line in text.splitlines() if "habitat.sh/injected" not in line)


def causes(made: Preview) -> dict[str, str]:
    return {piece.cause.title: piece.cause.source for piece in made.pieces}


@pytest.mark.parametrize("folder", EXAMPLES, ids=lambda folder: folder.name)
def test_preview_equals_inject_and_explains_every_new_line(webhook: WebhookClient, folder: Path) -> None:
    text = source(folder)
    made = preview(PreviewRequest(text), webhook.ask)
    assert without_records(made.text or "") == without_records((folder / "out.yaml").read_text())
    explained = {number for piece in made.pieces for number in range(piece.first, piece.last + 1)}
    lines = (made.text or "").splitlines()
    new = {number for number, line in enumerate(lines, 1) if re.search(r"--\w|HAB_|hab-|habitat-peers|Probe:", line)}
    assert {number for number in new if lines[number - 1] not in text.splitlines()} <= explained
    for page in {piece.cause.page for piece in made.pieces}:
        name, _, anchor = page.partition("#")
        assert not anchor or anchor in anchors(name), page


@pytest.mark.parametrize("name", APPLIED)
def test_messages_are_those_of_the_real_kubectl(webhook: WebhookClient, name: str) -> None:
    made = preview(PreviewRequest(json.dumps(APPLIED[name])), webhook.ask)
    printed = (TEXTS / f"{name.replace(' ', '-')}.txt").read_text().replace(" (server dry run)", "")
    said = re.sub(r"https://[^ )]*/docs/", "DOCS/", "\n".join(made.said))
    assert said.strip() == printed.strip()


def test_mistake_is_marked_where_it_is(webhook: WebhookClient) -> None:
    text = DEPLOYMENT.replace("habitat.sh/license:", "habitat.sh/topology: cluster\n        habitat.sh/license:")
    made = preview(PreviewRequest(text), webhook.ask)
    [mark] = made.marks
    assert (mark.source, mark.line, mark.column, mark.level) == ("workload", 10, 9, "error")
    assert mark.text.startswith('"cluster" is not a valid value; allowed: standalone, leader')
    assert made.text == text


def test_mistake_in_the_second_document_is_marked_there(webhook: WebhookClient) -> None:
    text = f"{DEPLOYMENT}---\n{DEPLOYMENT.replace('service: redis', 'service: a b')}"
    made = preview(PreviewRequest(text), webhook.ask)
    assert [mark.line for mark in made.marks] == [DEPLOYMENT.count("\n") + 10]
    assert made.pieces


def test_json_documents_need_no_separator(webhook: WebhookClient) -> None:
    """kubectl and jq write them in a row, and `kubectl apply` reads them."""
    right, wrong = (json.dumps(values(text)[0]) for text in (DEPLOYMENT, DEPLOYMENT.replace(": redis", ": a b")))
    made = preview(PreviewRequest(f"{right}\n\n{wrong}\n{right}"), webhook.ask)
    assert {mark.line for mark in made.marks} == {3}
    separated = preview(PreviewRequest(f"{right}\n\n---\n{wrong}\n---\n{right}"), webhook.ask)
    assert values(made.text or "") == values(separated.text or "")
    assert made.pieces


def test_document_with_only_a_comment_is_no_mistake(webhook: WebhookClient) -> None:
    """Helm writes such documents."""
    text = f"---\n# Source: empty.yaml\n---\n{DEPLOYMENT}---\n"
    made = preview(PreviewRequest(text), webhook.ask)
    assert made.marks == []
    assert (made.text or "").startswith("---\n# Source: empty.yaml\n---\napiVersion")


def test_text_that_is_not_yaml_is_marked_and_has_no_result(webhook: WebhookClient) -> None:
    made = preview(PreviewRequest("kind: Pod\nspec: {\n"), webhook.ask)
    assert made.text is None
    assert [(mark.level, mark.line) for mark in made.marks] == [("error", 3)]


def test_switches_stand_for_a_namespace(webhook: WebhookClient) -> None:
    made = preview(PreviewRequest(DEPLOYMENT, defaults={"group": "blue"}), webhook.ask)
    assert causes(made)["habitat.sh/group: blue"] == "Set by namespace default."
    off = preview(PreviewRequest(DEPLOYMENT, enabled=False), webhook.ask)
    assert not off.pieces
    assert "habitat.sh/injection=enabled" in off.said[0]


def test_namespace_in_the_text_wins_over_the_switches(webhook: WebhookClient) -> None:
    namespace = "apiVersion: v1\nkind: Namespace\nmetadata:\n  name: default\n"
    made = preview(PreviewRequest(f"{namespace}---\n{DEPLOYMENT}", enabled=True), webhook.ask)
    assert made.described
    assert not made.pieces


def test_rule_of_the_policy_is_named_as_the_cause(webhook: WebhookClient) -> None:
    policy = """\
apiVersion: policy.habitat.sh/v1
kind: Policy
rules:
  - name: json-logs
    force: {log-format: json}
"""
    made = preview(PreviewRequest(DEPLOYMENT, policy), webhook.ask)
    assert causes(made)["habitat.sh/log-format: json"] == "Set by policy rule json-logs."
    wrong = preview(PreviewRequest(DEPLOYMENT, policy.replace("json}", "xml}")), webhook.ask)
    assert [(mark.source, mark.line) for mark in wrong.marks] == [("policy", 5)]
    assert wrong.pieces


def test_annotation_that_caused_a_line_is_found(webhook: WebhookClient) -> None:
    made = preview(PreviewRequest(DEPLOYMENT), webhook.ask)
    assert {piece.said for piece in made.pieces if piece.cause.option == "license"} == {10}
    assert "The pod's security context" not in causes(made)


MERGED = """\
apiVersion: v1
kind: List
items:
- apiVersion: apps/v1
  kind: Deployment
  metadata:
    name: redis
    labels: &labels {app: redis}
  spec:
    template: &template
      metadata:
        labels:
          <<: *labels
          y: "1"
        annotations: {habitat.sh/service: redis, habitat.sh/license: accept-no-persist}
      spec:
        containers: [{name: redis, image: core/redis}]
- apiVersion: apps/v1
  kind: Deployment
  metadata:
    name: again
  spec:
    template: *template
"""


@pytest.mark.parametrize("text", [MERGED, json.dumps(values(MERGED)[0], indent=2)], ids=["aliases", "json"])
def test_each_line_has_one_cause_at_most_and_those_of_the_user_have_none(webhook: WebhookClient, text: str) -> None:
    made = preview(PreviewRequest(text), webhook.ask)
    explained = [number for piece in made.pieces for number in range(piece.first, piece.last + 1)]
    assert explained == sorted(set(explained))
    lines = (made.text or "").splitlines()
    new = [lines[number - 1].strip() for number in explained]
    assert "- name: POD_IP" in new
    assert not {"<<: *labels", 'y: "1"', "image: core/redis", "app: redis"} & set(new)


def test_mistake_in_an_item_without_a_name_is_marked_at_the_item(webhook: WebhookClient) -> None:
    made = preview(
        PreviewRequest(DEPLOYMENT + "          env:\n          - {name: A}\n          - {value: 3}\n"), webhook.ask
    )
    assert {mark.line for mark in made.marks} == {17}


def damaged(text: str, chance: random.Random) -> str:
    """A text with a few lines and characters that are gone, doubled or misplaced, as while someone types."""
    lines = text.splitlines()
    for _ in range(chance.randint(1, 4)):
        at = chance.randrange(len(lines))
        kind = chance.randrange(5)
        if kind == 0:
            lines[at] = lines[at][: chance.randint(0, len(lines[at]))]
        elif kind == 1:
            lines[at] = " " * chance.randint(0, 8) + lines[at].strip()
        elif kind == 2:
            lines[at] = re.sub(
                r": .*",
                ": " + chance.choice(["[]", "{}", "null", "1e400", "99999999999999999999", "&a *a", "- x", "{a: 1}"]),
                lines[at],
            )
        elif kind == 3:
            lines.insert(at, lines[chance.randrange(len(lines))])
        else:
            lines[at:at] = ["---", "kind: List", "items: [{}, 3]", "---"]
    return "\n".join(lines)


@pytest.mark.parametrize("seed", range(12))
def test_half_typed_text_is_always_answered(webhook: WebhookClient, seed: int) -> None:
    chance = random.Random(seed)
    for folder in EXAMPLES:
        made = preview(PreviewRequest(damaged(source(folder), chance)), webhook.ask)
        assert made.text is not None or made.marks


@pytest.mark.parametrize(
    ("found", "typed", "message"),
    [
        ("    spec:\n", "    spec:\n      volumes: {data: }\n", "is an object; Kubernetes expects a list here"),
        (" habitat.sh/", " - habitat.sh/", "is a list; Kubernetes expects an object here"),
        ("- name: redis\n          image", "- image", "name is missing"),
    ],
)
def test_unreadable_manifest_is_refused_as_by_the_api_server(
    webhook: WebhookClient, found: str, typed: str, message: str
) -> None:
    made = preview(PreviewRequest(DEPLOYMENT.replace(found, typed)), webhook.ask)
    assert message in made.marks[0].text
    assert made.said[0].startswith('The Deployment "redis" is invalid: spec.template.')
    assert not made.pieces


def test_default_of_a_namespace_that_is_a_number_is_marked(webhook: WebhookClient) -> None:
    said = "annotations:\n    default.habitat.sh/http-port: 9000"
    namespace = f"apiVersion: v1\nkind: Namespace\nmetadata:\n  name: default\n  {said}\n"
    made = preview(PreviewRequest(f"{namespace}---\n{DEPLOYMENT}"), webhook.ask)
    assert [(mark.line, mark.text.partition(";")[0]) for mark in made.marks] == [(6, "9000 is a number")]


def test_values_that_kubernetes_does_not_know_are_answered(webhook: WebhookClient) -> None:
    unknown = DEPLOYMENT.replace("apps/v1", "")
    huge = DEPLOYMENT.replace("license: accept-no-persist", "files-secret: files") + (
        "          resources: {limits: {cpu: 99999999999999999999}}\n"
    )
    for text in (unknown, huge):
        assert preview(PreviewRequest(text), webhook.ask).pieces


@pytest.mark.parametrize(
    ("start", "repeated"),
    [
        ("", ""),
        ("", "\n# nothing\n"),
        ("", "[" * 100),
        ("a: &a [x]\n", "b: [*a, *a]\n"),
        ("kind: Pod\nspec:\n  containers:\n", "  - {name: a}\n"),
        (DEPLOYMENT + "          args:\n", "          - --bind=a\n"),
        (DEPLOYMENT, "---\nkind: Deployment\n"),
    ],
    ids=["empty", "comment", "deep", "aliases", "containers", "args", "documents"],
)
def test_preview_work_is_linear_in_the_text(webhook: WebhookClient, start: str, repeated: str) -> None:
    def work(count: int) -> int:
        return steps(lambda: preview(PreviewRequest(start + repeated * count), webhook.ask))

    work(1)  # imports and caches
    assert work(1000) <= 11 * work(100)
