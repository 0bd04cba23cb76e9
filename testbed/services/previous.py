"""Run pods as the last release has injected them, beside those of this tree, so that one run compares both."""

import json

from testbed.installation.manifests import parse
from testbed.releases import LAST_RELEASE
from testbed.services.product import tree_of
from testbed.services.workload import Workload


def injected_by_previous(workload: Workload) -> Workload:
    """Return a workload whose template that release has injected, and that the installed webhook leaves alone."""
    product, namespace = workload.product, workload.namespace
    listed = json.dumps({"apiVersion": "v1", "kind": "List", "items": workload.manifests})
    (output,) = parse(product.run("inject", "-", f"--namespace={namespace}", tree=tree_of(LAST_RELEASE), stdin=listed))
    previous = Workload(product, namespace, output["items"])
    assert "habitat.sh/injected" in previous.annotations, f"{LAST_RELEASE} has not injected {workload.reference}"
    previous.annotations["habitat.sh/inject"] = "false"
    return previous
