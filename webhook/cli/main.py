"""The command line `habitat-webhook`, which kubectl also runs as its plugin `kubectl habitat`."""

import errno
import os
import sys
from pathlib import Path

import click

from webhook import __version__
from webhook.cli.errors import ErrorExit
from webhook.cli.group import LazyGroup
from webhook.common.runtime.platform import is_closed_pipe, use_unix_output
from webhook.common.text import PROGRAM

_PLUGIN_EXECUTABLE = "kubectl-habitat"
_NO_ROOM = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)

_SECTIONS = {
    "Write and check manifests": {
        "playground": (
            "webhook.cli.commands.playground:playground",
            "Try the webhook in a browser, without a cluster.",
        ),
        "new": ("webhook.cli.commands.new.command:new", "Print a Deployment and a Service for a Habitat package."),
        "convert": (
            "webhook.cli.commands.convert:convert",
            "Convert the archived operator's Habitat objects to plain workloads.",
        ),
        "annotations": (
            "webhook.cli.commands.annotations:explain_annotations",
            "List all annotations, or explain one.",
        ),
        "inject": (
            "webhook.cli.commands.inject:inject",
            "Check manifests, and print them as the webhook would change them.",
        ),
        "uninject": ("webhook.cli.commands.uninject:uninject", "Remove an injection from manifests."),
    },
    "Find out what is wrong": {
        "explain": (
            "webhook.cli.commands.explain:explain",
            "Explain whether and why a workload is injected, or what a code means.",
        ),
        "status": ("webhook.cli.commands.status:status", "Show the rings of a cluster and their problems."),
        "dashboard": ("webhook.cli.commands.dashboard:dashboard", "Show a live view of the rings in a browser."),
        "doctor": ("webhook.cli.commands.doctor:doctor", "Find problems with pods and workloads in a cluster."),
        "check": ("webhook.cli.commands.check:check", "Check whether the installation in a cluster works."),
    },
    "Operate rings": {
        "switchover": ("webhook.cli.commands.switchover:switchover", "Move the leader of a group to another pod."),
        "ring": (
            "webhook.cli.commands.ring.group:ring",
            "Draw the peers of a ring, or delete the Services and Secrets of empty rings.",
        ),
    },
    "Build and update images": {
        "image": ("webhook.cli.commands.image.command:image", "Build a container image from a Habitat package."),
        "outdated": (
            "webhook.cli.commands.outdated:outdated",
            "Compare images with the Builder channels that they follow.",
        ),
    },
    "Manage the installation": {
        "install": ("webhook.cli.commands.install:install", "Print the manifests that install or upgrade the webhook."),
        "uninstall": (
            "webhook.cli.commands.uninstall:uninstall",
            "Print the objects to delete when you uninstall the webhook.",
        ),
        "policy": ("webhook.cli.commands.policy.group:policy", "Check, explain, and test a policy."),
        "certs": ("webhook.cli.commands.certs.group:certs", "Show and renew the webhook's certificates."),
    },
    "Run in the installation's pods": {
        "serve": ("webhook.cli.commands.serve:serve", "Run the admission webhook."),
        "controller": (
            "webhook.cli.commands.controller:controller",
            "Run the controller that manages rings and certificates.",
        ),
        "image-builder": (
            "webhook.cli.commands.image_builder:image_builder",
            "Build missing images for the controller.",
        ),
    },
    "Other commands": {
        "completion": ("webhook.cli.commands.completion:completion", "Print the completion script for a shell."),
        "version": ("webhook.cli.commands.version:version", "Show the client and server versions."),
    },
}

_EPILOG = """\b
Examples:
  habitat-webhook inject deployment.yaml --diff
  habitat-webhook explain deployment/web -n shop
  habitat-webhook check

Use "habitat-webhook COMMAND --help" for more information about a command.
"""


@click.group(
    cls=LazyGroup,
    sections=_SECTIONS,
    epilog=_EPILOG,
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
)
@click.version_option(__version__, "--version", prog_name=PROGRAM, message="%(prog)s %(version)s")
def cli() -> None:
    """Run plain Kubernetes workloads under the Chef Habitat Supervisor.

    Label a namespace habitat.sh/injection=enabled, and add the annotation habitat.sh/service to the pod template of a
    Deployment. Its pods then join a Habitat ring. Their image must contain Habitat.
    """


def program_name(started_as: str) -> str:
    """Return the name to show in help and errors, which is `kubectl habitat` if kubectl started the program."""
    name = Path(started_as).name.removesuffix(".exe").removesuffix(".py").replace("_", "-")
    return "kubectl habitat" if name == _PLUGIN_EXECUTABLE else PROGRAM


def main() -> None:
    """Run the command line."""
    use_unix_output()
    try:
        # Click would replace `*`, `$NAME`, and `%NAME%` in all arguments on Windows, including the values of settings.
        cli.main(prog_name=program_name(sys.argv[0]), windows_expand_args=False)
    except OSError as error:
        if error.errno not in _NO_ROOM and not is_closed_pipe(error):
            raise
        # Python would try to write the rest of its buffer when it exits.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        if is_closed_pipe(error):
            sys.exit(1)  # as click does on Unix
        problem = f"cannot write {error.filename or 'the output'}: {error.strerror}"
        click.echo(f"Error: {problem}. The output is incomplete: free some space, and try again", err=True)
        sys.exit(ErrorExit.exit_code)
