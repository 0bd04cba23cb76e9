"""Install the product with Argo CD as the manual says, and repair a bad upgrade by the runbook, also under Helm 4."""

import contextlib
import json
import shutil
import time
from collections.abc import Callable

import yaml

from testbed.installation.chart import CHART, NAMESPACE, RELEASE, helm
from testbed.installation.manifests import Document
from testbed.manual import documented
from testbed.manual.page import files
from testbed.node.installation import Installation
from testbed.services.installation.argocd import NAMESPACE as ARGO_NAMESPACE
from testbed.services.installation.argocd import ArgoCD, running_argocd
from testbed.services.installation.limits import exclusive, reinstalled
from testbed.services.installation.readme import readme_deployment
from testbed.services.outage import SWITCHES, follow
from testbed.services.packages import REDIS
from testbed.services.results import Result
from testbed.services.scenario import Run
from testbed.services.web import requests
from testbed.services.workload import Workload, host_volumes, until

_BAD_TAG = "missing"
_SELF_HEAL_SECONDS = 15
"""Argo CD undoes an edit in 1 to 4 s."""
_REMOVE, _REVERT = "Remove the webhook configurations", "Revert a bad upgrade under Argo CD"


def _is_injected(web: Workload) -> bool:
    return all("habitat.sh/injected" in pod.raw["metadata"]["annotations"] for pod in web.pods())


def _failure_policies(run: Run) -> set[str]:
    return {entry["failurePolicy"] for entry in Installation(run.product.cluster, 0.0).configuration()["webhooks"]}


def _lose_working_pods(run: Run) -> None:
    """A bad image alone causes no outage, because the rollout keeps the old pods."""
    installation = Installation(run.product.cluster, 0.0)

    def images() -> set[str]:
        return {
            pod["spec"]["containers"][0]["image"].rpartition(":")[2] for pod in installation.pods("admission").values()
        }

    until("a pod with the bad image", lambda: _BAD_TAG in images())
    installation.kubectl("delete", "replicasets", "-l", "app.kubernetes.io/component=admission")
    until("the working pods to end", lambda: images() == {_BAD_TAG})


def _start_pods_in_outage(run: Run, web: Workload, heading: str, result: Result) -> None:
    old = {pod.uid for pod in web.pods()}
    follow(run, "Inject the workload")
    follow(run, heading)
    time.sleep(_SELF_HEAL_SECONDS)
    web.kubectl("annotate", "replicasets", "--all", f"tried-again={time.time()}", "--overwrite")
    web.wait_for_rollout()
    result.require(not old & {pod.uid for pod in web.pods()}, "the pods were not replaced")


def _require_repaired(run: Run, web: Workload, result: Result) -> None:
    web.restart()
    result.require(_is_injected(web) and _failure_policies(run) == {"Fail"}, "the webhook is still switched off")
    check = run.product.attempt("check")
    result.require(check.returncode == 0, f"check fails\n{check.stdout}")


def _helm(run: Run, name: str) -> None:
    product, web = run.product, readme_deployment(run).start()
    for heading in ("Fail open", _REMOVE):
        result, revision = Result(f"{name}/{'fail-open' if heading != _REMOVE else 'remove'}"), product.revision() or 0
        bad = ("--reuse-values", f"--set=image.tag={_BAD_TAG}", f"--namespace={NAMESPACE}")
        with requests(web) as result.traffic:
            helm("upgrade", RELEASE, str(CHART), *bad, kubeconfig=product.cluster.kubeconfig)
            _lose_working_pods(run)
            _start_pods_in_outage(run, web, heading, result)
            for _ in range(2):  # A second attempt must not bring the bad image back.
                documented.run(product.cluster, "upgrade-uninstall.md", "Roll back", revision=revision)
            product.wait_until_running()
            follow(run, "Return to normal")
            web.wait_for_rollout()
            _require_repaired(run, web, result)
        result.require_no_failed_request()
        run.record(result)


def _write(argo: ArgoCD, path: str, *documents: Document) -> None:
    (argo.repository / path).parent.mkdir(exist_ok=True)
    (argo.repository / path).write_text(yaml.safe_dump_all(json.loads(json.dumps(documents))))


