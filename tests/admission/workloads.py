"""Sample workloads as the API server sends them, most of which cause a warning or a problem.

CASES are applied by the real kubectl, whose output is kept in tests/admission/texts/.
"""

import copy
import re
from collections.abc import Iterator
from typing import Any

from testbed.controlplane.manifests import PODS, template
from testbed.installation.manifests import parse
from testbed.samples.reviews import encode_json, review
from webhook.admission.decision import ReviewResponse
from webhook.admission.request import parse_workload_review
from webhook.admission.workloads import validate_workload
from webhook.inject.annotations.context import EngineSettings, InjectionContext

ENABLED = {"habitat.sh/injection": "enabled"}
SERVICE = {"habitat.sh/service": "web", "habitat.sh/license": "accept-no-persist"}
WITHOUT_SHELL = {"habitat.sh/entrypoint": "custom", "habitat.sh/gateway-auth": "none"}
OWN_COMMAND = {"name": "mysql", "image": "core/mysql", "command": ["/start"]}
MYSQL = SERVICE | {"habitat.sh/service": "mysql", "habitat.sh/package": "core/mysql"}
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


def as_rollout(deployment: dict[str, Any], **strategy: Any) -> dict[str, Any]:
    """Return a Deployment as an Argo Rollout. By default, it is a canary with the same rolling update."""
    canary = {"canary": deployment["spec"].get("strategy", {}).get("rollingUpdate", {})}
    spec = deployment["spec"] | {"strategy": strategy or canary}
    return deployment | {"apiVersion": "argoproj.io/v1alpha1", "kind": "Rollout", "spec": spec}


def with_fields(pod: dict[str, Any] | None = None, **container: Any) -> dict[str, Any]:
    """Return a Deployment with these fields in its pod's spec, and in its container."""
    return workload(pod={"containers": [{"name": "web", "image": "i", **container}], **(pod or {})})


def review_workload(
    manifest: dict[str, Any],
    *,
    before: dict[str, Any] | None = None,
    settings: EngineSettings | None = None,
    **labels: str,
) -> ReviewResponse:
    """Review a workload in a namespace with these labels. `before` is its previous version."""
    body = encode_json(review(manifest, operation="UPDATE" if before else "CREATE", oldObject=before))
    request = parse_workload_review(body)
    context = InjectionContext(
        request.namespace,
        claim_templates=request.claim_templates,
        namespace_labels=labels or ENABLED,
        settings=settings or EngineSettings(),
    )
    return validate_workload(request, context)


def stateful_set(changes: dict[str, str] | None = None, **spec: Any) -> dict[str, Any]:
    """Return a leader group of three with its data on claims. `changes` has annotations without their prefix.

    An empty value removes the annotation.
    """
    settings = {"checks-replication": "true", "data-volume": "data", **(changes or {})}
    annotations = STATEFUL_LEADER | {f"habitat.sh/{name}": value for name, value in settings.items()}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claims = [{"metadata": {"name": name}, "spec": claim} for name in ("data", "other")]
    spec = {"replicas": 3, "volumeClaimTemplates": claims, **spec}
    return workload("StatefulSet", {key: value for key, value in annotations.items() if value}, **spec)


def clustered(package: str = "acme/web", changes: dict[str, str] | None = None, **spec: Any) -> dict[str, Any]:
    """Return three standalone members with names and claims."""
    shape = {"service": package.partition("/")[2], "package": package, "topology": "", "resolve-members": "true"}
    spec = {"serviceName": "web-members", "podManagementPolicy": "Parallel", **spec}
    return stateful_set(shape | (changes or {}), **spec)


def postgresql(changes: dict[str, str] | None = None, secret: str = "passwords", **spec: Any) -> dict[str, Any]:
    """Return a group with the parts by which the webhook recognizes our hooks."""
    mount = {"name": "password", "mountPath": "/run/secrets/postgresql"}
    container = {"name": "db", "image": "core/postgresql15", "args": ["--config-from=/hooks"], "volumeMounts": [mount]}
    pod = {"containers": [container], "volumes": [{"name": "password", "secret": {"secretName": secret}}]}
    return stateful_set({"service": "postgresql15", **(changes or {})}, pod=pod, **spec)


