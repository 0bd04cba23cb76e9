"""Sample workloads as the API server sends them, most of which cause a warning or a problem.

CASES are applied by the real kubectl, whose output is kept in tests/admission/texts/.
"""

from __future__ import annotations

import copy
from typing import Any

from testbed.controlplane.manifests import PODS, template
from testbed.installation.manifests import parse
from testbed.samples.reviews import encode_json, review
from webhook.admission.decision import ReviewResponse
from webhook.admission.request import parse_workload_review
from webhook.admission.workloads import validate_workload
from webhook.annotations.context import InjectionContext
from webhook.inject import EngineSettings

ENABLED = {"habitat.sh/injection": "enabled"}
SERVICE = {"habitat.sh/service": "web", "habitat.sh/license": "accept-no-persist"}
STATEFUL_LEADER = SERVICE | {"habitat.sh/topology": "leader"}
LEADER = STATEFUL_LEADER | {"habitat.sh/stateless": "true"}


def workload(
    kind: str = "Deployment",
    annotations: dict[str, str] | None = None,
    *,
    own: dict[str, str] | None = None,
    **spec: Any,
) -> dict[str, Any]:
    """Return a workload. `annotations` go on its pod template, `own` on the workload itself, and `spec` in its spec."""
    manifest = copy.deepcopy(PODS[kind][0])
    manifest["metadata"] = {"name": "web", "annotations": own or {}}
    restart = "Never" if kind in ("Job", "CronJob") else "Always"
    pod_template = template(SERVICE if annotations is None else annotations, restart=restart)
    pod_template["spec"] |= spec.pop("pod", {})
    holder = manifest["spec"]["jobTemplate"]["spec"] if kind == "CronJob" else manifest["spec"]
    holder["template"] = pod_template
    manifest["spec"] |= spec
    return manifest


def review_workload(manifest: dict[str, Any], *, before: dict[str, Any] | None = None, **labels: str) -> ReviewResponse:
    """Review a workload in a namespace with these labels. `before` is its previous version."""
    body = encode_json(review(manifest, operation="UPDATE" if before else "CREATE", oldObject=before))
    request = parse_workload_review(body)
    context = InjectionContext(
        request.namespace, claim_templates=request.claim_templates, namespace_labels=labels or ENABLED
    )
    return validate_workload(request, context)


def warnings_at_apply(manifests: str) -> list[str]:
    """Return the warnings about the workloads among some manifests, in a namespace that is enabled."""
    warnings: list[str] = []
    for document in parse(manifests):
        if document["kind"] in ("Deployment", "StatefulSet"):
            request = parse_workload_review(encode_json(review(document, operation="CREATE")))
            context = InjectionContext(
                request.namespace,
                claim_templates=request.claim_templates,
                namespace_labels=ENABLED,
                settings=EngineSettings(shared_rings=frozenset({"shared.habitat-infra"})),
            )
            warnings += validate_workload(request, context).decision.warnings
    return warnings


INVALID = SERVICE | {"habitat.sh/topology": "cluster", "habitat.sh/group": "a b"}

CASES: dict[str, dict[str, Any]] = {
    "a valid workload": workload(),
    "invalid annotations": workload(annotations=INVALID),
    "invalid annotations in a cron job": workload("CronJob", INVALID),
    "an invalid Secret name": workload(annotations=SERVICE | {"habitat.sh/config-secret": "Web_Config"}),
    "annotated on the workload": workload(annotations={}, own=STATEFUL_LEADER),
    "an unknown annotation": workload(annotations=SERVICE | {"habitat.sh/topologie": "leader"}),
    "no service named": workload(annotations={"habitat.sh/servce": "web", "habitat.sh/group": "blue"}),
    "a leader whose update stops half": workload(
        annotations=LEADER, replicas=4, strategy={"rollingUpdate": {"maxUnavailable": "50%"}}
    ),
    "a leader with a custom key": workload("StatefulSet", LEADER | {"habitat.sh/ring-key": "ours"}, replicas=3),
    "a leader that can lose data": workload(annotations=STATEFUL_LEADER, replicas=3),
    "a plan that fails as a leader group": workload(
        annotations=STATEFUL_LEADER | {"habitat.sh/service": "mysql", "habitat.sh/package": "core/mysql"}, replicas=3
    ),
    "a claim that is not mounted": workload(
        annotations=STATEFUL_LEADER | {"habitat.sh/checks-replication": "true"},
        pod={"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]},
    ),
    "a leader with a gateway token": workload(annotations=LEADER | {"habitat.sh/gateway-auth-secret": "t"}, replicas=3),
    "a leader with its own key": workload(annotations=LEADER | {"habitat.sh/ring-key": "ours"}, replicas=3),
    "a job": workload("Job"),
    "too little time to stop": workload("StatefulSet", pod={"terminationGracePeriodSeconds": 5}),
    "an image of another package": workload(
        pod={"containers": [{"name": "web", "image": "registry.example.com:5000/acme/billing:1.3.2-20261020083000"}]}
    ),
    "no license": workload(annotations={"habitat.sh/service": "web"}),
    "a flag that overrides an annotation": workload(
        annotations=SERVICE | {"habitat.sh/group": "blue"},
        pod={"containers": [{"name": "web", "image": "i", "args": ["--group=green"]}]},
    ),
    "a time window without times": workload(
        own={"habitat.sh/follow": "stable", "habitat.sh/follow-window": "Mon-Fri Europe/Berlin"}
    ),
    "an image that changes": workload(annotations=SERVICE | {"habitat.sh/update-strategy": "at-once"}),
}
