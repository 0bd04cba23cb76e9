"""`habitat-webhook install`: print the manifests that install or upgrade this version.

Design decisions:

- `install` fills in a rendered copy of the chart, and has only three settings. The chart stays the only source, and
  the package needs no Helm.
- `install` refuses to remove a policy, instead of copying it from the cluster. Its output may be applied to another
  cluster than the one that it has read.
"""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path

import click

from webhook import REPOSITORY, __version__
from webhook.admission.policy.policy import Policy
from webhook.admission.policy.reader import policy_text, read_bytes, source_of
from webhook.cli.group import Command
from webhook.cli.options.common import connection_options, namespace_option, parsed_by
from webhook.cli.options.manifests import policy_errors
from webhook.common.commands import Quoted, command
from webhook.common.findings.links import DOCS_URL
from webhook.common.manifests.installation import POLICY_CONFIG_MAP, render
from webhook.common.names.installation import DEFAULT_NAMESPACE
from webhook.common.runtime.build import commit, released_image, version_text
from webhook.common.runtime.errors import CommandError
from webhook.common.runtime.terminal import echo_data, note
from webhook.common.text import PROGRAM, escape_controls, list_names, quote_value
from webhook.diagnosis.cluster.connection import connection_arguments
from webhook.diagnosis.cluster.existing_installation import ENFORCE_LABEL, ExistingInstallation, read_existing

_BUILT_IN_NAMESPACES = ("default", "kube-system", "kube-public", "kube-node-lease")

_IMAGE_REFERENCE = re.compile(
    r"(?:(?:[A-Za-z0-9.-]+|\[[0-9a-fA-F:]+\])(?::[0-9]+)?/)?"  # registry
    r"[a-z0-9]+(?:(?:[._/]|__|-+)[a-z0-9]+)*"  # repository
    r"(?::\w[\w.-]{0,127})?(?:@sha256:[0-9a-f]{64})?",
    re.ASCII,
)
"""The grammar of github.com/distribution/reference."""

_SECRET_NAME = re.compile(r"(?=.{1,253}$)[a-z0-9](?:[a-z0-9-]*[a-z0-9])?(?:\.[a-z0-9](?:[a-z0-9-]*[a-z0-9])?)*")

_MAX_CLIENT_SIDE_APPLY_BYTES = 200_000
"""`kubectl apply` copies an object into an annotation, and annotations are limited to 256 KiB."""

_EPILOG = f"""\b
Examples:
  {PROGRAM} install --image registry.example.com/habitat-webhook | kubectl apply -f -
  {PROGRAM} install --image registry.example.com/habitat-webhook --policy policy.yaml | kubectl apply -f -
  {PROGRAM} check --wait 120

\b
Exit status:
  0  the manifests were printed
  2  invalid usage, an invalid policy, an unreadable cluster, or a conflict; nothing was printed
"""


def _check_image(reference: str) -> str:
    if not _IMAGE_REFERENCE.fullmatch(reference):
        raise ValueError(
            f"{quote_value(reference)} is not the name of an image; allowed: REGISTRY/REPOSITORY in lowercase, "
            "optionally with :TAG or @sha256:DIGEST"
        )
    return reference


def _check_secret_name(name: str) -> str:
    if not _SECRET_NAME.fullmatch(name):
        raise ValueError(
            f"{quote_value(name)} is not the name of a Secret; allowed: lowercase letters, digits, - and ."
        )
    return name


