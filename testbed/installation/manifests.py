"""Read the committed renders of the chart, so that tests need no Helm. Another test checks that they are current.

deploy/install.yaml is the chart with its default values, and tests/deploy/renders has it with other values.
testbed/installation/chart.py writes both.
"""

from __future__ import annotations

import functools
import json
from collections.abc import Iterable
from pathlib import Path

from testbed import ROOT
from testbed.controlplane.documents import Document, as_text, parse

__all__ = ["DEPLOY", "INSTALL", "RENDERS", "Document", "as_text", "install", "named", "parse", "rendered"]

DEPLOY = ROOT / "deploy"
INSTALL = DEPLOY / "install.yaml"
RENDERS = ROOT / "tests" / "deploy" / "renders"


def install() -> list[Document]:
    """Return a mutable copy of the documents of deploy/install.yaml."""
    return _documents(INSTALL)


def rendered(case: str) -> list[Document]:
    """Return a mutable copy of the documents of a committed render, such as "rings"."""
    return _documents(RENDERS / f"{case}.yaml")


def named(documents: Iterable[Document], kind: str, name: str) -> Document:
    """Return the document of a kind and name. Raises a LookupError that lists the available ones."""
    by_name = {(d["kind"], d["metadata"]["name"]): d for d in documents}
    if (kind, name) not in by_name:
        raise LookupError(f"no {kind} {name}; available: {', '.join(f'{k} {n}' for k, n in by_name)}")
    return by_name[kind, name]


def _documents(path: Path) -> list[Document]:
    # Copy through JSON, so that values that share a YAML anchor become independent.
    documents: list[Document] = json.loads(_read(path))
    return documents


@functools.cache
def _read(path: Path) -> str:
    return json.dumps(parse(path.read_text()))
