"""`habitat-webhook explain`: explain why the pods of a workload are injected or not, or what a code means."""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import click

from webhook.admission.policy.policy import Policy
from webhook.admission.policy.subject import NAME_LABEL
from webhook.cli.group import Command
from webhook.cli.manifests.metadata import metadata_type_problems, validate_namespace
from webhook.cli.manifests.rings import with_rings_of_manifests
from webhook.cli.options.common import connection_options, domain_option, namespace_option, shared_rings_option
from webhook.cli.options.manifests import FILE, policy_options, recursive_option
from webhook.cli.output import codes
from webhook.cli.output.explanation import as_json, as_text
from webhook.cli.output.formats import output_option, print_result
from webhook.common.kube.client import Client
from webhook.common.kube.errors import none_on_status
from webhook.common.manifests.documents import SUFFIXES, read_documents
from webhook.common.objects.raw import mapping
from webhook.common.objects.selectors import SelectorError
from webhook.common.runtime.errors import CommandError
from webhook.common.text import PROGRAM, closest_match
from webhook.diagnosis.cluster.api_errors import api_errors
from webhook.diagnosis.cluster.connection import connect
from webhook.diagnosis.cluster.installation import Installation, read_installation
from webhook.diagnosis.cluster.workload_ref import resolve_template
from webhook.diagnosis.explain.entries import CONFIGURATION, KINDS, WebhookEntry, webhook_entries
from webhook.diagnosis.explain.explanation import Subject
from webhook.diagnosis.explain.explanation import explain as explain_subject
from webhook.diagnosis.explain.installation_context import DEFAULT_INSTALLATION, InstallationContext
from webhook.diagnosis.explain.installed import shipped_entries
from webhook.diagnosis.explain.resources import BY_KIND, BY_KUBECTL_NAME, POD, Resource, resource_for_kind
from webhook.diagnosis.queries import read_implicit_rings, read_namespace
from webhook.diagnosis.related_objects import RelatedObjects
from webhook.inject.annotations.shape import type_problems
from webhook.inject.decide import INJECTION_LABEL
from webhook.inject.namespaces import Namespace
from webhook.inject.workloads import KubeObject, iter_objects

_EPILOG = f"""\b
Examples:
  {PROGRAM} explain deployment/web -n shop
  {PROGRAM} explain pod/web-5d8f7c9b4-x2x7k -o json
  {PROGRAM} explain deployment.yaml
  {PROGRAM} explain manifests/ -R --offline
  {PROGRAM} explain BoundServiceMissing

\b
Exit status:
  0  all pods that request injection are injected, or the code exists
  1  such pods are left alone or refused, or the result is unknown
  2  invalid usage, unreadable input, or the cluster is unreachable
"""

Object = Mapping[str, Any]


@dataclass(frozen=True, slots=True)
class _Query:
    """What to explain: either `workloads` in the cluster, by kind and name, or those in `files`."""

    workloads: Sequence[tuple[Resource, str]]
    files: Sequence[str]
    recursive: bool
    namespace: str
    namespace_labels: Mapping[str, str] | None
    """Labels that replace those of every namespace."""

    webhooks: Sequence[str]
    """Files whose webhook configurations replace those of the cluster."""


