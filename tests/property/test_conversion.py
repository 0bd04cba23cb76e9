"""What holds for every Habitat object that is converted, whatever it looks like."""

from __future__ import annotations

import copy
from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from tests.support.habitats import ANYTHING, CONFIDENTIAL, habitats, leaves, told
from webhook.convert import convert


@given(habitats())
def test_conversion_reports_every_field_and_no_value_of_a_variable(habitat: dict[str, Any]) -> None:
    before = copy.deepcopy(habitat)
    conversion = convert(habitat)
    assert habitat == before
    untold = [path for path in leaves(habitat) if not told(conversion, path)]
    assert untold == []
    assert bool(conversion.objects) is not bool(conversion.problems)
    assert CONFIDENTIAL not in str((conversion.rows, conversion.warnings, conversion.problems))


@given(st.dictionaries(st.sampled_from(["spec", "metadata", "status", "odd", "a.b"]), ANYTHING))
def test_anything_at_all_is_read_and_told_of(habitat: dict[str, Any]) -> None:
    conversion = convert(habitat)
    assert [path for path in leaves(habitat) if not told(conversion, path)] == []
