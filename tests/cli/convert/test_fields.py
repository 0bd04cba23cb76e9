"""Each declared field has a golden file, is documented, and is converted as declared."""

import html
import shlex
from itertools import groupby

import pytest

from testbed import ROOT
from testbed.samples.pods import env
from tests.cli.convert.cases import all_cases
from webhook.cli.convert import FIELDS, Conversion, convert
from webhook.cli.convert.fields import FieldOutcome
from webhook.inject.engine import inject
from webhook.inject.patch import apply

PAGE = ROOT / "docs" / "reference" / "convert.md"


def converted(**service: str) -> Conversion:
    spec = {"count": 1, "image": "i", "service": {"name": "redis", **service}}
    return convert({"metadata": {"name": "a", "namespace": "x; reboot"}, "spec": spec}, secrets={"empty": frozenset()})


def test_every_field_has_a_golden_in_which_it_has_the_declared_outcome() -> None:
    seen: dict[str, set[FieldOutcome]] = {}
    for case in all_cases():
        for habitat in case.habitats():
            for row in convert(habitat).rows:
                seen.setdefault(row.path.replace("spec.v1beta2.", "spec."), set()).add(row.outcome)
    assert [field.path for field in FIELDS if field.outcome not in seen.get(field.path, ())] == []


def test_secrets_are_read_by_the_keys_that_the_operator_read() -> None:
    """With other keys, users would have to recreate their Secrets (testbed/supervisor.md#operator)."""
    conversion = converted(
        configSecretName="my-config-secret", filesSecretName="my-files-secret", ringSecretName="my-key"
    )
    template = conversion.workload["spec"]["template"]
    after = apply(template, inject(template).operations)
    secrets = {v["secret"]["secretName"]: v["secret"].get("items") for v in after["spec"]["volumes"] if "secret" in v}
    assert secrets["my-config-secret"] == [{"key": "user.toml", "path": "user.toml"}]
    assert secrets["my-files-secret"] is None
    key = env(after["spec"]["containers"][0])["HAB_RING_KEY"]
    assert key == {"secretKeyRef": {"name": "my-key", "key": "ring-key"}}


def test_convert_refuses_a_ring_secret_with_a_reserved_name() -> None:
    [problem] = converted(ringSecretName="managed").problems
    assert problem.startswith("spec.service.ringSecretName: habitat.sh/ring-key: managed has a special meaning")
    assert "copy the Secret to another name" in problem


def test_convert_names_no_ring_after_a_secret_with_a_dot() -> None:
    conversion = converted(ringSecretName="ring.2018")
    annotations = conversion.workload["spec"]["template"]["metadata"]["annotations"]
    assert annotations == {
        "habitat.sh/service": "redis",
        "habitat.sh/ring-key": "ring.2018",
        "habitat.sh/ring": "default",
    }
    assert [row.text.rpartition(": ")[2] for row in conversion.rows if row.outcome is FieldOutcome.BY_HAND] == [
        "change habitat.sh/ring"
    ]


def test_page_has_the_table_of_fields(request: pytest.FixtureRequest) -> None:
    begin, end = "<!-- fields: written by pytest tests/cli/convert --update -->\n\n", "\n<!-- end of fields -->\n"
    before, _, rest = PAGE.read_text().partition(begin)
    table, end_marker, after = rest.partition(end)
    assert end_marker, f"{PAGE.name} has lost the comments around its table"
    groups = groupby(FIELDS, lambda field: f"{field.outcome.value} | {html.escape(field.becomes, quote=False)}")
    rows = (f"| {', '.join(f'`{field.path}`' for field in fields)} | {fate} |\n" for fate, fields in groups)
    expected = "| field | outcome | details |\n|---|---|---|\n" + "".join(rows)
    if request.config.getoption("--update"):
        PAGE.write_text(before + begin + expected + end + after)
        table = expected
    assert table == expected, "the table is stale: run pytest tests/cli/convert --update"


def test_command_in_the_report_is_safe_to_paste() -> None:
    (advice,) = [row.text for row in converted(configSecretName="empty").rows if "kubectl" in row.text]
    assert "--namespace=x; reboot" in shlex.split(advice.partition("replace it: ")[2])