@click.command(cls=Command, epilog=_EPILOG)
@click.argument("names", nargs=-1, type=FILE, metavar="KIND/NAME|FILE|CODE...")
@click.option("-f", "--filename", "files", multiple=True, type=FILE, metavar="FILE", help="The same as FILE.")
@recursive_option
@namespace_option("Namespace of the workloads that do not name one.  [default: that of the context]")
@policy_options()
@click.option(
    "--webhooks",
    multiple=True,
    type=FILE,
    metavar="FILE",
    help="Read the webhook configurations from a file instead of the cluster.",
)
@click.option("--offline", is_flag=True, help="Do not contact a cluster; use this version's webhook configurations.")
@domain_option()
@shared_rings_option("Rings that pods of other namespaces may join: name.namespace, separated by commas.")
@connection_options
@output_option
def explain(
    kubeconfig: Path | None,
    context: str,
    output: str,
    cluster_domain: str,
    shared: frozenset[str] | None,
    policy: Policy | None,
    *,
    offline: bool,
    **options: Any,
) -> None:
    """Say why the pods of a workload are injected or not, or what a code means.

    Shows whether the API server sends the pods to the webhook, what the webhook decides, where each setting comes from,
    and what is injected. An existing pod is compared with a new injection.

    The policy, cluster domain and shared rings are read from the installation, unless you override them.

    CODE is the code of a finding, a warning, an Event or a decision. Looking it up needs no cluster.
    """
    names = options.pop("names")
    if not options["files"] and (entries := _find_codes(names)):
        print_result(output, lambda: codes.as_json(entries), lambda: codes.as_text(entries), failed=False)
        return
    workloads, files = _split_arguments(names, offline=offline)
    query = _Query(workloads, (*files, *options.pop("files")), **options)
    if bool(query.workloads) == bool(query.files):
        raise click.UsageError("Name workloads, such as deployment/web, or files; not both.")
    with ExitStack() as stack:
        client = None if offline else stack.enter_context(connect(kubeconfig, context, "; or use --offline"))
        installation = _resolve_installation(query, client)
        overridden = _override(installation.context, cluster_domain, shared, policy)
        documents = read_documents(query.files, recursive=query.recursive) if query.files else []
        manifests = [manifest for document in documents for manifest in iter_objects(document.value)]
        default_namespace = query.namespace or (client.namespace if client else "default")
        subjects, namespace_manifests = _read_subjects(query, manifests, client, default_namespace)
        assumptions: list[str] = []
        namespaces = {
            name: _resolve_namespace(name, namespace_manifests.get(name, {}), query, client, assumptions)
            for name in dict.fromkeys(subject.namespace for subject in subjects)
        }
        overridden = with_rings_of_manifests(overridden, manifests, default_namespace)
        if client is not None:
            for name in namespaces:
                with api_errors(client, f"get Services in namespace {name}"):
                    overridden = overridden.with_rings(name, read_implicit_rings(client, name))
    related = RelatedObjects(lambda _word: manifests, default_namespace, overridden, namespaces.get)
    explanations = [
        replace(
            explain_subject(subject, installation.entries, overridden, namespaces[subject.namespace]), related=related
        )
        for subject in subjects
    ]
    if query.namespace_labels is None:  # Other labels could change the result of the test pod, too.
        explanations = list(map(installation.corrected, explanations))
    notes = [*(f"{text}; use --namespace-labels to override that" for text in assumptions), *installation.notes]
    if installation.version_mismatch:
        notes.append(f"{installation.version_mismatch}: results may differ")
    print_result(
        output,
        lambda: as_json(explanations, [*assumptions, *installation.notes]),
        lambda: as_text(explanations),
        failed=any(explanation.needs_attention for explanation in explanations),
        notes=notes,
    )


def _override(
    context: InstallationContext, cluster_domain: str, shared_rings: frozenset[str] | None, policy: Policy | None
) -> InstallationContext:
    """Replace the settings of the installation by those that were given on the command line."""
    settings = context.settings
    if cluster_domain:
        settings = replace(settings, cluster_domain=cluster_domain)
    if shared_rings is not None:
        settings = replace(settings, shared_rings=shared_rings)
    return replace(context, settings=settings, policy=context.policy if policy is None else policy)


def _find_codes(words: Sequence[str]) -> list[codes.CodeEntry]:
    """Return the meanings of the arguments if all of them are codes. A file or a kind with the same name wins."""
    if any(_is_file(word) or "/" in word or word.lower() in BY_KUBECTL_NAME for word in words):
        return []
    meanings = {word: codes.find_code(word) for word in words}
    for word in (word for word, entries in meanings.items() if not entries):
        if similar := closest_match(word, (entry.code for entry in codes.all_codes())):
            raise click.UsageError(f"{word!r} is neither a file, a workload nor a code. Did you mean {similar}?")
    return [entry for entries in meanings.values() for entry in entries] if all(meanings.values()) else []


def _split_arguments(words: tuple[str, ...], *, offline: bool) -> tuple[list[tuple[Resource, str]], tuple[str, ...]]:
    """Separate the names of workloads from those of files."""
    if len(words) == 2 and words[0].lower() in BY_KUBECTL_NAME:
        words = ("/".join(words),)  # kubectl also accepts "deployment web"
    files = tuple(word for word in words if offline or _is_file(word))
    return [_parse_workload(word) for word in words if word not in files], files


def _is_file(word: str) -> bool:
    """Return whether an argument names a file. `deploy/web` is a Deployment even if a directory `deploy` exists."""
    kind, _, name = word.partition("/")
    if kind.lower() in BY_KUBECTL_NAME and name and "/" not in name:
        return Path(word).suffix in SUFFIXES
    return word == "-" or Path(word).suffix in SUFFIXES or Path(word).exists()


def _parse_workload(word: str) -> tuple[Resource, str]:
    kind, _, name = word.partition("/")
    resource = BY_KUBECTL_NAME.get(kind.lower())
    if not name or resource is None:
        kinds = ", ".join(sorted(known.kind.lower() for known in BY_KIND.values()))
        raise click.UsageError(f"{word!r} is neither a file nor a workload. Write KIND/NAME, with a KIND of {kinds}.")
    return resource, name


