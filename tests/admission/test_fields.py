"""Test the warnings about fields that do not reach the service."""

from typing import Any

import pytest

from testbed.services.field_cases import CASES, ROOT
from tests.admission.workloads import SERVICE, review_workload, with_fields, workload
from webhook.common.findings.pod_warnings import PodWarning

NO_TOKEN = {"automountServiceAccountToken": False}
ITEM = {"key": "key", "path": "key"}
LOW_PORT = [{"containerPort": 80}]
PORT_SYSCTL = {"securityContext": {"sysctls": [{"name": "net.ipv4.ip_unprivileged_port_start", "value": "0"}]}}
TOKEN = {"projected": {"sources": [{"serviceAccountToken": {"path": "token"}}]}}


def secured(container: dict[str, Any] | None = None, **security: Any) -> dict[str, Any]:
    return with_fields({"securityContext": security}, securityContext=container or {})


def mounting(source: dict[str, Any], **security: Any) -> dict[str, Any]:
    """Return a workload without the usual token, whose container mounts one volume."""
    pod = NO_TOKEN | {"securityContext": security, "volumes": [{"name": "files", **source}]}
    return with_fields(pod, volumeMounts=[{"name": "files", "mountPath": "/files"}])


def capabilities(**lists: list[str]) -> dict[str, Any]:
    return {"capabilities": lists}


@pytest.mark.parametrize(
    ("manifest", "text"),
    [
        (secured(fsGroup=2000), "group 2000 of fsGroup: set runAsUser: 42, or fsGroup: 42"),
        (secured(fsGroup=0), "group 0 of fsGroup"),
        (secured({"runAsUser": 0}, runAsUser=42, fsGroup=2000), "of fsGroup"),
        (secured(capabilities(drop=["all"], add=["chown", "kill", "setgid", "setuid"]), fsGroup=2000), "of fsGroup"),
        (secured(supplementalGroups=[42, 3000]), "group 3000 of supplementalGroups: set runAsUser: 42"),
        (secured({"runAsGroup": 4000}), "group 4000 of runAsGroup"),
        (mounting({"secret": {"defaultMode": 0o440}}, fsGroup=2000), "of fsGroup"),
        (mounting({"persistentVolumeClaim": {"claimName": "files"}}, fsGroup=2000), "of fsGroup"),
        (mounting(TOKEN, fsGroup=2000), "of fsGroup"),
        (mounting(TOKEN, runAsUser=0), "only root can read the volume files: set fsGroup: 42"),
        (mounting({"secret": {"defaultMode": 0o400}}), "the volume files"),
        (mounting({"secret": {"defaultMode": 0o400, "defaultUser": 42, "items": [ITEM | {"user": 0}]}}), "files"),
        (mounting({"configMap": {"items": [ITEM, ITEM | {"mode": 0o640}]}}), "the volume files"),
        (mounting({"projected": {"defaultMode": 0o400, "sources": [{"secret": {"name": "s"}}]}}), "the volume files"),
        (secured(runAsUser=0), "only root can read its ServiceAccount's token"),
        (with_fields(securityContext=capabilities(add=["NET_BIND_SERVICE"]), ports=LOW_PORT), "ip_unprivileged"),
        (with_fields(lifecycle={"stopSignal": "SIGQUIT"}), "lifecycle.stopSignal"),
        (with_fields(env=[{"name": "PATH", "value": "/opt"}]), "env PATH"),
        (with_fields(restartPolicy="Never"), "restartPolicy does"),
        (with_fields(restartPolicy="Never", restartPolicyRules=[{"action": "Restart"}]), "restartPolicyRules"),
        (with_fields(terminationMessagePath="/message"), "terminationMessagePath"),
    ],
)
def test_field_that_does_not_reach_the_service_gets_one_complete_warning(manifest: dict[str, Any], text: str) -> None:
    [warning] = review_workload(manifest).decision.warnings
    assert text in warning
    assert not warning.endswith(("…", "..."))


