"""Read the committed renders of the chart, so that tests need no Helm. Another test checks that they are current.

deploy/install.yaml is the chart with its default values. tests/deploy/renders has what other values change, as a JSON
Patch for a mapping of those objects by kind and name. testbed/installation/chart.py writes both.
"""

import functools
import json
from collections.abc import Iterable

import jsonpatch
import yaml

from testbed import ROOT
from testbed.controlplane.documents import Document, as_text, parse
from testbed.installation.differences import operations
from webhook.common.manifests.installation import VERSION, VERSION_PLACEHOLDER

__all__ = ["DEPLOY", "INSTALL", "RENDERS", "Document", "as_text", "install", "named", "parse", "patch_text", "rendered"]

DEPLOY = ROOT / "deploy"
INSTALL = DEPLOY / "install.yaml"
RENDERS = ROOT / "tests" / "deploy" / "renders"


def install() -> list[Document]:
    """Return a mutable copy of the documents of deploy/install.yaml."""
    return json.loads(_install())


def rendered(case: str) -> list[Document]:
    """Return a mutable copy of the documents of a committed render, such as "rings"."""
    return json.loads(_rendered(case))


def patch_text(documents: Iterable[Document]) -> str:
    """Return the text of the committed render that has these documents."""
    old, new = _by_name(install()), _by_name(documents)
    patch = list(operations(old, new))
    assert jsonpatch.apply_patch(old, patch) == new
    text = json.dumps(patch).replace(VERSION, VERSION_PLACEHOLDER)
    return yaml.dump(json.loads(text), Dumper=_Dumper, sort_keys=False, default_flow_style=None, width=1000)


def named(documents: Iterable[Document], kind: str, name: str) -> Document:
    """Return the document of a kind and name. Raises a LookupError that lists the available ones."""
    by_name = {(d["kind"], d["metadata"]["name"]): d for d in documents}
    if (kind, name) not in by_name:
        raise LookupError(f"no {kind} {name}; available: {', '.join(f'{k} {n}' for k, n in by_name)}")
    return by_name[kind, name]


def _by_name(documents: Iterable[Document]) -> dict[str, Document]:
    by_name = {}
    for document in documents:
        name = f"{document['kind']} {document['metadata']['name']}"
        assert name not in by_name, f"the chart renders {name} twice"
        by_name[name] = document
    return by_name


# Both are cached as JSON, so that each caller gets a copy, in which values that share a YAML anchor are independent.
@functools.cache
def _install() -> str:
    return json.dumps(parse(INSTALL.read_text()))


@functools.cache
def _rendered(case: str) -> str:
    text = (RENDERS / f"{case}.patch.yaml").read_text().replace(VERSION_PLACEHOLDER, VERSION)
    return json.dumps(list(jsonpatch.apply_patch(_by_name(install()), yaml.load(text, yaml.CSafeLoader)).values()))


class _Dumper(yaml.SafeDumper):
    """Writes text with several lines as a block, so that a diff shows the line that has changed."""

    def represent_scalar(self, tag: str, value: str, style: str | None = None) -> yaml.ScalarNode:
        return super().represent_scalar(tag, value, "|" if "\n" in value else style)