def _resolve_installation(query: _Query, client: Client | None) -> Installation:
    if query.webhooks:
        try:
            entries: list[WebhookEntry] = webhook_entries(_read_configurations(query.webhooks))
        except SelectorError as error:
            raise CommandError(f"{', '.join(query.webhooks)}: {error}") from None
        if not entries:
            raise CommandError(f"{', '.join(query.webhooks)}: it has no webhook configuration")
        note = "--webhooks is given, so the settings of the installed webhook are not read: its defaults are assumed"
        return Installation(entries, DEFAULT_INSTALLATION, notes=() if client is None else (note,))
    if client is None:
        return Installation(shipped_entries(), DEFAULT_INSTALLATION)
    return read_installation(client, query.namespace or client.namespace, assume_defaults=True)


def _read_configurations(files: Sequence[str]) -> Iterator[Mapping[str, Any]]:
    """Yield the webhook configurations in files. Raises CommandError if a field has the wrong type."""
    for document in read_documents(files):
        for manifest in iter_objects(document.value):
            if manifest.kind in KINDS:
                if problems := type_problems(manifest.value, "", CONFIGURATION):
                    raise CommandError(f"{document.source}: {manifest.label}: {problems[0]}")
                yield manifest.value


def _resolve_namespace(
    name: str, manifest: Object, query: _Query, client: Client | None, assumptions: list[str]
) -> Namespace | None:
    """Return the labels and defaults of a namespace, or None if the user cannot read it.

    `manifest` is the Namespace among the files, which applies if the cluster does not have it yet. Everything that has
    to be assumed is added to `assumptions`.
    """
    raw, labels = manifest, query.namespace_labels
    if client is not None:
        with api_errors(client, f"get namespace {name}"):
            stored = none_on_status(lambda: none_on_status(lambda: read_namespace(client, name), 404) or manifest, 403)
        if stored is None and labels is None:
            return None
        raw = stored or {}
    metadata = mapping(raw, "metadata")
    if labels is None:
        labels = mapping(metadata, "labels")
        if not raw and client is None:
            assumptions.append(f"namespace {name} is assumed to be labeled {INJECTION_LABEL}=enabled")
            labels = {INJECTION_LABEL: "enabled"}
        elif not raw:
            assumptions.append(f"namespace {name} does not exist yet and is assumed to have no labels")
    return Namespace.from_object({"metadata": {**metadata, "name": name, "labels": {**labels, NAME_LABEL: name}}})


def _read_subjects(
    query: _Query, manifests: Sequence[KubeObject], client: Client | None, default_namespace: str
) -> tuple[list[Subject], dict[str, Object]]:
    """Return the workloads to explain, and the Namespace manifests among the files by name."""
    if client is not None and query.workloads:
        return [_fetch_subject(resource, name, client, default_namespace) for resource, name in query.workloads], {}
    namespaces = {
        manifest.name: validate_namespace(manifest).value
        for manifest in manifests
        if (manifest.api_version, manifest.kind) == ("v1", "Namespace")
    }
    subjects = list(_manifest_subjects(manifests, default_namespace))
    if not subjects:
        raise CommandError(f"{', '.join(query.files)}: it has no workload to explain")
    return subjects, namespaces


def _manifest_subjects(manifests: Sequence[KubeObject], default_namespace: str) -> Iterator[Subject]:
    for manifest in manifests:
        if not manifest.template_path and manifest.kind != "Pod":
            continue
        if not isinstance(manifest.template, dict):
            raise CommandError(f"{manifest.label} has no pod template")
        if problems := metadata_type_problems(manifest):
            raise CommandError(f"{manifest.label} cannot be explained: {problems[0]}")
        resource = resource_for_kind(manifest.api_version, manifest.kind)
        yield Subject.from_object(manifest, resource, manifest.namespace or default_namespace)


def _fetch_subject(resource: Resource, name: str, client: Client, namespace: str) -> Subject:
    with api_errors(client, f"get {resource.plural} of namespace {namespace}"):
        raw = none_on_status(lambda: client.get(resource.path(namespace, name)), 404)
    if raw is None:
        raise CommandError(f'{resource.kind} "{name}" not found in namespace {namespace}; -n selects another namespace')
    with api_errors(client, f"get the workloadRef of {resource.kind}/{name}"):
        workload = resolve_template(client, resource, raw)
    if not isinstance(workload.template, dict):
        raise CommandError(f"{workload.label} has no pod template")
    return Subject.from_object(workload, resource, namespace, stored=resource is POD)
