"""What the playground shows for a text, held to the command line, to the real kubectl, and to the documentation."""

import json
import random
import re
from collections.abc import Callable
from pathlib import Path

import pytest

from testbed import ROOT
from testbed.manual.page import anchors
from testbed.processes.command_line import parse_yaml_stream, policy
from tests.admission.workloads import CASES as APPLIED
from tests.golden.cases import GOLDEN
from tests.support.work import steps
from webhook.common.manifests.substitution import MARKER
from webhook.diagnosis.web.playground.causes import UNEXPLAINED
from webhook.diagnosis.web.playground.preview import Preview, PreviewRequest, preview
from webhook.diagnosis.web.playground.server import WebhookClient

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


Show = Callable[..., Preview]


@pytest.fixture
def show(webhook: WebhookClient) -> Show:
    return lambda *texts, **namespace: preview(PreviewRequest(*texts, **namespace), webhook.send)


def source(folder: Path) -> str:
    return (ROOT / "deploy/examples" / f"{folder.name.removeprefix('example-')}.yaml").read_text()


def without_records(text: str) -> list[str]:
    """The lines, in no order, without the record of the injection.

    The webhook gets fields in the order of the API server. A StatefulSet's pod has volumes that its template has not.
    """
    return sorted(line for line in text.splitlines() if "habitat.sh/injected" not in line)


def causes(result: Preview) -> dict[str, str]:
    return {piece.cause.title: piece.cause.source for piece in result.pieces}


@pytest.mark.parametrize("folder", EXAMPLES, ids=lambda folder: folder.name)
def test_preview_equals_inject_and_explains_every_new_line(show: Show, folder: Path) -> None:
    text = source(folder)
    result = show(text)
    # Only the command line adds Flux's marker, because the webhook changes no workload.
    printed = re.sub(rf"(?:  annotations:\n)?    {MARKER}: disabled\n", "", (folder / "out.yaml").read_text())
    assert without_records(result.text or "") == without_records(printed)
    explained = {number for piece in result.pieces for number in range(piece.first, piece.last + 1)}
    lines = (result.text or "").splitlines()
    new = {number for number, line in enumerate(lines, 1) if re.search(r"--\w|HAB_|hab-|habitat-peers|Probe:", line)}
    assert {number for number in new if lines[number - 1] not in text.splitlines()} <= explained
    assert UNEXPLAINED.title not in causes(result)
    for page in {piece.cause.page for piece in result.pieces}:
        name, _, anchor = page.partition("#")
        assert not anchor or anchor in anchors(name), page


@pytest.mark.parametrize("name", APPLIED)
def test_messages_are_those_of_the_real_kubectl(show: Show, name: str) -> None:
    result = show(json.dumps(APPLIED[name]))
    printed = (TEXTS / f"{name.replace(' ', '-')}.txt").read_text().replace(" (server dry run)", "")
    lines = re.sub(r"https://[^ )]*/docs/", "DOCS/", "\n".join(result.said))
    assert lines.strip() == printed.strip()


WRONG = DEPLOYMENT.replace("license: accept-no-persist", "topology: cluster")
NAMESPACE = "apiVersion: v1\nkind: Namespace\nmetadata:\n  name: default\n"
MISTAKES = {
    "value": (WRONG, 10, 9, '"cluster" is not a valid value; allowed: standalone, leader'),
    "second document": (f"{DEPLOYMENT}---\n{WRONG}", 25, 9, '"cluster"'),
    "item without a name": (DEPLOYMENT + "          env:\n          - {name: A}\n          - {value: a}\n", 17, 13, ""),
    "namespace": (NAMESPACE + "  annotations:\n    default.habitat.sh/http-port: 9000\n", 6, 5, "9000 is a number"),
    "syntax": ("kind: Pod\nspec: {\n", 2, 7, "the { is not closed"),
    "indentation": (DEPLOYMENT.replace("  habitat.sh/license", "habitat.sh/license"), 10, 7, "Kubernetes has no such"),
    "space": (DEPLOYMENT.replace("  name: redis\nspec", "  name:redis\nspec"), 4, 3, '"name:redis" is a string'),
}


