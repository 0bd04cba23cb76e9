"""`habitat-webhook convert`: convert the Habitat objects of the archived operator to plain workloads."""

import click

from webhook.cli.group import Command
from webhook.cli.manifests.conversion import convert_document, secret_keys
from webhook.cli.manifests.pipeline import transform_manifests
from webhook.cli.options.manifests import manifest_options
from webhook.common.manifests.documents import ManifestReader
from webhook.common.text import PROGRAM
from webhook.inject.annotations.options import BY_NAME

_EPILOG = f"""\b
Examples:
  {PROGRAM} convert habitat.yaml > workloads.yaml
  kubectl get habitats -n shop -o yaml | {PROGRAM} convert - --license accept-no-persist
  {PROGRAM} convert manifests/ -o report

\b
Exit status:
  0  success
  1  a Habitat cannot be converted; nothing was written
  2  invalid usage or unreadable input; nothing was written
"""


@click.command(cls=Command, epilog=_EPILOG)
@manifest_options("yaml", "json", "report")
@click.option(
    "--license",
    "license_acceptance",
    type=click.Choice(BY_NAME["license"].kind.schema["enum"]),
    help="Accept Chef's license by setting the annotation habitat.sh/license. By default, it is not accepted.",
)
def convert(
    files: tuple[str, ...],
    namespace: str,
    output: str | None,
    license_acceptance: str | None,
    *,
    recursive: bool,
    keep_going: bool,
) -> None:
    """Convert the archived operator's Habitat objects to plain workloads.

    Each Habitat (v1beta1, or v1beta2 with spec.v1beta2) becomes an annotated Deployment. A Habitat with
    persistentStorage becomes a StatefulSet and a headless Service. Comments in a Habitat are lost.

    Objects that the operator created are left out. All other objects are printed unchanged, including Secrets, which
    the new annotations refer to.

    The manifests go to standard output. A report on every field of every Habitat goes to standard error.
    """
    manifests = ManifestReader(files, recursive=recursive)
    secrets = secret_keys(manifests.with_word("Secret"), namespace)
    transform_manifests(
        manifests,
        lambda document: convert_document(document, namespace, license_acceptance, secrets),
        output,
        "converted",
        keep_going=keep_going,
    )
