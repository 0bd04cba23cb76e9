"""Check that every workload in the README, the manual, and the examples is one that we would run.

That includes the manifests that the documented `habitat-webhook new` commands print.
"""

import functools
import re
import shlex
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from click.testing import Result

from testbed.controlplane.client import Cluster
from testbed.installation.manifests import DEPLOY, as_text, install, named, parse
from testbed.manual.page import DOCS, commands, files
from testbed.processes.command_line import inject, parse_yaml_stream, run
from testbed.samples.ring_pods import stored
from testbed.servers.apiserver import FakeApiServer, fake_api_server
from testbed.servers.builder import fake_builder
from testbed.services.replication import READY_COMMAND
from tests.admission.workloads import warnings_at_apply
from webhook.common.findings.ring_codes import RingCode
from webhook.common.names.rings import Ring
from webhook.common.objects.selectors import parse_selector
from webhook.common.plans.catalog import find_plan
from webhook.rings.core import service
from webhook.rings.reporting import service_state

README = DOCS.parent / "README.md"
PAGES = [README, *sorted(DOCS.rglob("*.md"))]
EXAMPLES = DEPLOY / "examples"
FROM_COMPOSE = EXAMPLES / "from-compose"
WORKLOADS = ("Deployment", "StatefulSet")
RISKS = {kind.code for kind in (RingCode.NO_HEALTH_CHECK, RingCode.DATA_AT_RISK, RingCode.NO_BUDGET)}
REDIS_DEFAULTS = 'port = 6379\nprotected-mode = "yes"\nmin-slaves-to-write = false'
"""These are from redis/default.toml in habitat-sh/core-plans. That plan has no hooks."""
WEB_PLAN = 'pkg_exposes=(port)\npkg_binds_optional=([database]="port")'


def sources() -> Iterator[tuple[str, str]]:
    """Yield the name and the text of each manifest, and of each command that prints one for a package in Builder."""
    folders = (EXAMPLES, EXAMPLES / "orders", EXAMPLES / "integrations", FROM_COMPOSE)
    for path in sorted(path for folder in folders for path in folder.glob("*.yaml")):
        if re.search(rf"^kind: ({'|'.join(WORKLOADS)})$", path.read_text(), re.MULTILINE):
            yield path.name, path.read_text()
    for page in PAGES:
        blocks = re.findall(r"^```yaml\n(.*?)^```", page.read_text(), re.MULTILINE | re.DOTALL)
        lines = [line for section in commands(str(page)).values() for line in section]
        printed = [line for line in lines if line.startswith("habitat-webhook new core/")]
        for number, text in enumerate([*(block for block in blocks if "apiVersion: apps/v1" in block), *printed]):
            yield f"{page.name}-{number}", text


SOURCES = dict(sources())


@pytest.fixture
def api(tmp_path: Path) -> Iterator[FakeApiServer]:
    with fake_api_server(tmp_path) as server:
        yield server


@functools.cache
def manifest(name: str) -> str:
    """Return the YAML of a source. A command is run with a stand-in for Builder."""
    if not SOURCES[name].startswith("habitat-webhook "):
        return SOURCES[name]
    result = run_new(SOURCES[name])
    assert "protected mode" not in result.stderr
    return result.stdout


def run_new(line: str) -> Result:
    _, *words = shlex.split(line)
    end = next((index for index, word in enumerate(words) if word in ("|", ">")), len(words))
    with fake_builder() as builder:
        builder.publish("core/redis/8.2.1/20261102120000", "pkg_exposes=(port)", REDIS_DEFAULTS, (6379,))
        builder.publish("core/postgresql15/15.8/20261102120000", "pkg_exposes=(port)", "port = 5432", (5432,))
        builder.publish("core/etcd/3.4.0/20261102120000", "pkg_exposes=(port)", "port = 2379", (2379,))
        builder.publish("core/consul/1.10.4/20261102120000", "pkg_exposes=(port)", "port = 8500", (8500,))
        builder.publish("core/elasticsearch/6.8.23/20261102120000", "pkg_exposes=(port)", "port = 9200", (9200,))
        builder.publish("core/rabbitmq/3.11.11/20261102120000", "pkg_exposes=(port)", "port = 5672", (5672,))
        builder.publish("acme/web/1.0.0/20261102120000", WEB_PLAN, "port = 8080\nworkers = 2", (8080,))
        result = run(*words[:end], "--offline", "--assume-new", HAB_BLDR_URL=builder.url)
    assert result.exit_code == 0, result.stderr
    return result


def in_shop(name: str) -> list[dict[str, Any]]:
    """Return the namespaced objects of a source, moved to the namespace `shop`."""
    documents = [document for document in parse(manifest(name)) if document["kind"] != "Namespace"]
    return [document | {"metadata": document["metadata"] | {"namespace": "shop"}} for document in documents]


