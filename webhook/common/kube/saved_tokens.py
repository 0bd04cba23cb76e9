"""Write renewed OIDC tokens back to the user's kubeconfig."""

import json
from collections.abc import Iterator, Mapping

import yaml

from webhook.common.kube.kubeconfig import Entry, Loader
from webhook.common.objects.raw import mapping
from webhook.common.runtime.files import replacing


def save_tokens(settings: Entry, tokens: Mapping[str, str]) -> None:
    text = _with_tokens(settings.file.read_bytes(), settings, tokens)
    with replacing(settings.file) as file:
        file.write(text.encode())


def _with_tokens(content: bytes, settings: Entry, tokens: Mapping[str, str]) -> str:
    """Return a kubeconfig with new tokens for each user that has the same refresh token."""
    try:
        document = json.loads(content)
    except ValueError:
        # kubectl reads `y` and 012345678901 differently from PyYAML, so each value keeps its spelling and its quotes.
        root = next(yaml.compose_all(content, Loader))
        for node in _mappings(root):
            if {key.value: value.value for key, value in node.value}.get("refresh-token") == settings.text(
                "refresh-token"
            ):
                node.value = [pair for pair in node.value if pair[0].value not in tokens]
                node.value += [(_quoted(key), _quoted(value)) for key, value in tokens.items()]
        return str(yaml.serialize(root, allow_unicode=True))
    for entry in document["users"]:
        provider = mapping(mapping(entry, "user"), "auth-provider")
        if provider.get("config") == settings.fields:
            provider["config"].update(tokens)
    return json.dumps(document, indent=2)


def _mappings(root: yaml.Node | None) -> Iterator[yaml.Node]:
    """Yield each mapping of a document once, however many aliases it has."""
    pending, seen = [root], set()
    while pending:
        if (node := pending.pop()) in seen:
            continue
        seen.add(node)
        if isinstance(node, yaml.MappingNode):
            pending += [value for _, value in node.value]
            yield node
        elif isinstance(node, yaml.SequenceNode):
            pending += node.value


def _quoted(text: str) -> yaml.Node:
    return yaml.ScalarNode("tag:yaml.org,2002:str", text, style='"')
