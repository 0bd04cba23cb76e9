"""Follow the README and the quick start from top to bottom, and compare the output that they show."""

import contextlib
import re
from collections.abc import Iterator

from testbed.installation.chart import NAMESPACE
from testbed.installation.manifests import parse
from testbed.manual.page import files
from testbed.manual.reader import Reader
from testbed.node.cluster import NodeCluster
from testbed.node.storage import provisioning
from testbed.services.own_builder import start_builder
from testbed.services.packages import WEB
from testbed.services.results import Result
from testbed.services.scenario import Run, Scenario
from testbed.services.workload import Workload

_README = "../README.md"
_OUR_IMAGE = re.compile(r"(?<=--image )(registry.example.com/habitat-webhook|habitat-webhook:\S+)")
_NOT_RUN = ("make ", "pipx ", "kind ", "export HAB_AUTH_TOKEN")
"""The run has a cluster, the image, and the command line, and its Builder needs no token."""


def readme_deployment(run: Run) -> Workload:
    """Return the README's Deployment with an image that exists, and its Service."""
    web = Workload(run.product, run.namespace, list(parse(files(_README)["web.yaml"])))
    web.container["image"] = run.product.image(WEB["healthy"])
    return web


def _follow_readme(run: Run) -> None:
    example = parse(files(_README)["web.yaml"])[0]["spec"]["template"]["spec"]["containers"][0]["image"]
    (old_name, old_tag), (name, tag) = example.split(":"), run.product.image(WEB["healthy"]).rsplit(":", 1)
    _replay(run, _README, Reader(run.product.cluster, run.scratch / "readme", {old_name: name, old_tag: tag}))


def _follow_quick_start(run: Run) -> None:
    product, folder = run.product, run.scratch / "quick-start"
    builder = start_builder(run)
    run.cleanup.enter_context(provisioning(product.cluster, "shop", folder / "volumes"))
    reader = Reader(product.cluster, folder, {}, HAB_BLDR_URL=builder.url, XDG_CACHE_HOME=str(folder))
    _replay(run, "quick-start.md", reader)


def _replay(run: Run, page: str, reader: Reader) -> None:
    cluster, result = run.product.cluster, Result(run.scenario.name)
    [container] = cluster.get("deployment", NAMESPACE, "-n", NAMESPACE)["spec"]["template"]["spec"]["containers"]

    def revise(command: str) -> str | None:
        if command.startswith("kind load image-archive "):
            assert isinstance(cluster, NodeCluster), "the nodes of this cluster cannot load an image"
            cluster.load_image(reader.folder / command.rsplit(maxsplit=1)[-1])
        return None if command.startswith(_NOT_RUN) else _OUR_IMAGE.sub(container["image"], command)

    with _without_installation(run, reader):
        differences = reader.replay(page, revise)
    result.require(not differences, "the page shows other output than this:\n" + "\n".join(differences))
    run.record(result)


@contextlib.contextmanager
def _without_installation(run: Run, reader: Reader) -> Iterator[None]:
    run.product.uninstall()
    try:
        yield
    finally:
        reader.run(
            "kubectl delete namespace shop", "habitat-webhook uninstall | kubectl delete --ignore-not-found -f -"
        )
        run.product.uninstall()
        run.product.install()


SCENARIOS = [
    Scenario("installation/readme", ["installation/readme"], _follow_readme, exclusive=True),
    Scenario("installation/quick-start", ["installation/quick-start"], _follow_quick_start, exclusive=True),
]
