"""`habitat-webhook uninject`: remove an injection from manifests."""

import click

from webhook.cli.group import Command
from webhook.cli.manifests.injection import uninject_workload
from webhook.cli.manifests.pipeline import transform_manifests
from webhook.cli.manifests.templates import for_each_template
from webhook.cli.options.manifests import manifest_options
from webhook.common.manifests.documents import ManifestReader
from webhook.common.text import PROGRAM

_EPILOG = f"""\b
Examples:
  {PROGRAM} uninject injected.yaml > deployment.yaml
  kubectl get deployment redis -o yaml | {PROGRAM} uninject -

\b
Exit status:
  0  success
  1  a pod template is missing or malformed; nothing was written
  2  invalid usage or unreadable input; nothing was written
"""


@click.command(cls=Command, epilog=_EPILOG)
@manifest_options("yaml", "json", "patch", "diff", "report")
def uninject(files: tuple[str, ...], namespace: str, output: str | None, *, recursive: bool, keep_going: bool) -> None:
    """Remove an injection from manifests.

    The command reads the output of `inject`, or objects from a cluster, and prints them as they were before the
    injection. Your own settings are kept, including those that you added later. Objects that are not injected are
    printed unchanged.
    """
    manifests = ManifestReader(files, recursive=recursive)
    transform = for_each_template(uninject_workload, manifests, namespace)
    transform_manifests(manifests, transform, output, "uninjected", keep_going=keep_going)
