"""Write the notes of a release from CHANGELOG.md, as GitHub shows them."""

import re
import sysconfig
from dataclasses import dataclass

from webhook.common.runtime.links import make_links_absolute

_TEMPLATE = """\
Install it with Helm:

```console
$ helm install habitat-webhook oci://{registry}/charts/habitat-webhook --version {version} \\
    --namespace habitat-webhook --create-namespace
```

To upgrade, follow [Upgrade, roll back, or uninstall](docs/upgrade-uninstall.md). Do not apply `install.yaml` over an
installation: it would reset your image and your policy. [Install habitat-webhook](docs/install.md) has other ways to
install.

Install the command line with [pipx](https://pipx.pypa.io/):

```console
$ pipx install --python python{python} {source}/releases/download/v{version}/{wheel}
```

It can install this release without Helm, too: see `habitat-webhook install --help`.

The image is `{image}`. To verify its signature, use [cosign](https://docs.sigstore.dev/) 3 or newer:

```console
$ cosign verify {image} \\
    --certificate-identity {source}/.github/workflows/release.yaml@refs/tags/v{version} \\
    --certificate-oidc-issuer https://token.actions.githubusercontent.com
```

{changes}
"""

_BLOCK = re.compile(r"\s*(?:[-*+#>|]|\d+\.|```|$)")
"""The beginning of a line that does not continue a paragraph."""


@dataclass(frozen=True, slots=True)
class Release:
    """What the notes say about a release."""

    version: str
    image: str
    """The image, with its digest."""
    wheel: str
    """The file name of the wheel."""
    source: str
    """The URL of the repository."""

    @property
    def registry(self) -> str:
        """Return where the image and the chart are, such as ghcr.io/acme."""
        return self.image.rpartition("/")[0]


def release_notes(release: Release, changes: str) -> str:
    """Return the notes, which end with `changes`, the version's section of CHANGELOG.md."""
    text = _TEMPLATE.format(
        version=release.version,
        image=release.image,
        wheel=release.wheel,
        python=sysconfig.get_python_version(),
        source=release.source,
        registry=release.registry,
        changes=changes,
    )
    return make_links_absolute(unwrap_paragraphs(text), release.source, release.version)


def unwrap_paragraphs(markdown: str) -> str:
    """Return the text with one line for each paragraph, because GitHub keeps the line breaks of release notes."""
    lines: list[str] = []
    in_code_block = False
    for line in markdown.splitlines():
        continues = not in_code_block and lines and lines[-1].strip() and not lines[-1].startswith("#")
        if continues and not _BLOCK.match(line):
            lines[-1] += " " + line.strip()
        else:
            lines.append(line)
        in_code_block ^= line.lstrip().startswith("```")
    return "\n".join(lines)
