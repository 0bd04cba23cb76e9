"""Describe the differences between two JSON values as a JSON Patch that is easy to read.

`jsonpatch.make_patch` does not suit committed files: its result varies between runs, and moves unrelated values.
"""

import json
from collections.abc import Iterator
from difflib import SequenceMatcher
from typing import Any

Operation = dict[str, Any]


def operations(old: Any, new: Any, path: str = "") -> Iterator[Operation]:
    """Yield the operations that turn `old` into `new`."""
    if isinstance(old, dict) and isinstance(new, dict):
        for key in old | new:
            child = f"{path}/{key.replace('~', '~0').replace('/', '~1')}"
            if key not in new:
                yield {"op": "remove", "path": child}
            elif key not in old:
                yield {"op": "add", "path": child, "value": new[key]}
            else:
                yield from operations(old[key], new[key], child)
    elif isinstance(old, list) and isinstance(new, list):
        yield from _list_operations(old, new, path)
    elif json.dumps(old) != json.dumps(new):
        yield {"op": "replace", "path": path, "value": new}


def _list_operations(old: list[Any], new: list[Any], path: str) -> Iterator[Operation]:
    matcher = SequenceMatcher(None, list(map(json.dumps, old)), list(map(json.dumps, new)), autojunk=False)
    for _, old_start, old_end, new_start, new_end in matcher.get_opcodes():
        if old_end - old_start == new_end - new_start:
            for index, item in enumerate(old[old_start:old_end], start=new_start):
                yield from operations(item, new[index], f"{path}/{index}")
        else:
            yield from ({"op": "remove", "path": f"{path}/{new_start}"} for _ in range(old_start, old_end))
            yield from ({"op": "add", "path": f"{path}/{i}", "value": new[i]} for i in range(new_start, new_end))
