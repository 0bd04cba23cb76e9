"""Build RFC 6902 operations, using only `add` and `replace`, and apply them."""

from collections.abc import Iterable
from operator import itemgetter
from typing import Any

from webhook.inject.record import NULL_SUFFIX
from webhook.inject.script_facts import ScriptFacts, key_of

Pod = dict[str, Any]
Operation = dict[str, Any]

_NAME, _MOUNT_PATH = itemgetter("name"), itemgetter("mountPath")


class Patch:
    """A list of operations, and what the record of the injection needs to know about them.

    `added` has the names of the entries that were added to each collection, such as "env" or "labels", and `parts` has
    the entries themselves. `created` lists the fields that the pod did not have, and `scripts` says what each
    script does.
    """

    __slots__ = ("added", "created", "operations", "parts", "scripts")

    def __init__(self) -> None:
        self.operations: list[Operation] = []
        self.added: dict[str, list[str]] = {}
        self.parts: dict[str, list[Any]] = {}
        self.created: list[str] = []
        self.scripts: dict[str, Any] = {}

    def add(self, path: str, value: Any) -> None:
        self.operations.append({"op": "add", "path": path, "value": value})

    def replace(self, path: str, value: Any) -> None:
        self.operations.append({"op": "replace", "path": path, "value": value})

    def append(self, parent: Any, path: str, name: str, items: list[Any]) -> None:
        """Append items to the list parent[name]. Create the list if it is absent, null or empty."""
        if not items:
            return
        if name in ("args", "searches"):
            self.added.setdefault(name, []).extend(items)
        else:
            self.remember(name, map(_MOUNT_PATH if name == "volumeMounts" else _NAME, items), items)
        if parent.get(name):
            end = f"{path}/{name}/-"
            for item in items:
                self.operations.append({"op": "add", "path": end, "value": item})
        else:
            self.set_field(parent, path, name, items)

    def insert(self, path: str, item: Any) -> None:
        """Insert an item before the list element at a path."""
        self.remember(path.split("/")[-2], [item["name"]], [item])
        self.add(path, item)

    def update(self, parent: Any, path: str, name: str, members: dict[str, Any]) -> None:
        """Set members of the object parent[name]. Create the object if it is absent or null."""
        if not members:
            return
        self.remember(name, members, members.values())
        self.set_members(parent, path, name, members)

    def set_members(self, parent: Any, path: str, name: str, members: dict[str, Any]) -> None:
        """Do the same as `update`, but do not list the members as added."""
        existing = parent.get(name)
        if existing is None:
            self.set_field(parent, path, name, members)
            return
        for key, value in members.items():
            op = "replace" if key in existing else "add"
            self.operations.append({"op": op, "path": f"{path}/{name}/{escape(key)}", "value": value})

    def remember(self, name: str, names: Iterable[str], parts: Iterable[Any]) -> None:
        """List entries of a collection as added."""
        self.added.setdefault(name, []).extend(names)
        self.parts.setdefault(name, []).extend(parts)

    def declare(self, script: str, facts: ScriptFacts) -> None:
        """Note what an injected script does."""
        self.scripts[key_of(script)] = facts.to_json()

    def set_field(self, parent: Any, path: str, name: str, value: Any) -> None:
        """Set parent[name], which is absent, null or empty, and remember which of these it was."""
        if name not in parent:
            self.created.append(name)
        elif parent[name] is None:
            self.created.append(name + NULL_SUFFIX)
        self.add(f"{path}/{name}", value)


def escape(token: str) -> str:
    """Escape a reference token of a JSON Pointer (RFC 6901 §3)."""
    return token.replace("~", "~0").replace("/", "~1")


def covers(existing: Any, desired: Any) -> bool:
    """Return whether `existing` has everything that `desired` has.

    It may have more, because the API server adds defaults, such as a probe's scheme, between two calls for one pod.
    """
    if isinstance(desired, dict):
        return isinstance(existing, dict) and all(
            key in existing and covers(existing[key], value) for key, value in desired.items()
        )
    if isinstance(desired, list):
        same_length = isinstance(existing, list) and len(existing) == len(desired)
        return same_length and all(map(covers, existing, desired, strict=True))
    return bool(existing == desired)


def injected_view(pod: Pod, operations: Iterable[Operation]) -> Pod:
    """Return the pod after the engine's own operations, for reading. It shares all that they do not change.

    This is for reviews, which `apply` would make two to four times as expensive, because it copies the whole pod.
    """
    root: dict[str, Pod] = {"": pod}
    copies: dict[int, Any] = {}
    for operation in operations:
        parent: Any = root
        key: Any = ""
        for token in operation["path"].split("/")[1:]:
            if id(child := parent[key]) not in copies:
                child = parent[key] = child.copy()
                copies[id(child)] = child
            parent, key = child, token.replace("~1", "/").replace("~0", "~")
            if isinstance(parent, list):
                key = len(parent) if key == "-" else int(key)
        if isinstance(parent, list) and operation["op"] == "add":
            parent.insert(key, operation["value"])
        else:
            parent[key] = operation["value"]
    return root[""]


def apply(pod: Pod, operations: Iterable[Operation]) -> Pod:
    """Return a new pod with the operations applied by `jsonpatch`.

    Raises jsonpatch.JsonPatchException or jsonpointer.JsonPointerException if an operation does not apply.
    """
    import jsonpatch  # It is imported here, because `serve` does not need it.

    patched: Pod = jsonpatch.JsonPatch(list(operations)).apply(pod)
    return patched