@pytest.mark.parametrize("what", MISTAKES)
def test_preview_marks_a_mistake_where_it_is(show: Show, what: str) -> None:
    text, line, column, message = MISTAKES[what]
    result = show(text)
    [mark] = [mark for mark in result.marks if mark.level == "error"]
    assert (mark.source, mark.line, mark.column) == ("workload", line, column)
    assert mark.text.startswith(message)
    assert bool(result.pieces) is (what == "second document")
    assert result.pieces or result.text == (None if what == "syntax" else text)


def test_duplicate_key_is_marked(show: Show) -> None:
    [mark] = show(DEPLOYMENT.replace("license: accept-no-persist", "service: db")).marks[:1]
    assert (mark.line, mark.level, mark.text.partition(",")[0]) == (10, "warning", "duplicate key 'habitat.sh/service'")


def test_missing_annotation_is_named(show: Show) -> None:
    [mark] = show(DEPLOYMENT, policy("name: a, require: [group]")).marks
    assert (mark.line, mark.text.partition(":")[0]) == (8, "habitat.sh/group")


def test_json_documents_need_no_separator(show: Show) -> None:
    """kubectl and jq write them in a row, and `kubectl apply` reads them."""
    right, wrong = (
        json.dumps(parse_yaml_stream(text)[0]) for text in (DEPLOYMENT, DEPLOYMENT.replace(": redis", ": a b"))
    )
    result = show(f"{right}\n\n{wrong}\n{right}")
    assert {mark.line for mark in result.marks} == {3}
    separated = show(f"{right}\n\n---\n{wrong}\n---\n{right}")
    assert parse_yaml_stream(result.text or "") == parse_yaml_stream(separated.text or "")
    assert result.pieces


def test_document_with_only_a_comment_is_no_mistake(show: Show) -> None:
    """Helm writes such documents."""
    text = f"---\n# Source: empty.yaml\n---\n{DEPLOYMENT}---\n"
    result = show(text)
    assert result.marks == []
    assert (result.text or "").startswith("---\n# Source: empty.yaml\n---\napiVersion")


def test_switches_stand_for_a_namespace(show: Show) -> None:
    result = show(DEPLOYMENT, defaults={"group": "blue"})
    assert causes(result)["habitat.sh/group: blue"] == "Set by namespace default."
    off = show(DEPLOYMENT, enabled=False)
    assert not off.pieces
    assert "habitat.sh/injection=enabled" in off.said[0]


def test_namespace_in_the_text_wins_over_the_switches(show: Show) -> None:
    result = show(f"{NAMESPACE}---\n{DEPLOYMENT}", enabled=True)
    assert result.described
    assert not result.pieces


def test_rule_of_the_policy_is_named_as_the_cause(show: Show) -> None:
    result = show(DEPLOYMENT, policy("name: json-logs, force: {log-format: json}"))
    assert causes(result)["habitat.sh/log-format: json"] == "Set by policy rule json-logs."
    wrong = show(DEPLOYMENT, policy("name: xml-logs, force: {log-format: xml}"))
    assert [(mark.source, mark.line) for mark in wrong.marks] == [("policy", 4)]
    assert wrong.pieces


def test_annotation_that_caused_a_line_is_found(show: Show) -> None:
    result = show(DEPLOYMENT)
    assert {piece.said for piece in result.pieces if piece.cause.option == "license"} == {10}
    assert "The pod's security context" not in causes(result)


