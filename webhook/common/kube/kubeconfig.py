"""Read and merge kubeconfigs by the rules of kubectl.

The rules come from client-go: `tools/clientcmd/loader.go` merges files, and `tools/clientcmd/client_config.go` selects
the context. `tools/clientcmd/api/latest` decodes a file with the YAML serializer of apimachinery, whose
`yaml.YAMLToJSON` reads only the first document.
"""

import json
from base64 import b64decode
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from webhook.common.kube.errors import ConfigError
from webhook.common.runtime.files import LatestContent

_SECTIONS = {"clusters": "cluster", "users": "user", "contexts": "context"}


class NoContextError(ConfigError):
    """No kubeconfig exists, or none has a current context."""

    def __init__(self, message: str, *, has_contexts: bool = False) -> None:
        super().__init__(message)
        self.has_contexts = has_contexts


@dataclass(frozen=True, slots=True)
class Entry:
    """A cluster, a user or a context in a kubeconfig."""

    file: Path
    """The kubeconfig that defines the entry. Relative paths are relative to this file."""

    label: str
    """How messages refer to the entry, such as "the user 'admin'"."""

    fields: Mapping[str, Any]
    name: str = ""

    def text(self, key: str) -> str:
        """Return a string field, or "" if it is missing."""
        value = self.fields.get(key)
        if not isinstance(value, str | None):
            raise self.error(f"has a `{key}` that is not a string; put it in quotes")
        return value or ""

    def list_of[T](self, key: str, kind: type[T]) -> list[T]:
        """Return a list of strings or of maps, or [] if it is missing."""
        values = self.fields.get(key) or []
        if not isinstance(values, list) or not all(isinstance(value, kind) for value in values):
            raise self.error(f"needs a list of {'strings' if kind is str else 'maps'} in `{key}`")
        return values

    def child(self, key: str) -> Entry:
        """Return a field that is a map."""
        fields = self.fields.get(key) or {}
        if not isinstance(fields, dict):
            raise self.error(f"needs a map in `{key}`")
        return Entry(self.file, self.label, fields)

    def children(self, key: str) -> list[Entry]:
        """Return a field that is a list of maps."""
        return [Entry(self.file, self.label, fields) for fields in self.list_of(key, dict)]

    def path(self, key: str, directory: Path | None = None) -> Path | None:
        """Return a field as an absolute path, or None if it is missing. `directory` replaces that of the kubeconfig."""
        text = self.text(key)
        return (directory or self.file.parent).absolute() / text if text else None

    def reader(self, key: str, directory: Path | None = None) -> Callable[[], bytes]:
        """Return a function that returns `<key>-data`, or else the current content of the file `<key>`, or b""."""
        if data := self.text(f"{key}-data"):
            try:
                content = b64decode("".join(data.split()), validate=True)
            except ValueError:
                raise self.error(f"has a `{key}-data` that is not base64") from None
            return lambda: content
        path = self.path(key, directory)
        return LatestContent(path, path.read_bytes()) if path else bytes

    def error(self, problem: str) -> ConfigError:
        return ConfigError(f"{self.file}: {self.label} {problem}")


def select_context(files: Sequence[Path], context: str) -> tuple[Entry, Entry, Entry]:
    """Return a context, its cluster and its user. Raises ConfigError or OSError.

    If several files define the same entry or a current context, the first file wins. An empty `context` means the
    current one.
    """
    entries: dict[str, dict[str, Entry]] = {section: {} for section in _SECTIONS}
    current, file_names = "", ", ".join(map(str, files))
    existing = [file for file in dict.fromkeys(files) if file.exists()]
    if not existing:
        raise NoContextError(
            f"no kubeconfig at {file_names}; set --kubeconfig or the variable KUBECONFIG, or run in a pod with a "
            "ServiceAccount token"
        )
    for file in existing:
        content = _read_file(file)
        for section in _SECTIONS:
            entries[section] = _parse_section(file, content, section) | entries[section]
        current = current or str(content.get("current-context") or "")
    contexts, name = entries["contexts"], context or current
    available = f"; it has: {', '.join(contexts) or 'none'}"
    if not name:
        message = f"{file_names} has no current context; name one with --context{available}"
        raise NoContextError(message, has_contexts=bool(contexts))
    if name not in contexts:
        raise ConfigError(f"{file_names} has no context {name!r}{available}")
    selected = contexts[name]
    cluster = entries["clusters"].get(selected.text("cluster"))
    user = entries["users"].get(selected.text("user"))
    if cluster is None:
        raise selected.error(f"names the cluster {selected.text('cluster')!r}, which does not exist")
    if user is None and selected.text("user") and not cluster.text("server").startswith("http://"):
        raise selected.error(f"names the user {selected.text('user')!r}, which does not exist")
    return selected, cluster, user or Entry(selected.file, "no user", {})


class Loader(getattr(yaml, "CSafeLoader", yaml.SafeLoader)):  # type: ignore[misc]
    """Reads YAML as kubectl does. Its parser is a port of libyaml, which unlike PyYAML allows a tab after a value."""

    def resolve(self, kind: type[yaml.Node], value: str | None, implicit: Any) -> Any:
        """Keep dates, `=`, and times such as 12:30 as strings."""
        tag = super().resolve(kind, value, implicit)
        return self.DEFAULT_SCALAR_TAG if tag.endswith((":timestamp", ":value")) or ":" in (value or "") else tag


def parse_document(content: bytes) -> Any:
    """Parse JSON, or the first document of YAML. Raises yaml.YAMLError."""
    with suppress(ValueError):
        return json.loads(content)  # PyYAML rejects JSON that is indented with tabs.
    try:
        return next(yaml.load_all(content, Loader), None)
    except ValueError:  # A value does not match its tag.
        raise yaml.YAMLError from None


def _read_file(file: Path) -> Mapping[str, Any]:
    try:
        content = parse_document(file.read_bytes()) or {}
    except yaml.YAMLError as error:
        # Omit the error's text, which may contain a token or a key.
        mark = getattr(error, "problem_mark", None)
        raise ConfigError(f"{file} is not YAML{f', line {mark.line + 1}' if mark else ''}") from None
    if not isinstance(content, dict):
        raise ConfigError(f"{file} is not a kubeconfig; check it with `kubectl config view`")
    return content


def _parse_section(file: Path, content: Mapping[str, Any], section: str) -> dict[str, Entry]:
    kind, entries = _SECTIONS[section], {}
    for number, entry in enumerate(content.get(section) or ()):
        name = entry.get("name") if isinstance(entry, dict) else None
        fields = entry.get(kind, "") if isinstance(entry, dict) and len(entry) > 1 else None
        if not isinstance(name, str) or not isinstance(fields, dict | None):
            raise ConfigError(f"{file}: {section}[{number}] needs `name` and `{kind}`")
        if name in entries:
            raise ConfigError(f"{file} has two {section} with the name {name!r}; rename or remove one")
        entries[name] = Entry(file, f"the {kind} {name!r}", fields or {}, name)
    return entries
