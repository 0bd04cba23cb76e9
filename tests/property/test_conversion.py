"""Invariants of the conversion of any Habitat object."""

import copy
from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from tests.support.habitats import ANYTHING, CONFIDENTIAL, habitats, is_reported, leaves
from webhook.cli.convert import convert


@given(habitats())
def test_conversion_reports_every_field_and_no_value_of_a_variable(habitat: dict[str, Any]) -> None:
    before = copy.deepcopy(habitat)
    conversion = convert(habitat)
    assert habitat == before
    unreported = [path for path in leaves(habitat) if not is_reported(conversion, path)]
    assert unreported == []
    assert bool(conversion.objects) is not bool(conversion.problems)
    assert CONFIDENTIAL not in str((conversion.rows, conversion.warnings, conversion.problems))


@given(st.dictionaries(st.sampled_from(["spec", "metadata", "status", "odd", "a.b"]), ANYTHING))
def test_conversion_reports_every_field_of_arbitrary_input(habitat: dict[str, Any]) -> None:
    conversion = convert(habitat)
    assert [path for path in leaves(habitat) if not is_reported(conversion, path)] == []
