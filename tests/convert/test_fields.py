"""The table of fields: each is in a golden, in the documentation, and becomes what it says."""

from __future__ import annotations

import shlex

import pytest

from tests import ROOT
from tests.convert.cases import found
from tests.unit.making import env
from webhook.convert import FIELDS, Fate, convert
from webhook.convert.conversion import SECRETS
from webhook.convert.fields import markdown
from webhook.inject import apply, inject

PAGE = ROOT / "docs" / "migrate-from-the-operator.md"


def test_every_field_has_a_golden_in_which_it_has_the_declared_fate() -> None:
    seen: dict[str, set[Fate]] = {}
    for case in found():
        for habitat in case.habitats():
            for row in convert(habitat).rows:
                seen.setdefault(row.path.replace("spec.v1beta2.", "spec."), set()).add(row.fate)
    assert [field.path for field in FIELDS if field.fate not in seen.get(field.path, ())] == []


def test_secrets_are_read_by_the_keys_that_the_operator_read() -> None:
    """Where the engine's keys were others, a Secret would have to be made anew (docs/notes/supervisor.md#operator)."""
    service = {"name": "redis"} | {path.rpartition(".")[2]: f"my-{option}" for path, option, _ in SECRETS}
    template = convert({"metadata": {"name": "a"}, "spec": {"count": 3, "image": "i", "service": service}}).workload[
        "spec"
    ]["template"]
    after = apply(template, inject(template).operations)
    secrets = {v["secret"]["secretName"]: v["secret"].get("items") for v in after["spec"]["volumes"] if "secret" in v}
    assert secrets["my-config-secret"] == [{"key": "user.toml", "path": "user.toml"}]
    assert secrets["my-files-secret"] is None
    assert env(after["spec"]["containers"][0])["HAB_RING_KEY"] == {
        "secretKeyRef": {"name": "my-ring-key", "key": "ring-key"}
    }
    assert {option: key for _, option, key in SECRETS} == {
        "config-secret": "user.toml",
        "files-secret": "",
        "ring-key": "ring-key",
    }


def test_ring_secret_whose_name_has_a_meaning_of_its_own_is_no_silent_change_of_keys() -> None:
    service = {"name": "redis", "ringSecretName": "managed"}
    [problem] = convert({"metadata": {"name": "web"}, "spec": {"count": 1, "image": "i", "service": service}}).problems
    assert problem.startswith("spec.service.ringSecretName: habitat.sh/ring-key: managed has a special meaning")
    assert "copy the Secret to another name" in problem


def test_ring_secret_with_a_dot_in_its_name_does_not_become_a_ring_of_another_namespace() -> None:
    service = {"name": "redis", "ringSecretName": "ring.2018"}
    made = convert({"metadata": {"name": "web"}, "spec": {"count": 1, "image": "i", "service": service}})
    said = made.workload["spec"]["template"]["metadata"]["annotations"]
    assert said == {"habitat.sh/service": "redis", "habitat.sh/ring-key": "ring.2018"}
    assert [row.text.rpartition(": ")[2] for row in made.rows if row.fate is Fate.BY_HAND] == ["set habitat.sh/ring"]


def test_page_has_the_table_of_fields(request: pytest.FixtureRequest) -> None:
    begin, end = "<!-- fields: written by pytest tests/convert --update -->\n\n", "\n<!-- end of fields -->\n"
    before, _, rest = PAGE.read_text().partition(begin)
    table, found_end, after = rest.partition(end)
    assert found_end, f"{PAGE.name} has lost the comments around its table"
    if request.config.getoption("--update"):
        PAGE.write_text(before + begin + markdown() + end + after)
        table = markdown()
    assert table == markdown(), "the table is stale: run pytest tests/convert --update"


def test_command_in_the_report_is_safe_to_paste() -> None:
    spec = {"count": 1, "image": "i", "service": {"name": "redis", "configSecretName": "web"}}
    made = convert({"metadata": {"name": "a", "namespace": "x; reboot"}, "spec": spec}, secrets={"web": frozenset()})
    (said,) = [row.text for row in made.rows if "kubectl" in row.text]
    assert "--namespace=x; reboot" in shlex.split(said.partition("replace it: ")[2])