@pytest.mark.parametrize(
    ("annotations", "line", "title"),
    [
        ("bind: db:service/db", "name: HABITAT_POD_UID", "habitat.sh/bind"),
        ("files-secret: files", "name: habitat-image-files", "Copy of the image's files"),
        ("data-claim: data, stateless: 'true'", "fsGroup: 42", "Group of the volumes"),
        (
            "topology: leader, stateless: 'true', leader-fenced-after: '30'",
            "leader-fenced-after: ",
            "habitat.sh/leader-fenced-after",
        ),
        (
            "topology: leader, checks-replication: 'true', wait-for-ring: 'false'",
            "name: HAB_LAUNCH_BINARY",
            "Restarts of",
        ),
    ],
)
def test_line_has_its_own_cause(show: Show, annotations: str, line: str, title: str) -> None:
    added = "".join(f"        habitat.sh/{annotation}\n" for annotation in annotations.split(", "))
    result = show(DEPLOYMENT.replace("    spec:\n", f"{added}    spec:\n"))
    lines = (result.text or "").splitlines()
    pieces = (piece for piece in result.pieces if any(line in text for text in lines[piece.first - 1 : piece.last]))
    assert next(pieces).cause.title.startswith(title)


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


@pytest.mark.parametrize("text", [MERGED, json.dumps(parse_yaml_stream(MERGED)[0], indent=2)], ids=["aliases", "json"])
def test_preview_gives_only_new_lines_a_cause_and_only_one(show: Show, text: str) -> None:
    result = show(text)
    explained = [number for piece in result.pieces for number in range(piece.first, piece.last + 1)]
    assert explained == sorted(set(explained))
    lines = (result.text or "").splitlines()
    new = [lines[number - 1].strip() for number in explained]
    assert "- name: POD_IP" in new
    assert not {"<<: *labels", 'y: "1"', "image: core/redis", "app: redis"} & set(new)


def damaged(text: str, chance: random.Random) -> str:
    """A text with a few lines and characters that are gone, doubled or misplaced, as while someone types."""
    lines = text.splitlines()
    for _ in range(chance.randint(1, 4)):
        at = chance.randrange(len(lines))
        line, value = lines[at], chance.choice(["[]", "{}", "null", "1e400", "9" * 20, "&a *a", "- x", "{a: 1}"])
        changes = (
            [line[: chance.randint(0, len(line))]],
            [" " * chance.randint(0, 8) + line.strip()],
            [re.sub(r": .*", f": {value}", line)],
            [chance.choice(lines), line],
            ["---", "kind: List", "items: [{}, 3]", "---", line],
        )
        lines[at : at + 1] = chance.choice(changes)
    return "\n".join(lines)


@pytest.mark.parametrize("seed", range(12))
def test_half_typed_text_is_always_answered(show: Show, seed: int) -> None:
    chance = random.Random(seed)
    for folder in EXAMPLES:
        result = show(damaged(source(folder), chance))
        assert result.text is not None or result.marks


@pytest.mark.parametrize(
    ("original", "typed", "message"),
    [
        ("    spec:\n", "    spec:\n      volumes: {data: }\n", "is an object; Kubernetes expects a list here"),
        (" habitat.sh/", " - habitat.sh/", "is a list; Kubernetes expects an object here"),
        ("- name: redis\n          image", "- image", "name is missing"),
    ],
)
def test_unreadable_manifest_is_refused_as_by_the_api_server(
    show: Show, original: str, typed: str, message: str
) -> None:
    result = show(DEPLOYMENT.replace(original, typed))
    assert message in result.marks[0].text
    assert result.said[0].startswith('The Deployment "redis" is invalid: spec.template.')
    assert not result.pieces


def test_values_that_kubernetes_does_not_know_are_answered(show: Show) -> None:
    unknown = DEPLOYMENT.replace("apps/v1", "")
    huge = DEPLOYMENT.replace("license: accept-no-persist", "files-secret: files") + (
        "          resources: {limits: {cpu: 99999999999999999999}}\n"
    )
    for text in (unknown, huge):
        assert show(text).pieces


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
def test_preview_work_is_linear_in_the_text(show: Show, start: str, repeated: str) -> None:
    def work(count: int) -> int:
        return steps(lambda: show(start + repeated * count))

    work(1)  # imports and caches
    assert work(1000) <= 11 * work(100)