def with_debug(value: str, entry: str = "debug=DEBUG") -> dict[str, Any]:
    container = {"name": "web", "image": "i", "env": [{"name": "DEBUG", "value": value}]}
    return workload(annotations=SERVICE | {"habitat.sh/config-from-env": entry}, pod={"containers": [container]})


def waiting_for_ring(options=None, **container):
    manifest = with_fields(**container)
    metadata, options = manifest["spec"]["template"]["metadata"], {"wait-for-ring": "true"} | (options or {})
    metadata["annotations"] = metadata["annotations"] | {f"habitat.sh/{name}": value for name, value in options.items()}
    return manifest


def warnings_at_apply(manifests: str) -> list[str]:
    """Return the warnings about the workloads among some manifests, and what refuses them, in an enabled namespace.

    Each workload is created, and then applied again, scaled, and given another image.
    """
    warnings: dict[str, None] = {}
    for document in parse(manifests):
        if document["kind"] in ("Deployment", "StatefulSet"):
            for manifest, before in ((document, None), *((edited, document) for edited in _everyday_edits(document))):
                body = review(manifest, operation="UPDATE" if before else "CREATE", oldObject=before)
                request = parse_workload_review(encode_json(body))
                context = InjectionContext(
                    request.namespace,
                    claim_templates=request.claim_templates,
                    namespace_labels=ENABLED,
                    settings=EngineSettings(shared_rings=frozenset({"shared.habitat-infra"})),
                )
                decision = validate_workload(request, context).decision
                warnings |= dict.fromkeys((*decision.problems, *decision.warnings))
    return list(warnings)


def _everyday_edits(document: dict[str, Any]) -> Iterator[dict[str, Any]]:
    yield document
    for replicas in (0, document["spec"].get("replicas", 1) + 2):
        yield document | {"spec": document["spec"] | {"replicas": replicas}}
    released = copy.deepcopy(document)
    template = released["spec"]["template"]
    target = template["metadata"].get("annotations", {}).get("habitat.sh/container")
    for container in template["spec"]["containers"]:
        if target in (None, container["name"]):  # A release in a sidecar's tag would make it a Habitat image.
            container["image"] = re.sub(r"(-[0-9]{14})?$", "-20270101000000", container["image"], count=1)
    yield released


INVALID = SERVICE | {"habitat.sh/topology": "cluster", "habitat.sh/group": "a b"}

