"""`habitat-webhook policy explain`: show which rules of a policy apply to workloads, and the resulting values."""

from collections.abc import Mapping
from typing import Any

import click

from webhook.admission.policy.evaluation import PolicyEvaluation, evaluate
from webhook.admission.policy.policy import Policy
from webhook.cli.group import Command
from webhook.cli.manifests.metadata import namespace_lookup
from webhook.cli.options.common import namespace_option
from webhook.cli.options.manifests import file_options, policy_options
from webhook.cli.output.formats import output_option, print_result
from webhook.cli.output.policy import WorkloadResult, explain_text
from webhook.common.manifests.documents import read_documents
from webhook.common.runtime.errors import CommandError
from webhook.common.text import PROGRAM
from webhook.diagnosis.explain.installation_context import InstallationContext
from webhook.inject.annotations.context import EngineSettings
from webhook.inject.workloads import KubeObject, iter_objects

_EPILOG = f"""\b
Examples:
  {PROGRAM} policy explain deployment.yaml --policy policy.yaml
  {PROGRAM} policy explain - -n shop --policy policy.yaml --namespace-labels habitat.sh/injection=enabled,tier=web

\b
Exit status:
  0  the webhook would accept every workload
  1  the webhook would refuse a workload
  2  invalid usage or unreadable input
"""


@click.command(cls=Command, epilog=_EPILOG)
@file_options
@namespace_option("Namespace for objects that do not specify one.", default="default")
@policy_options(required=True)
@output_option
def explain(
    files: tuple[str, ...],
    namespace: str,
    policy: Policy,
    namespace_labels: Mapping[str, str] | None,
    output: str,
    *,
    recursive: bool,
) -> None:
    """Show which rules of a policy apply to workloads, and where each value comes from."""
    documents = read_documents(files, recursive=recursive)
    find_namespace = namespace_lookup(documents, namespace_labels)
    # If the policy lists no shared rings, those of the installation apply, and they are unknown here.
    installation = InstallationContext(EngineSettings(shared_rings=policy.document.shared_rings or None), policy)
    results: list[WorkloadResult] = []
    for workload in (item for document in documents for item in iter_objects(document.value)):
        if isinstance(workload.template, dict):
            name = workload.namespace or namespace
            context = installation.injection_context(name, find_namespace(name), workload.pod, workload.claim_templates)
            results.append((workload, name, evaluate(policy, workload, context)))
    if not results:
        raise CommandError(f"{', '.join(files)}: it has no workload to explain")
    print_result(
        output,
        lambda: [_as_json(*result) for result in results],
        lambda: explain_text(results),
        failed=any(evaluation.decision == "deny" for _, _, evaluation in results),
    )


def _as_json(workload: KubeObject, namespace: str, evaluation: PolicyEvaluation) -> dict[str, Any]:
    return {"kind": workload.kind, "name": workload.name, "namespace": namespace} | evaluation.as_json()