def running_pods(workload: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield the Ready pods of an injected workload."""
    owner, template = workload["metadata"]["name"], workload["spec"]["template"]
    for number in range(workload["spec"].get("replicas", 1)):
        metadata = template["metadata"] | {"name": f"{owner}-{number}", "namespace": "shop"}
        claims = [claim["metadata"]["name"] for claim in workload["spec"].get("volumeClaimTemplates", ())]
        volumes = [{"name": claim, "persistentVolumeClaim": {"claimName": f"{claim}-{number}"}} for claim in claims]
        spec = template["spec"] | {"volumes": [*template["spec"].get("volumes", ()), *volumes]}
        pod = stored({"metadata": metadata, "spec": spec}, f"10.0.0.{number + 1}", owner=owner, node=f"node-{number}")
        [status] = pod["status"]["containerStatuses"]
        pod["status"]["containerStatuses"] = [status | {"name": container["name"]} for container in spec["containers"]]
        yield pod


def risks(documents: list[dict[str, Any]], api: FakeApiServer) -> set[str]:
    """Return the risks that `status` finds in the pods of these objects, if their packages have no hooks."""
    injected = inject(as_text(documents), "--shared-rings=shared.habitat-infra")
    assert injected.exit_code == 0, injected.stderr
    budgets = [document for document in documents if document["kind"] == "PodDisruptionBudget"]
    found = set()
    for workload in (item for item in parse_yaml_stream(injected.stdout) if item["kind"] in WORKLOADS):
        labels = workload["spec"]["template"]["metadata"]["labels"]
        group = f"{labels['habitat.sh/service']}.{labels['habitat.sh/group']}"
        ring = Ring.from_label(labels.get("habitat.sh/ring", "default"), "shop")
        api[f"secrets/{ring.key_secret_in('shop')}"] = {"metadata": {}}
        volumes = workload["spec"]["template"]["spec"].get("volumes", ())
        paths = [item["path"] for volume in volumes for item in volume.get("configMap", {}).get("items", ())]
        mounted_hooks = frozenset(path.removeprefix("hooks/") for path in paths if path.startswith("hooks/"))
        state = service_state.to_text({group: service_state.GroupSummary(mounted_hooks)})
        services = [service.with_annotation(service.desired_service(ring), service.SERVICE_STATE, state)]
        api.update({"pods": list(running_pods(workload)), "services": services, "poddisruptionbudgets": budgets})
        report = api.json("status")
        pods = [*report["outside"], *(pod for part in report["rings"] for pod in part["pods"])]
        assert {pod["state"] for pod in pods} == {"running"}
        found |= {finding["code"] for part in (report, *report["rings"]) for finding in part["findings"]}
    return found & RISKS


def warnings_about_two_more_pods(source: str) -> list[str]:
    if "--clustered" in source:
        size = 4 if "--replicas 4" in source else 3
        advice = "also add or remove these members with the service's own tools"
        return [f"replicas changes from {size} to {size + 2}: {advice}"]
    if "new core/rabbitmq" in source:
        return ["ClusterPlanFails"]
    return []


@pytest.mark.parametrize("name", SOURCES)
def test_manifest_gets_no_warning_and_has_no_risk(name: str, api: FakeApiServer) -> None:
    assert warnings_at_apply(manifest(name)) == warnings_about_two_more_pods(SOURCES[name])
    strict = inject(manifest(name), "-o", "report", "--strict", "--shared-rings=shared.habitat-infra")
    assert strict.exit_code == 0, strict.output
    assert risks(in_shop(name), api) == set()


def test_other_lines_of_new_print_manifests_that_pass_strict() -> None:
    """These are the examples in the help, and the lines for a local build, for which a published package stands in."""
    in_help = re.findall(r"^ +(habitat-webhook new .*)", run("new", "--help").stdout, re.MULTILINE)
    in_manual = [line for page in PAGES for section in commands(str(page)).values() for line in section]
    local = [line for line in in_manual if line.startswith("habitat-webhook new results/")]
    assert in_help
    for line in (line for line in (*in_help, *local) if "--defaults" not in line):
        result = inject(run_new(line.replace("results/", "acme/web")).stdout, "-o", "report", "--strict")
        assert result.exit_code == 0, (line, result.output)


def test_risks_of_an_unprotected_leader_group_are_found(api: FakeApiServer) -> None:
    deployment, _budget = in_shop("leader.yaml")
    [container] = deployment["spec"]["template"]["spec"]["containers"]
    del container["readinessProbe"], container["ports"]
    assert risks([deployment], api) == RISKS


@pytest.mark.parametrize("name", [name for name in SOURCES if not (EXAMPLES / name).exists()])
def test_manifest_of_a_page_is_accepted_by_an_api_server(name: str, cluster: Cluster) -> None:
    """tests/demo/test_deploy.py does the same for the files directly in deploy/examples."""
    documents = in_shop(name)
    assert documents
    assert cluster.objections(*documents) == []


@pytest.mark.parametrize(
    "name", [name for name, text in SOURCES.items() if "core/redis" in text and re.search("topology:? leader", text)]
)
def test_redis_group_replicates_and_refuses_writes_when_cut_off(name: str) -> None:
    """An example has the readiness command with which `make test-services` measures, and `new` has that of the plan."""
    template = next(document["spec"]["template"] for document in in_shop(name) if document["kind"] in WORKLOADS)
    annotations, [container] = template["metadata"]["annotations"], template["spec"]["containers"]
    config = tomllib.loads(annotations.get("habitat.sh/config", ""))
    assert config.get("min-slaves-to-write") == (None if "--replicas 1 " in SOURCES[name] else 1)
    assert config.get("protected-mode") == "no" or "habitat.sh/config-secret" in annotations
    plan = find_plan("core/redis")
    assert plan is not None
    assert container["readinessProbe"]["exec"]["command"][-1] in (
        READY_COMMAND,
        plan.leader.ready_command,
    )


def test_sources_include_the_readme_and_the_quick_start() -> None:
    assert {"README.md-0", "redis.md-0", "quick-start.md-0"} <= SOURCES.keys()


@pytest.mark.parametrize(
    ("namespace", "labels", "ports"),
    [
        ("shop", {"habitat.sh/service": "redis"}, {9638, 6379, 5432, 8080}),
        ("shop", {}, {6379, 5432, 8080}),
        ("habitat-webhook", None, {9631, 9638, 9639, 6379, 5432, 8080}),
        ("other", {"habitat.sh/service": "redis"}, set()),
    ],
    ids=["member", "client", "controller", "stranger"],
)
def test_network_policy_admits_what_each_pod_needs(namespace: str, labels: dict | None, ports: set[int]) -> None:
    text = files("rings.md")["ingress.yaml"]
    if labels is None:
        labels = named(install(), "Deployment", "habitat-webhook-controller")["spec"]["template"]["metadata"]["labels"]

    def admits(peer: dict[str, Any]) -> bool:
        name, pods = "kubernetes.io/metadata.name", parse_selector(peer["podSelector"])
        namespaces = peer.get("namespaceSelector", {"matchLabels": {name: "shop"}})
        return parse_selector(namespaces).matches({name: namespace}) and pods.matches(labels)

    rules = [rule for rule in parse(text)[0]["spec"]["ingress"] if any(map(admits, rule["from"]))]
    assert {port["port"] for rule in rules for port in rule["ports"]} == ports


@pytest.mark.parametrize("name", ["egress.yaml", "members.yaml"])
@pytest.mark.parametrize(("namespace", "port"), [("kube-system", 53), ("openshift-dns", 5353)])
def test_egress_policy_allows_dns(name: str, namespace: str, port: int) -> None:
    text = (EXAMPLES / "network-policies" / name).read_text()
    dns = [{"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}}}]
    ports = [each for rule in parse(text)[0]["spec"]["egress"] if rule.get("to", dns) == dns for each in rule["ports"]]
    assert {each["protocol"] for each in ports if each["port"] == port} == {"TCP", "UDP"}


def test_install_page_has_all_example_files() -> None:
    assert {Path(name).name for name in files("install.md")} == {"values.yaml", "kustomization.yaml", "policy.yaml"}


def test_index_of_the_examples_lists_each_one() -> None:
    listed = re.findall(r"^\| (?:\d+\. )?\[(.+?)\]\(\1\)", (EXAMPLES / "README.md").read_text(), re.MULTILINE)
    assert sorted([*listed, "README.md"]) == sorted(path.name for path in EXAMPLES.iterdir())


def test_manifests_from_compose_keep_its_images_binds_and_settings() -> None:
    [compose] = parse((FROM_COMPOSE / "compose.yaml").read_text())
    for name, original in compose["services"].items():
        objects = {document["kind"]: document for document in in_shop(f"{name}.yaml")}
        template = objects["Deployment"]["spec"]["template"]
        [container] = template["spec"]["containers"]
        binds = re.findall(r"--bind (\w+):(\w+)\.default", original.get("command", ""))
        expected_binds = ", ".join(f"{bind}:service/{provider}" for bind, provider in binds)
        config = objects["ConfigMap"]["data"]["user.toml"] if "ConfigMap" in objects else None
        assert container["image"] == f"registry.example.com/{original['image']}"
        assert template["metadata"]["annotations"].get("habitat.sh/bind", "") == expected_binds
        assert config == original["environment"].get(f"HAB_{name.upper()}")
        assert objects["Service"]["metadata"]["name"] == name
        assert objects["Service"]["spec"]["selector"] == template["metadata"]["labels"]
        assert objects["Service"]["spec"]["ports"][0]["targetPort"] == container["ports"][0]["containerPort"]
