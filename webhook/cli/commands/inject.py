"""`habitat-webhook inject`: print manifests as the webhook would change them, without a cluster."""

from collections.abc import Iterator, Mapping
from functools import partial

import click

from webhook.admission.policy.policy import Policy
from webhook.cli.group import Command
from webhook.cli.manifests.injection import inject_workload
from webhook.cli.manifests.metadata import namespace_lookup
from webhook.cli.manifests.pipeline import transform_manifests
from webhook.cli.manifests.rings import with_rings_of_manifests
from webhook.cli.manifests.strictness import judge_warnings, parse_codes
from webhook.cli.manifests.templates import ASSUMED_NAMESPACE, for_each_template
from webhook.cli.options.common import domain_option, parsed_by, shared_rings_option
from webhook.cli.options.manifests import manifest_options, policy_options
from webhook.common.manifests.documents import ManifestReader
from webhook.common.text import PROGRAM
from webhook.diagnosis.explain.installation_context import InstallationContext
from webhook.diagnosis.related_objects import RelatedObjects
from webhook.inject.annotations.context import EngineSettings
from webhook.inject.workloads import KubeObject, iter_objects

_EPILOG = f"""\b
Examples:
  {PROGRAM} inject deployment.yaml | kubectl apply -f -
  {PROGRAM} inject deployment.yaml --diff
  helm template . | {PROGRAM} inject - -n shop > injected.yaml
  {PROGRAM} inject manifests/ -o report --strict --ignore GraceTooShort

\b
Exit status:
  0  success
  1  an object cannot be injected, or has warnings and --strict is given; nothing was written
  2  invalid usage or unreadable input; nothing was written
"""


@click.command(cls=Command, epilog=_EPILOG)
@manifest_options("yaml", "json", "patch", "diff", "report")
@domain_option(EngineSettings().cluster_domain)
@shared_rings_option(
    "The webhook's list of rings that pods in other namespaces may join: name.namespace, separated by commas, or "
    '"" for none. By default, any ring is accepted with a warning.'
)
@policy_options()
@click.option("--strict", is_flag=True, help="Treat warnings as errors, as a check in CI should.")
@click.option(
    "--ignore",
    "ignored",
    multiple=True,
    callback=parsed_by(parse_codes),
    metavar="CODE",
    help="Accept the warning with this code: do not show it, and do not fail on it. Can be repeated.",
)
def inject(
    files: tuple[str, ...],
    namespace: str,
    output: str | None,
    cluster_domain: str,
    shared: frozenset[str] | None,
    policy: Policy | None,
    namespace_labels: Mapping[str, str] | None,
    *,
    recursive: bool,
    keep_going: bool,
    strict: bool,
    ignored: frozenset[str],
) -> None:
    """Print manifests as the webhook would change them.

    Workloads whose pod template has the annotation habitat.sh/service or habitat.sh/package get the arguments, ports,
    probes, and volumes that the Habitat Supervisor in their image needs. All other objects are printed unchanged. The
    webhook does not change the resulting pods again, unless it has settings that this command was not given.

    If the input contains a Namespace, its labels and defaults apply to the workloads in that namespace. If it
    contains the Service habitat-ring-default, the workloads that name no ring keep sharing that ring. A workload from a
    cluster needs the Service of its ring in the input, unless it names the ring.

    The report has the warnings of `kubectl apply`. If the input has a Service, ConfigMap or Secret that a workload
    needs, it also has what `status` would find wrong with that object.

    The manifests go to standard output. A report on every object goes to standard error.
    """
    manifests = ManifestReader(files, recursive=recursive)
    installation = InstallationContext(EngineSettings(cluster_domain=cluster_domain, shared_rings=shared), policy)
    find_namespace = namespace_lookup(manifests.with_word("Namespace"), namespace_labels)

    def read(word: str) -> Iterator[KubeObject]:
        return (item for document in manifests.with_word(word) for item in iter_objects(document.value))

    installation = with_rings_of_manifests(installation, read("habitat-ring-"), namespace or ASSUMED_NAMESPACE)
    related = RelatedObjects(read, namespace or ASSUMED_NAMESPACE, installation, find_namespace)
    inject_template = partial(
        inject_workload, installation=installation, find_namespace=find_namespace, related=related
    )
    transform = for_each_template(inject_template, manifests, namespace)
    judge = partial(judge_warnings, ignored=ignored, strict=strict)
    transform_manifests(manifests, transform, output, "injected", keep_going=keep_going, judge=judge)