@click.command(cls=Command, epilog=_EPILOG)
@click.option(
    "--image",
    callback=parsed_by(_check_image),
    metavar="IMAGE",
    help="Image of habitat-webhook. The tag defaults to this version. Development versions require this option.  "
    "[default: the released image]",
)
@click.option(
    "--pull-secret",
    "pull_secrets",
    multiple=True,
    callback=parsed_by(lambda names: tuple(dict.fromkeys(map(_check_secret_name, names)))),
    metavar="NAME",
    help="Secret in the namespace with the login for the image's registry. Can be repeated.",
)
@namespace_option("Namespace to install into. It is created if it does not exist.", default=DEFAULT_NAMESPACE)
@click.option(
    "--policy",
    type=click.Path(path_type=Path, allow_dash=True),
    metavar="FILE",
    help="File with the cluster's policy, or - for standard input.  [default: no rules]",
)
@click.option("--offline", is_flag=True, help="Do not look for an existing installation or namespace in the cluster.")
@connection_options
def install(
    image: str | None,
    pull_secrets: Sequence[str],
    namespace: str,
    policy: Path | None,
    kubeconfig: Path | None,
    context: str,
    *,
    offline: bool,
) -> None:
    """Print the manifests that install the webhook, for `kubectl apply`.

    To upgrade, run the same command with a newer version. The manifests are those of the Helm chart with its default
    values. For any other option, use the chart.

    The command changes nothing in the cluster. If you have a kubeconfig, it must be able to read the cluster. It
    refuses to print manifests that would remove the current policy or that conflict with the existing installation,
    and it leaves out a namespace that it did not create.
    """
    if namespace in _BUILT_IN_NAMESPACES:
        raise CommandError(
            f"namespace {namespace} belongs to Kubernetes, and has other pods; "
            f"choose a namespace of its own, such as {DEFAULT_NAMESPACE}"
        )
    image = image or released_image()
    if not image:
        raise CommandError(_no_image_message())
    policy_yaml = _read_policy(policy) if policy else None
    existing = None if offline else read_existing(kubeconfig, context, namespace)
    if existing:
        kubectl = command("kubectl{}", connection_arguments(kubeconfig, context))
        _check_conflicts(existing, kubectl, has_policy=policy_yaml is not None)
        note(*_notes(existing, kubectl, pull_secrets))
    elif namespace != DEFAULT_NAMESPACE:
        note(
            f"the manifests replace the labels of namespace {namespace}, and enforce the Pod Security Standard "
            "restricted there; if it has other workloads, remove the Namespace from them"
        )
    manifests = render(
        namespace, image, policy_yaml, pull_secrets, with_namespace=not existing or existing.manages_namespace
    )
    header = f"# habitat-webhook {version_text(__version__, commit())}, printed by `{PROGRAM} install`.\n"
    echo_data(header + manifests, nl=False)


def _check_conflicts(existing: ExistingInstallation, kubectl: Quoted, *, has_policy: bool) -> None:
    """Raise CommandError if the manifests would damage the existing installation."""
    if release := existing.helm_release:
        raise CommandError(
            f"habitat-webhook is installed by the Helm release {release}, whose values these manifests would undo; "
            f"upgrade it with Helm: {DOCS_URL}/upgrade-uninstall.md#upgrade-with-helm"
        )
    if other := existing.other_namespace:
        raise CommandError(
            f"habitat-webhook is installed in namespace {other}, and a cluster can have only one installation; "
            f"add --namespace {other} to upgrade it"
        )
    if existing.has_policy and not has_policy:
        read = command("{} -n {} get configmap {}", kubectl, existing.namespace_name, POLICY_CONFIG_MAP)
        raise CommandError(
            "the cluster has a policy, which these manifests would remove. To keep it, save it, and add "
            "--policy policy.yaml:\n"
            f"  {read} -o jsonpath='{{.data.policy\\.yaml}}' > policy.yaml\n"
            "To remove it, add --offline."
        )


def _notes(existing: ExistingInstallation, kubectl: Quoted, pull_secrets: Sequence[str]) -> Iterator[str]:
    if not existing.manages_namespace:
        label = command("{} label namespace {} {}=restricted", kubectl, existing.namespace_name, ENFORCE_LABEL)
        yield (
            f"namespace {existing.namespace_name} exists, and stays as it is. The webhook injects no pods there. If it "
            f"has no other workloads, restrict it: {label}"
        )
    if existing.pull_secrets and not pull_secrets:
        yield (
            f"the installation pulls its image with the Secret {list_names(existing.pull_secrets)}; to keep that, "
            "add --pull-secret"
        )


def _no_image_message() -> str:
    revision = commit().removesuffix("-dirty")
    checkout = f"git clone {REPOSITORY} && cd {REPOSITORY.rpartition('/')[2]}"
    commit_checkout = f" && git checkout {revision}" if revision else ""
    return (
        "this command line was built from source, so it has no published image. Build one, push it to a registry "
        "that your nodes can pull from, and name it:\n"
        f"  {checkout}{commit_checkout}\n"
        "  make image PUSH=registry.example.com/habitat-webhook PLATFORM=linux/amd64\n"
        f"  {PROGRAM} install --image registry.example.com/habitat-webhook | kubectl apply -f -\n"
        f"This needs no Docker: {DOCS_URL}/install.md#the-container-image"
    )


def _read_policy(path: Path) -> str:
    """Return the text of a valid policy, and print its warnings. Raises CommandError."""
    source = source_of(path)
    with policy_errors(path):
        content = read_bytes(path)
        policy = Policy.from_bytes(content, source)
    for warning in policy.warnings:
        click.echo(escape_controls(f"warning: {source}:{warning}"), err=True)
    if len(content) > _MAX_CLIENT_SIDE_APPLY_BYTES:
        click.echo(f"note: {source} is large, so apply the manifests with `kubectl apply --server-side`", err=True)
    return policy_text(content, source)