@pytest.mark.parametrize(
    "manifest",
    [
        secured(fsGroup=42, supplementalGroups=[42], runAsGroup=42),
        secured(runAsGroup=0),
        secured({"runAsUser": 1000}, fsGroup=2000, supplementalGroups=[3000], runAsGroup=4000),
        secured(capabilities(drop=["ALL"]), fsGroup=2000, runAsUser=0),
        secured(capabilities(add=["NET_BIND_SERVICE"])),
        with_fields(PORT_SYSCTL, securityContext=capabilities(add=["NET_BIND_SERVICE"]), ports=LOW_PORT),
        mounting({"emptyDir": {}}, fsGroup=2000),
        mounting({}, fsGroup=2000),
        mounting({"secret": {"defaultMode": 0o644}}, fsGroup=2000),
        mounting({"secret": {"defaultMode": 0o400, "defaultUser": 42}}),
        mounting({"secret": {"defaultMode": 0o400, "items": [ITEM | {"user": 42}]}}),
        mounting({"secret": {"defaultMode": 0o400, "items": [ITEM | {"mode": 0o444}]}}),
        mounting(TOKEN),
        with_fields({"volumes": [{"name": "of-a-sidecar", "secret": {"defaultMode": 0o400}}]}),
        with_fields(terminationMessagePath="/dev/termination-log", lifecycle={"stopSignal": "SIGTERM"}, stdin=False),
        workload(annotations=SERVICE | {"habitat.sh/inject": "false"}, pod={"securityContext": {"fsGroup": 2000}}),
    ],
)
def test_pod_that_works_gets_no_warning(manifest: dict[str, Any]) -> None:
    assert review_workload(manifest).decision.warnings == ()


def test_group_of_a_data_volume_is_reported_once() -> None:
    annotations, claims = SERVICE | {"habitat.sh/data-volume": "data"}, [{"metadata": {"name": "data"}}]
    pod = {"securityContext": {"fsGroup": 2000}}
    manifest = workload("StatefulSet", annotations, pod=pod, volumeClaimTemplates=claims)
    [warning] = review_workload(manifest).decision.warnings
    assert warning.endswith("set fsGroup: 42")


@pytest.mark.parametrize("name", CASES[ROOT])
def test_warnings_agree_with_what_real_nodes_do(name: str) -> None:
    case = CASES[ROOT][name]
    decision = review_workload(with_fields(case.pod, **case.container)).decision
    codes = set(decision.warning_codes) - {kind.code for kind in PodWarning}
    assert (decision.problems, codes) == ((), {warning.code for warning in case.warnings})


@pytest.mark.parametrize(
    ("paths", "security", "is_reported"),
    [
        (["var/db"], {}, True),
        (["var/a/b"], {"readOnlyRootFilesystem": True}, True),
        (["data/db", "static/uploads"], {}, False),
        (["var/db", "var"], {}, False),
        (["var/db"], {"runAsUser": 42}, False),
        (["config/tls"], {}, False),
    ],
)
def test_folder_that_a_mount_leaves_to_root_is_reported(paths, security, is_reported):
    mounts = [{"name": "own", "mountPath": f"/hab/svc/web/{path}"} for path in paths]
    manifest = with_fields(
        {"volumes": [{"name": "own", "emptyDir": {}}]}, volumeMounts=mounts, securityContext=security
    )
    assert ("FolderLeftToRoot" in review_workload(manifest).decision.warning_codes) is is_reported


@pytest.mark.parametrize("path", ["static/theme", "data/seed.json", "var/tls"])
@pytest.mark.parametrize(("source", "read_only"), [("configMap", False), ("persistentVolumeClaim", True)])
def test_read_only_mount_below_a_folder_of_the_service_gets_no_warning(path, source, read_only):
    mount = {"name": "own", "mountPath": f"/hab/svc/web/{path}", "readOnly": read_only}
    manifest = with_fields({"volumes": [{"name": "own", source: {}}]}, volumeMounts=[mount])
    assert not review_workload(manifest).decision.warnings


@pytest.mark.parametrize(("package", "count"), [("core/vault", 0), ("core/nginx", 0), ("acme/vault", 1)])
def test_public_plan_that_runs_as_root_keeps_its_capabilities(package, count):
    manifest = with_fields(securityContext=capabilities(add=["IPC_LOCK"]))
    options = {"habitat.sh/service": package.partition("/")[2], "habitat.sh/package": package}
    manifest["spec"]["template"]["metadata"]["annotations"] |= options
    assert len(review_workload(manifest).decision.warnings) == count
