"""Read the labels and annotations of namespaces."""

from collections.abc import Collection

from webhook.diagnosis.cluster.reads import Reads
from webhook.diagnosis.explain.resources import NAMESPACE
from webhook.inject.namespaces import Namespace


def read_namespaces(reads: Reads, names: Collection[str]) -> dict[str, Namespace]:
    """Return those of some namespaces that exist and can be read."""
    found = reads.find(NAMESPACE, (("", name) for name in names), Namespace.from_object, metadata_only=True)
    return {name: namespace for (_, name), namespace in found.items() if namespace}
