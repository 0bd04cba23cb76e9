"""Run the command line in this process, and build manifests for it."""

import json
import sys
from pathlib import Path
from typing import Any

from click.testing import CliRunner, Result

from webhook.cli.main import cli
from webhook.common.manifests.nodes import read_stream, value_of
from webhook.inject.annotations.context import ONLY_DEFAULT_RING, InjectionContext
from webhook.inject.engine import inject as inject_pod
from webhook.inject.patch import apply

SCRIPTS = Path(sys.executable).parent


def run(*arguments: str | Path, stdin: str | bytes | None = None, **environment: str) -> Result:
    """Run `habitat-webhook` once. Any exception other than click's own exit is raised to the caller."""
    words = list(map(str, arguments))
    return CliRunner(env=environment).invoke(cli, words, stdin, catch_exceptions=False, prog_name="habitat-webhook")


def error_message(result: Result) -> str:
    """Assert that a command exited with status 2 and without output, and return its error message."""
    assert (result.exit_code, result.stdout) == (2, ""), result.stderr
    return result.stderr


def inject_with_engine(
    pod: dict[str, Any], namespace: str = "shop", claims: frozenset[str] = frozenset()
) -> dict[str, Any]:
    """Return the pod as the webhook would inject it."""
    outcome = inject_pod(pod, InjectionContext(namespace=namespace, claim_templates=claims))
    assert outcome.operations, outcome.message()
    return apply(pod, outcome.operations)


def inject_into_default_ring(
    pod: dict[str, Any], namespace: str = "shop", claims: frozenset[str] = frozenset()
) -> dict[str, Any]:
    """Return the pod as the webhook would inject it in a namespace that keeps the ring default."""
    outcome = inject_pod(pod, InjectionContext(namespace, claim_templates=claims, implicit_rings=ONLY_DEFAULT_RING))
    assert outcome.operations, outcome.message()
    return apply(pod, outcome.operations)


def inject(text: str | bytes, *options: str) -> Result:
    return run("inject", "-f", "-", *options, stdin=text)


def uninject(text: str | bytes, *options: str) -> Result:
    return run("uninject", "-f", "-", *options, stdin=text)


def parse_yaml_stream(text: str) -> list[Any]:
    """Return the documents of a YAML stream, as Kubernetes would read them."""
    return [value_of(part.root, "test") for part in read_stream(text, "test") if part.root]


def parse_json_stream(text: str) -> list[Any]:
    """Return the documents of a stream of concatenated JSON."""
    decoder, documents, position = json.JSONDecoder(), [], 0
    while position < len(text.rstrip()):
        value, position = decoder.raw_decode(text, position + len(text[position:]) - len(text[position:].lstrip()))
        documents.append(value)
    return documents


def template(name: str = "redis", /, **annotations: str) -> dict[str, Any]:
    """Return a pod template that opts in. Annotations are given without their prefix, with underscores for dashes."""
    options = {"service": "redis", "license": "accept-no-persist"} | {
        k.replace("_", "-"): v for k, v in annotations.items()
    }
    return {
        "metadata": {"labels": {"app": name}, "annotations": {f"habitat.sh/{k}": v for k, v in options.items()}},
        "spec": {"containers": [{"name": name, "image": "core/redis:7"}]},
    }


def workload(
    pod: dict[str, Any], kind: str = "Deployment", version: str = "apps/v1", path: str = "spec.template"
) -> dict[str, Any]:
    """Return the workload shop/redis, with its pod template at the dotted `path`."""
    for step in filter(None, reversed(path.split("."))):
        pod = {step: pod}
    metadata = {"name": "redis", "namespace": "shop", **pod.get("metadata", {})}
    return {"apiVersion": version, "kind": kind, **pod, "metadata": metadata}


def policy(*rules: str) -> str:
    """Return a policy file. Each rule is a YAML flow mapping without its braces. The first one is on line 4."""
    return "apiVersion: policy.habitat.sh/v1\nkind: Policy\nrules:\n" + "".join(f"- {{{rule}}}\n" for rule in rules)


DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata:
  name: redis
  namespace: shop
spec:
  replicas: 3 # three make a quorum
  selector: {matchLabels: {app: redis}}
  template:
    metadata:
      labels:
        app: redis
      annotations:
        # who it is
        habitat.sh/service: redis
        habitat.sh/license: accept-no-persist
    spec:
      containers:
        - name: redis
          image: 'core/redis:7' # pinned
"""

SERVICE = """\
# how to reach it
apiVersion:   v1
kind: Service
metadata: {name: redis, annotations: {released: 2020-01-01}}
"""
