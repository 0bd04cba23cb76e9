"""Declare the options that select the rings of a cluster."""

import click

from webhook.cli.options.common import combine_options, connection_options, namespace_option, shared_rings_option

ring_options = combine_options(
    namespace_option("Namespace of the rings.  [default: that of the context]"),
    click.option("-A", "--all-namespaces", is_flag=True, help="Select the rings of all namespaces."),
    shared_rings_option(
        "Shared rings of the installation: name.namespace, separated by commas. By default, any ring may "
        "have pods in other namespaces, and pods that name a ring that is not shared are not reported."
    ),
    connection_options,
)
"""A decorator that adds the command-line options whose values are the fields of RingOptions."""
