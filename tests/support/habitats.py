"""Generate Habitat objects, and check that a conversion reports every field of one."""

import copy
from collections.abc import Iterator
from typing import Any

from hypothesis import strategies as st

from webhook.cli.convert import FIELDS, Conversion
from webhook.common.text import escape_controls

CONFIDENTIAL = "confidential"

ANYTHING: st.SearchStrategy[Any] = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(max_size=5),
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(st.text(max_size=5), inner, max_size=2),
    max_leaves=4,
)

_FIELD_VALUES: dict[str, st.SearchStrategy[Any]] = {
    "metadata.name": st.sampled_from(["cache", "a-b", "9", "A_B-", ""]),
    "spec.service.name": st.sampled_from(["redis", "my redis", ""]),
    "spec.service.topology": st.sampled_from(["leader", "standalone", "ring"]),
    "spec.service.ringSecretName": st.sampled_from(["ring-20180101000000", "a.b", "x" * 60]),
    "spec.count": st.integers(-1, 5),
    "spec.persistentStorage.mountPath": st.sampled_from(["/hab/svc/redis/data", "/srv", "srv"]),
    "spec.persistentStorage.size": st.sampled_from(["1Gi", "much"]),
    "spec.env": st.lists(
        st.fixed_dictionaries({"name": st.sampled_from("AB"), "value": st.just(CONFIDENTIAL)}), max_size=2
    ),
    "spec.service.bind": st.lists(
        st.dictionaries(st.sampled_from(["name", "service", "group", "odd"]), st.sampled_from(["a", "b c"])), max_size=2
    ),
}
"""Valid and invalid values for the fields that the conversion interprets."""


@st.composite
def habitats(draw: st.DrawFn) -> dict[str, Any]:
    """Draw an object with known and unknown fields, in the flat form, the nested form or both. Some fields are junk."""
    habitat: dict[str, Any] = {}
    malformed = draw(st.sets(st.sampled_from([field.path for field in FIELDS]), max_size=2))
    left_out = draw(st.sets(st.sampled_from([field.path for field in FIELDS]), max_size=20))
    for field in FIELDS:
        usual = _FIELD_VALUES.get(field.path, st.just("text") if field.type is str else st.just({"a": "b"}))
        if field.path not in left_out:
            _put(habitat, field.path, draw(ANYTHING if field.path in malformed else usual))
    for path in draw(st.sets(st.sampled_from(["odd", "metadata.odd", "spec.odd", "spec.service.odd", "spec.a.b"]))):
        _put(habitat, path, draw(ANYTHING))
    form = draw(st.sampled_from(["flat", "nested", "both"]))
    spec = habitat.get("spec")
    if form != "flat" and isinstance(spec, dict):
        habitat["spec"] = {"v1beta2": copy.deepcopy(spec)} | (spec if form == "both" else {})
    if version := draw(st.sampled_from([None, "v1beta1", "v1beta2", "v2"])):
        habitat["customVersion"] = version
    return habitat


def _put(value: dict[str, Any], path: str, leaf: Any) -> None:
    *parents, name = path.split(".")
    for parent in parents:
        value = value.setdefault(parent, {})
        if not isinstance(value, dict):
            return
    value[name] = leaf


def leaves(value: Any, path: str = "") -> Iterator[str]:
    """Yield the paths of all leaves, without using the converter's declarations."""
    if isinstance(value, dict) and value:
        for key, child in value.items():
            step = f'"{escape_controls(key)}"' if "." in key else escape_controls(key)
            yield from leaves(child, f"{path}.{step}" if path else step)
    elif path:
        yield path


def is_reported(conversion: Conversion, path: str) -> bool:
    """Return whether a row of the report or a problem covers a path."""
    places = [row.path for row in conversion.rows] + [text.partition(": ")[0] for text in conversion.problems]
    return any(path == place or path.startswith((f"{place}.", f"{place}[")) for place in places)