CASES: dict[str, dict[str, Any]] = {
    "a valid workload": workload(),
    "a mesh": workload(
        annotations=SERVICE | WITHOUT_SHELL | {"linkerd.io/inject": "enabled", "habitat.sh/ready-port": "8080"},
        pod={"containers": [OWN_COMMAND]},
    ),
    "invalid annotations": workload(annotations=INVALID),
    "invalid annotations in a cron job": workload("CronJob", INVALID),
    "an invalid Secret name": workload(annotations=SERVICE | {"habitat.sh/config-secret": "Web_Config"}),
    "annotated on the workload": workload(annotations={}, own=STATEFUL_LEADER),
    "an unknown annotation": workload(annotations=SERVICE | {"habitat.sh/topologie": "leader"}),
    "a misspelled prefix": workload(annotations=SERVICE | {"habitat.io/topology": "leader"}),
    "a bind with a dot": workload(
        annotations=SERVICE | {"habitat.sh/bind": "backend:service.api", "habitat.sh/ring": "api"}
    ),
    "no service named": workload(annotations={"habitat.sh/servce": "web", "habitat.sh/group": "blue"}),
    "a leader whose update stops half": workload(
        annotations=LEADER, replicas=4, strategy={"rollingUpdate": {"maxUnavailable": "50%"}}
    ),
    "a leader with a custom key": workload("StatefulSet", LEADER | {"habitat.sh/ring-key": "ours"}, replicas=3),
    "a leader that can lose data": workload(annotations=STATEFUL_LEADER, replicas=3),
    "a plan that fails as a leader group": workload(
        annotations=STATEFUL_LEADER | MYSQL | {"habitat.sh/shutdown-timeout": "60"}, replicas=3
    ),
    "a claim that is not mounted": workload(
        annotations=STATEFUL_LEADER | {"habitat.sh/checks-replication": "true"},
        pod={"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]},
    ),
    "a leader with a gateway token": workload(annotations=LEADER | {"habitat.sh/gateway-auth-secret": "t"}, replicas=3),
    "a leader with its own key": workload(annotations=LEADER | {"habitat.sh/ring-key": "ours"}, replicas=3),
    "a claim in a rolling update": workload(annotations=SERVICE | {"habitat.sh/data-claim": "data"}, replicas=1),
    "claims that scaling deletes": stateful_set(persistentVolumeClaimRetentionPolicy={"whenScaled": "Delete"}),
    "a rollout that stops all copies": workload(
        annotations=STATEFUL_LEADER | {"habitat.sh/checks-replication": "true"},
        replicas=3,
        strategy={"type": "Recreate"},
    ),
    "one pod that waits for a follower": postgresql(replicas=1),
    "a peer without a key": workload(annotations=SERVICE | {"habitat.sh/peer": "10.0.0.1"}),
    "false as a text": with_debug("false"),
    "data in var": clustered("core/dex", replicas=1),
    "a cluster without names": clustered("core/etcd", {"resolve-members": ""}),
    "members that start in order": clustered("core/etcd", podManagementPolicy="OrderedReady"),
    "args of an old compose file": with_fields(args=["start", "acme/web", "-A"]),
    "a job": workload("Job"),
    "configuration in toml 1 1": workload(annotations=SERVICE | {"habitat.sh/config": "a = {b = 1,}"}),
    "a run hook without exec": workload(annotations=MYSQL | WITHOUT_SHELL, pod={"containers": [OWN_COMMAND]}),
    "too little time to stop": workload("StatefulSet", pod={"terminationGracePeriodSeconds": 5}),
    "an image of another package": workload(
        pod={"containers": [{"name": "web", "image": "registry.example.com:5000/acme/billing:1.3.2-20261020083000"}]}
    ),
    "a group that the service does not get": workload(pod={"securityContext": {"fsGroup": 2000}}),
    "a token that only root can read": workload(pod={"securityContext": {"runAsUser": 0}}),
    "capabilities that do not fit": with_fields(
        securityContext={"capabilities": {"add": ["IPC_LOCK"], "drop": ["KILL"]}}
    ),
    "a volume below var": with_fields(
        {"volumes": [{"name": "db", "emptyDir": {}}]}, volumeMounts=[{"name": "db", "mountPath": "/hab/svc/web/var/db"}]
    ),
    "a short startup probe": waiting_for_ring(startupProbe={"tcpSocket": {"port": 80}}),
    "standard input": with_fields(stdin=True),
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

EDITS: dict[str, dict[str, Any]] = {
    "another ring": stateful_set({"ring": "payments"}),
    "another topology": stateful_set({"topology": "standalone"}),
    "another volume": stateful_set({"data-volume": "other"}),
    "no more injection": stateful_set({"inject": "false"}),
    "a pod becomes a group": stateful_set(),
    "fewer members": clustered("core/etcd"),
    "another password": postgresql(secret="passwords-6k2t9h"),
}
"""Later versions of `stateful_set()`, or of their entry in ORIGINALS."""

ORIGINALS = {
    "a pod becomes a group": stateful_set({"topology": "standalone"}, replicas=1),
    "fewer members": clustered("core/etcd", replicas=5),
    "another password": postgresql(),
}