def _wait_until_healthy(argo: ArgoCD, *names: str) -> None:
    until(
        f"{names} to be healthy",
        lambda: all(argo.states().get(name) == ("Synced", "Healthy") for name in names),
        poll=2,
    )


def _bootstrap(run: Run, argo: ArgoCD, image: Document, name: str) -> tuple[Workload, Callable[[str], None]]:
    """Sync the chart and an application at once. Return the web server, and a function that commits an image tag."""
    saved, cluster = files("integrations.md"), run.product.cluster
    chart = yaml.safe_load(saved["application.yaml"])
    chart["spec"]["source"]["repoURL"] = argo.url

    def commit_tag(tag: str) -> None:
        chart["spec"]["source"]["helm"]["valuesObject"]["image"] = image | {"tag": tag}
        _write(argo, "apps/habitat-webhook.yaml", chart)
        argo.commit()

    web, redis = readme_deployment(run), run.new(REDIS, "--topology=leader", "--storage=1Gi")
    run.cleanup.enter_context(host_volumes(redis, run.scratch, 0o777))
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": run.namespace}}
    namespace["metadata"]["labels"] = {"habitat.sh/injection": "enabled"}
    shutil.copytree(CHART, argo.repository / "deploy" / "chart")
    _write(argo, "shop/all.yaml", namespace, *web.manifests, *redis.manifests)
    _write(argo, "apps/shop.yaml", argo.application(run.namespace, "shop", run.namespace, "ServerSideApply=true"))
    commit_tag(image["tag"])
    with contextlib.chdir(run.scratch):
        (run.scratch / "argocd-health.yaml").write_text(saved["argocd-health.yaml"])
        documented.run(cluster, "integrations.md", "Install the chart with Argo CD")
    began = time.monotonic()
    cluster.kubectl("apply", "-f", "-", input=json.dumps(argo.application("parent", "apps", ARGO_NAMESPACE)))
    _wait_until_healthy(argo, "parent", RELEASE, run.namespace)
    result = Result(name, time.monotonic() - began)
    result.require(_is_injected(web) and _is_injected(redis), "a pod was not injected")
    result.require(not any(pod.restarts for pod in (*web.pods(), *redis.pods())), "a pod has restarted")
    run.record(result)
    return web, commit_tag


def _argo(run: Run, name: str) -> None:
    product = run.product
    image = json.loads(
        helm("get", "values", RELEASE, f"--namespace={NAMESPACE}", "-o", "json", kubeconfig=product.cluster.kubeconfig)
    )["image"]
    with reinstalled(run), contextlib.ExitStack() as cleanup:
        product.uninstall()
        cleanup.callback(
            documented.run, product.cluster, "upgrade-uninstall.md", "Uninstall with kustomize", "--ignore-not-found"
        )
        argo = cleanup.enter_context(running_argocd(product.cluster, run.evidence / "argocd"))
        web, commit_tag = _bootstrap(run, argo, image, f"{name}/new-cluster")
        for operation, heading in (*SWITCHES.items(), ("outage/remove", _REMOVE)):
            result = Result(operation.replace("outage", name))
            with requests(web) as result.traffic:
                commit_tag(_BAD_TAG)
                _lose_working_pods(run)
                follow(run, "Pause Argo CD")
                _start_pods_in_outage(run, web, heading, result)
                commit_tag(image["tag"])
                with contextlib.suppress(AssertionError):  # As the page says, it fails if no sync is running.
                    follow(run, _REVERT)
                follow(run, _REVERT, 1)
                _wait_until_healthy(argo, "parent", RELEASE)
                product.wait_until_running()
                if heading in SWITCHES.values():
                    follow(run, heading, 1)
                follow(run, "Return to normal")
                follow(run, "Pause Argo CD", 1)
                _wait_until_healthy(argo, run.namespace)
                web.wait_for_rollout()
                _require_repaired(run, web, result)
            result.require_no_failed_request()
            run.record(result)


SCENARIOS = [exclusive("helm", _helm), exclusive("argo-cd", _argo)]
