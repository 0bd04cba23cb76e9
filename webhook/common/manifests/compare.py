"""Compare values, and match the items of an old and a new list."""

import json
from collections import Counter
from typing import Any

_canonical_json = json.JSONEncoder(sort_keys=True).encode


def json_equal(left: Any, right: Any) -> bool:
    """Return whether two values are equal in JSON: 1 and 1.0 are, 1 and true are not."""
    if left is right:
        return True
    kind = type(left)
    if kind is dict:
        if type(right) is not dict:
            return False
        return left.keys() == right.keys() and all(map(json_equal, left.values(), map(right.get, left), strict=True))
    if kind is list:
        return type(right) is list and len(left) == len(right) and all(map(json_equal, left, right, strict=True))
    return bool(left == right) and (kind is bool) is (type(right) is bool)


def align(old: list[Any], new: list[Any]) -> list[int | None]:
    """Return the new index of each old item, in ascending order, or None for an item that was removed.

    Items match by the name that Kubernetes merges by, or by their value. Unique items are matched first, and then their
    neighbors. Items that are left in between count as changed in place.
    """
    old_ids, new_ids = list(map(_identity, old)), list(map(_identity, new))
    old_counts, new_counts = Counter(old_ids), Counter(new_ids)
    unique_new_index = {identity: index for index, identity in enumerate(new_ids) if new_counts[identity] == 1}
    matches: list[int | None] = [None] * len(old)

    def match_range(old_start: int, old_end: int, new_start: int, new_end: int) -> None:
        """Match old[old_start:old_end] with new[new_start:new_end]."""
        while old_start < old_end and new_start < new_end and old_ids[old_start] == new_ids[new_start]:
            matches[old_start] = new_start
            old_start, new_start = old_start + 1, new_start + 1
        while old_start < old_end and new_start < new_end and old_ids[old_end - 1] == new_ids[new_end - 1]:
            old_end, new_end = old_end - 1, new_end - 1
            matches[old_end] = new_end
        for index in range(old_start, old_end):
            if new_start < new_end and _may_be_edit_of(old[index], new[new_start]):
                matches[index] = new_start
                new_start += 1

    old_start = new_start = 0
    for index, identity in enumerate(old_ids):
        new_index = unique_new_index.get(identity, -1) if old_counts[identity] == 1 else -1
        if new_index >= new_start:
            match_range(old_start, index, new_start, new_index)
            matches[index] = new_index
            old_start, new_start = index + 1, new_index + 1
    match_range(old_start, len(old), new_start, len(new))
    return matches


def _identity(item: Any) -> str | tuple[str, str]:
    name = _item_name(item)
    return _canonical_json(item) if name is None else (str(item.get("kind")), name)


def _item_name(item: Any) -> str | None:
    """Return the name of an item or of an object."""
    for holder in (item, item.get("metadata")) if isinstance(item, dict) else ():
        if isinstance(holder, dict) and isinstance(holder.get("name"), str):
            return str(holder["name"])
    return None


def _may_be_edit_of(left: Any, right: Any) -> bool:
    """Return whether one item may be an edited form of the other: two scalars, or unnamed collections of one type."""
    if isinstance(left, dict | list) or isinstance(right, dict | list):
        return type(left) is type(right) and _item_name(left) is None and _item_name(right) is None
    return True
