"""Fill in the manifests that install this version.

installation.yaml is the Helm chart with its default values, rendered by `make install-yaml` with placeholders for the
namespace, the image, the version, and a pull secret. So the chart stays the only source.
"""

import json
import re
from collections.abc import Sequence
from pathlib import Path

import yaml

from webhook import __version__

TEMPLATE = Path(__file__).with_name("installation.yaml")
NAMESPACE_PLACEHOLDER = "namespace-placeholder"
REPOSITORY_PLACEHOLDER = "repository-placeholder"
PULL_SECRET_PLACEHOLDER = "pull-secret-placeholder"  # noqa: S105 - a name, not a password
VERSION_PLACEHOLDER = "version-placeholder"

VERSION = __version__.replace(".dev0", "-dev")
"""The version as the chart and the tag of the image write it."""
POLICY_CONFIG_MAP = "habitat-webhook-policy"

_IMAGE = re.compile(rf'(?<=image: "){REPOSITORY_PLACEHOLDER}(?P<tag>:[^"]+)')
_WHOLE_NAMESPACE = re.compile(rf"(?<=[:-] ){NAMESPACE_PLACEHOLDER}(?=$|[,}}\]])", re.MULTILINE)
_PULL_SECRETS = re.compile(rf"^( +imagePullSecrets:)\n +- name: {PULL_SECRET_PLACEHOLDER}\n", re.MULTILINE)
_NAMESPACE_OBJECT = re.compile(r"^---\n# Source: \S+/namespace\.yaml\n(?:(?!---\n).*\n)+", re.MULTILINE)
_POLICY = re.compile(r"^  policy\.yaml: \|\n(?:    .*\n)+", re.MULTILINE)


def render(
    namespace: str,
    image: str,
    policy: str | None = None,
    pull_secrets: Sequence[str] = (),
    *,
    with_namespace: bool = True,
) -> str:
    """Return the manifests as a YAML stream.

    An `image` without a tag or a digest gets the tag of this version. `policy` is the text of a policy file. By
    default, there are no rules. `with_namespace` says whether the manifests contain the Namespace itself.
    """
    text = TEMPLATE.read_text(encoding="utf-8")
    text = text[text.index("---\n") :].replace(VERSION_PLACEHOLDER, VERSION)
    text = text if with_namespace else _NAMESPACE_OBJECT.sub("", text)
    # A namespace can be called 123 or no, so it is quoted where it is a whole value.
    text = _WHOLE_NAMESPACE.sub(f'"{namespace}"', text).replace(NAMESPACE_PLACEHOLDER, namespace)
    references = json.dumps([{"name": name} for name in pull_secrets])
    text = _PULL_SECRETS.sub(lambda match: f"{match[1]} {references}\n" if pull_secrets else "", text)
    has_version = ":" in image.rpartition("/")[2]
    text = _IMAGE.sub(lambda match: image if has_version else image + match["tag"], text)
    return text if policy is None else _POLICY.sub(lambda _: _policy_entry(policy), text)


def _policy_entry(policy: str) -> str:
    """Return the entry of the ConfigMap: a literal block, or a quoted string if a block cannot hold the text."""
    entry = yaml.safe_dump({"policy.yaml": policy}, default_style="|", allow_unicode=True, width=float("inf"))
    lines = entry.removesuffix("...\n").split("\n")[:-1]
    return "".join(f"  {line}\n" if line else "\n" for line in lines)
