"""Tests for errors with exit status 2: invalid usage, and an API server that fails or is unreachable."""

import shlex
from pathlib import Path

import pytest

from testbed.installation.tls import CertificateFiles
from testbed.processes.command_line import SERVICE, error_message, run
from testbed.servers.apiserver import FakeApiServer, fake_api_server
from testbed.servers.scripted import Request, scripted

USAGE_ERRORS = {
    "injct": "No such command 'injct'. Did you mean 'inject'?",
    "policy tst": "No such command 'tst'. Did you mean 'test'?",
    "zzz": "No such command 'zzz'.\n",
    "annotations grup": "There is no annotation 'grup'. Did you mean 'group'?",
    "annotations zzz": "There is no annotation 'zzz'. `habitat-webhook annotations` lists them.",
    "annotations peers": "habitat.sh/peers is written by the system.",
    "annotations group -o schema": "-o schema always prints all annotations; omit group.",
    "certs dev --out x": "Specify the server with --dns NAME or --ip ADDRESS.",
    "certs dev --dns 'a b' --ip 1.2.3 --out x": "neither a DNS name nor an IP address: 'a b', '1.2.3'",
    "certs dev --dns a": "Missing option '--out'",
    "certs dev --dns a --out x --days 0": "0 is not in the range 1<=x<=3650",
    "certs dev --dns a --out file": "is a file",
    "certs dev --dns a --out file/x": "cannot use file/x: Not a directory",
    "certs status --namespace=": "the namespace is ''; allowed: the name of a namespace",
    "check --pre --try-in shop": "cannot be used with --pre",
    "completion tcsh": "'tcsh' is not one of",
    "convert - -o patch": "'patch' is not one of",
    "convert - --license yes": "'yes' is not one of",
    "explain": "Name workloads, such as deployment/web, or files; not both.",
    "explain deployment/web -f x": "Name workloads, such as deployment/web, or files; not both.",
    "explain deployment/web --offline": "deployment/web: No such file",
    "explain service/web": "'service/web' is neither a file nor a workload. Write KIND/NAME",
    "explain web": "'web' is neither a file nor a workload",
    "explain - --offline --namespace-labels=x": "'x' is not a label",
    "explain - --offline": "it has no workload to explain",
    "explain - --offline --webhooks file": "it has no webhook configuration",
    "inject": "Name a file, a directory, or - for standard input.",
    "inject --recursiv": "Did you mean '--recursive'?",
    "inject none.yaml": "none.yaml: No such file or directory",
    "inject .": "the directory has no .json, .yaml, .yml file; use -R to include subdirectories",
    "inject . -R": "the directory has no .json, .yaml, .yml file\n",
    "inject https://{}/a": "URLs are not supported; download it first: curl -fsSLO https://{}/a",
    "inject - -f -": "standard input: named twice",
    "inject - -o xml": "'xml' is not one of 'yaml', 'json', 'patch', 'diff', 'report'",
    "inject - -n 'My Shop'": "the namespace is 'My Shop'; allowed: the name of a namespace",
    "inject - --cluster-domain=": "--cluster-domain is ''; allowed: a DNS name such as cluster.local",
    "inject - --cluster-domain a..b": "--cluster-domain is 'a..b'; allowed: a DNS name",
    "inject - --shared-rings shared": "allowed: name.namespace, such as shared.infra",
    "status": "no kubeconfig at ",
    "status -n ../kube-system": "allowed: the name of a namespace",
    "status --shared-rings shared": "is not the name of a ring with its namespace",
    "status -o yaml": "is not one of",
}


@pytest.mark.parametrize("command", USAGE_ERRORS)
def test_invalid_usage_is_explained(
    command: str, nowhere: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("file").write_text(SERVICE)
    result = run(*shlex.split(command.format(nowhere)), stdin=SERVICE, KUBECONFIG="none")
    assert USAGE_ERRORS[command].format(nowhere) in error_message(result)
    assert [path.name for path in tmp_path.iterdir()] == ["file"]


NO_PODS = "you may not list the pods of namespace shop: sorry. Ask for a role that may list and watch pods and Services"


@pytest.mark.parametrize(
    ("command", "responses", "message"),
    [
        ("status", {"pods": 403}, NO_PODS),
        ("status -w", {"pods": 403}, NO_PODS),
        ("dashboard --no-open --port=0", {"pods": 403}, NO_PODS),
        ("status -A", {"pods": 403}, "or select one namespace with -n NAME"),
        ("status", {"pods": 401}, "does not accept your credential; log in again"),
        ("status", {"pods": 500}, "the API server refused to list the pods of namespace shop: GET "),
        ("status -n shpo", {}, "Error: there is no namespace shpo\n"),
        ("ring graph", {}, "no ring in namespace shop; -n NAME selects another namespace"),
        ("certs status", {"habitat-webhook-ca": 403}, "you may not read the Secrets of the certificates"),
        ("certs renew", {"habitat-webhook-ca": 500}, "500 InternalServerError: sorry"),
    ],
)
def test_api_error_is_explained(api: FakeApiServer, command: str, responses: dict[str, int], message: str) -> None:
    api.update(responses)
    assert message in error_message(api.run(*command.split()))


@pytest.mark.parametrize("command", ["status", "check", "certs status"])
def test_unreachable_api_server_is_explained(command: str, nowhere: str, tmp_path: Path) -> None:
    with scripted(Request.hang_up) as server:
        file = server.kubeconfig(tmp_path / "config")
        message = error_message(run(*command.split(), "--kubeconfig", file))
    assert f"cannot reach the API server at {server.url}: it closed the connection" in message
    assert "`kubectl cluster-info` needs the same connection" in message
    file.write_text(file.read_text().replace(server.url, f"http://{nowhere}"))
    assert ": connection refused. Check that the cluster runs" in error_message(
        run(*command.split(), "--kubeconfig", file)
    )


def test_unverified_certificate_is_reported_once(tmp_path: Path) -> None:
    tls = CertificateFiles(tmp_path)
    tls.issue()
    with fake_api_server(tmp_path, tls) as api:
        file = api.kubeconfig
        file.write_text(file.read_text().replace(f"certificate-authority: {tls.ca}", "insecure-skip-tls-verify: true"))
        result = api.run("status")
    assert len(api.requests) > 3
    assert result.stderr == f"warning: the certificate of {api.url} is not verified (insecure-skip-tls-verify)\n"
