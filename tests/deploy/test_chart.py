"""The output of deploy/chart is current, deterministic, and consistent, and invalid values are refused."""

import json
import re
from collections.abc import Iterator
from typing import Any

import pytest

from testbed.installation import chart
from testbed.installation.chart import CHART, CONTROLLER, RENDERED, SERVE, HelmError, Render, container, pods, template
from testbed.installation.manifests import RENDERS, Document, install, named, parse, rendered
from testbed.processes.command_line import run
from tools.chart import unset_values
from webhook.admission.server.settings import ServeSettings
from webhook.cli.commands.controller import controller
from webhook.cli.commands.image_builder import image_builder
from webhook.cli.commands.serve import serve
from webhook.cli.options.settings import build_settings
from webhook.common.manifests.installation import TEMPLATE
from webhook.controller.settings import ControllerSettings

KEYLESS = ControllerSettings().keyless_rings
COMMANDS = {"serve": serve, "controller": controller, "image-builder": image_builder}


@pytest.fixture(params=RENDERED)
def name(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture
def objects(name: str) -> list[Document]:
    """The objects of each stored render."""
    return chart.documents(name)


@pytest.mark.parametrize("render", [Render(name) for name in RENDERED], ids=lambda r: r.name)
@pytest.mark.usefixtures("programs")
def test_stored_renders_match_the_chart(render: Render, request: pytest.FixtureRequest) -> None:
    if request.config.getoption("--update"):
        render.write()
    assert render.path.is_file(), f"{render.path.name} is new: run make install-yaml, and read what it wrote"
    stale = f"{render.path.name} is stale: run make install-yaml"
    assert render.path.read_text() == render.text(), stale


def test_explain_assumes_the_shipped_configuration() -> None:
    assert chart.SHIPPED.read_text() == chart.shipped_configurations(install()), (
        "shipped.json is stale: run make install-yaml"
    )


@pytest.mark.usefixtures("programs")
def test_template_of_the_install_command_matches_the_chart() -> None:
    assert TEMPLATE.read_text() == chart.installation_template(), f"{TEMPLATE.name} is stale: run make install-yaml"


def test_unset_values_match_the_chart() -> None:
    assert unset_values.FILE.read_text() == unset_values.text(), "unset-values.yaml is stale: run make install-yaml"


def test_no_render_is_stale() -> None:
    known = {path for case in chart.cases() for path in (case.path, case.values)}
    assert set(RENDERS.iterdir()) == known


@pytest.mark.parametrize("case", chart.cases(), ids=lambda c: c.name)
@pytest.mark.usefixtures("programs")
def test_helm_lint_passes(case: Render) -> None:
    result = chart.run_helm("lint", "--strict", str(CHART), f"--values={case.values}")
    assert result.returncode == 0, result.stdout + result.stderr
    assert "[WARNING]" not in result.stdout


def test_nothing_is_looked_up_generated_or_left_to_chance() -> None:
    text = "".join(path.read_text() for path in (CHART / "templates").rglob("*.*"))
    chance = r"\b(rand[A-Z]\w*|gen(CA|SelfSigned|Signed|Private)\w*|uuidv4|now|shuffle|derivePassword|htpasswd)\b"
    assert re.findall(r"\{\{[^}]*" + chance, text) == []
    # A lookup may refuse an upgrade, but changes no object. So its templates print nothing, except into a refusal.
    checks = (CHART / "templates" / "_checks.tpl").read_text()
    assert not re.search(r"\{\{[^}]*\blookup\b", text.replace(checks, ""))
    silent = r"(?s)\{\{-? ?(/\*|define |if |range |with |end |fail |\$\w+ :?= ).*?\}\}"
    assert re.sub(silent, "", checks).strip() == '{{ join ", " $missing }}'
    assert "missingNamespaces" not in text.replace(checks, "")


def test_no_secret_and_no_ca_bundle_is_rendered(objects: list[Document]) -> None:
    assert "Secret" not in {d["kind"] for d in objects}
    assert "caBundle" not in json.dumps([d for d in objects if d["kind"].endswith("WebhookConfiguration")])


# Values that the schema refuses, and what it says.
TYPOS = {
    "replicas=3": "additional properties 'replicas' not allowed",
    "serve.replica=3": "additional properties 'replica' not allowed",
    "image.name=x": "additional properties 'name' not allowed",
    "admission.failurePolicy=fail": "must be one of 'Fail', 'Ignore'",
    "admission.timeoutSeconds=31": "/admission/timeoutSeconds",
    "admission.excludedNamespaces={Kube_System}": "/admission/excludedNamespaces/0",
    "serve.replicas=0": "/serve/replicas",
    "serve.port=443": "/serve/port",
    "serve.namespaces=list": "must be one of 'watch', 'none'",
    "serve.extraArgs={threads=4}": "/serve/extraArgs/0",
    "serve.resources.limit.memory=1Gi": "additional properties 'limit' not allowed",
    "serve.tolerations[0].keys=x": "additional properties 'keys' not allowed",
    "serve.affinity.podAntiaffinity.x=y": "additional properties 'podAntiaffinity' not allowed",
    "serve.topologySpreadConstraints[0].maxSkew=1": "/serve/topologySpreadConstraints/0: missing properties",
    "serve.podLabels.a=1": "got number, want string",
    "serve.podLabels.b=two words": "/serve/podLabels/b",
    "serve.podLabels.habitat\\.sh/ring=a": "/serve/podLabels/habitat.sh~1ring",
    "commonLabels.pod-security\\.kubernetes\\.io/enforce=baseline": "/commonLabels/pod-security.kubernetes.io~1enforce",
    "admission.labels.habitat\\.sh/ca-bundle=by-hand": "/admission/labels/habitat.sh~1ca-bundle",
    "admission.annotations.cert-manager\\.io/inject-ca-from=x": "/admission/annotations/cert-manager.io~1inject",
    "priorityClassName=Not A Name": "/priorityClassName",
    "certificates.managed.leafDays=91": "/certificates/managed/leafDays",
    "certificates.mode=cert-manager": "must be one of 'managed', 'certManager', 'none'",
    "certificates.certManager.issuerRef.kind=ClusterIssuer": "if 'kind' exists",
    "certificates.certManager.duration=30d": "/certificates/certManager/duration",
    "rings.shared={shared}": "/rings/shared/0",
    "rings.gossip=off": "must be one of 'managed', 'none'",
    "rings.watchSecret=true": "additional properties 'watchSecret' not allowed",
    "follow.registry=docker.io": "additional properties 'registry' not allowed",
    "follow.registries={https://docker.io}": "/follow/registries/0",
    "image.digest=sha256:12": "/image/digest",
    "listenAddress=::": "/listenAddress",
    "runAsUser=0": "/runAsUser",
    "monitoring.kind=podMonitor": "/monitoring/kind: value must be one of",
    "networkPolicy.enabled=yes": "got string, want boolean",
}


@pytest.mark.usefixtures("programs")
def test_schema_refuses_each_typo_by_name() -> None:
    with pytest.raises(HelmError) as refused:
        template(*(f"--set={value}" for value in TYPOS))
    message = str(refused.value).replace("'", "")
    assert [value for value, words in TYPOS.items() if words.replace("'", "") not in message] == [], message


# Values that each are allowed and do not go together, and what the chart says.
CONTRADICTIONS = {
    "serve.replicas=1": "Set serve.replicas to 2 or more. Alternatively, set admission.failurePolicy to Ignore",
    "serve.hostNetwork=true": "serve.port is 10250, which the kubelet uses on every node",
    "certificates.managed.caDays=60": "Set caDays to 90 or more, or lower leafDays",
    "serve.healthPort=10250": "serve.port and serve.healthPort are both 10250",
    "images.build=true": "follow.enabled is false",
    "images.build=true,follow.enabled=true,follow.checkImages=false": "follow.checkImages is false",
    "images.build=true,follow.enabled=true,follow.registries=null": "follow.registries is empty",
    "images.build=true,follow.enabled=true": "images.origins is empty: name the origins",
    "watchNamespaces={shop,kube-system}": "watchNamespaces has kube-system, in which no pod is injected",
    "controller.serviceAccount.name=habitat-webhook": "the same ServiceAccount, habitat-webhook: ",
    "serve.podDisruptionBudget.minAvailable=1,serve.podDisruptionBudget.maxUnavailable=1": "Kubernetes allows one of",
}


@pytest.mark.parametrize("value", CONTRADICTIONS)
@pytest.mark.usefixtures("programs")
def test_contradicting_values_are_refused_with_advice(value: str) -> None:
    with pytest.raises(HelmError, match=re.escape(CONTRADICTIONS[value])):
        template("--set", value)


@pytest.mark.parametrize("more", ["admission.failurePolicy=Ignore", "serve.allowSingleReplica=true"])
@pytest.mark.usefixtures("programs")
def test_single_replica_is_allowed_on_request(more: str) -> None:
    assert "replicas: 1\n" in template("--set", f"serve.replicas=1,{more}")


@pytest.mark.usefixtures("programs")
def test_name_that_looks_like_a_number_stays_a_name() -> None:
    """YAML reads a bare 123 as a number, and on as true; both are names of namespaces and of Secrets."""
    names = ["123", "on", "1e3", "null"]
    objects = chart.render_with(admission_excludedNamespaces=names, image_pullSecrets=names)
    for webhook in named(objects, "MutatingWebhookConfiguration", "habitat-webhook")["webhooks"]:
        assert webhook["namespaceSelector"]["matchExpressions"][1]["values"][-4:] == names
    assert [[s["name"] for s in pod["imagePullSecrets"]] for pod in pods(objects).values()] == [names] * 2


def test_schema_is_closed_except_for_kubernetes_types() -> None:
    schema = json.loads((CHART / "values.schema.json").read_text())

    def open_objects(node: Any, path: str) -> Iterator[str]:
        if isinstance(node, dict):
            if node.get("type") == "object" and node.get("additionalProperties", True) is True:
                yield path
            for key, value in node.items():
                yield from open_objects(value, f"{path}/{key}")

    inside = "/definitions/affinity/properties/"
    expected = {inside + kind for kind in ("nodeAffinity", "podAffinity", "podAntiAffinity")}
    assert set(open_objects(schema, "")) == expected | {
        "/properties/global",
        "/definitions/spread/items/properties/labelSelector",
        "/properties/policy/properties/document",  # deploy/policy.schema.json is its own
    }


def test_pods_have_valid_arguments_and_a_token_only_where_they_call_the_api(objects: list[Document]) -> None:
    for pod in pods(objects).values():
        [main] = pod["containers"]
        role, *args = main["args"]
        assert role == main["name"]
        assert pod["automountServiceAccountToken"] is (role != "image-builder" and "--namespaces=none" not in args)
        assert (pod["enableServiceLinks"], main["securityContext"]["readOnlyRootFilesystem"]) == (False, True)
        COMMANDS[role].make_context(role, args)  # raises for one that it does not know
    assert [d["automountServiceAccountToken"] for d in objects if d["kind"] == "ServiceAccount"] == [False, False]


def test_selectors_find_the_pods_of_one_role(objects: list[Document]) -> None:
    """Selectors of Service, budget, network policy, spread and Deployment; ports by their names."""
    pods = {d["metadata"]["name"]: d["spec"]["template"] for d in objects if d["kind"] == "Deployment"}

    def selected(labels: dict[str, str]) -> list[str]:
        return [n for n, pod in pods.items() if labels.items() <= pod["metadata"]["labels"].items()]

    ports = {n: {p["name"] for c in pod["spec"]["containers"] for p in c["ports"]} for n, pod in pods.items()}
    for document in objects:
        kind, name, spec = document["kind"], document["metadata"]["name"], document.get("spec", {})
        if kind in ("Deployment", "PodDisruptionBudget"):
            assert selected(spec["selector"]["matchLabels"]) == [name]
        if kind == "NetworkPolicy":
            assert selected(spec["podSelector"]["matchLabels"]) == [name]
            assert {p["port"] for rule in spec["ingress"] for p in rule["ports"]} == ports[name]
        if kind == "Service":
            assert selected(spec["selector"]) == ([name] if name in pods else list(pods))
            for role in selected(spec["selector"]):
                assert {p["targetPort"] for p in spec["ports"]} <= ports[role]
    for name, pod in pods.items():
        for spread in pod["spec"]["topologySpreadConstraints"]:
            assert selected(spread["labelSelector"]["matchLabels"]) == [name]
        for probe in ("startupProbe", "livenessProbe", "readinessProbe"):
            [container] = pod["spec"]["containers"]
            assert container[probe]["httpGet"]["port"] in ports[name]


def test_serve_gets_its_certificate_and_time_to_drain(objects: list[Document]) -> None:
    pod = pods(objects)[SERVE]
    [container] = pod["containers"]
    settings = build_settings(ServeSettings, serve.make_context("serve", container["args"][1:]).params)
    [mount] = [m for m in container["volumeMounts"] if m["name"] == "tls"]
    [volume] = [v for v in pod["volumes"] if v["name"] == "tls"]
    files = {f"{mount['mountPath']}/{item['path']}" for item in volume["secret"]["items"]}
    assert {str(settings.tls_cert), str(settings.tls_key)} == files
    assert "optional" not in volume["secret"]
    assert pod["terminationGracePeriodSeconds"] > settings.shutdown_delay + settings.drain_timeout + 5
    assert settings.listen.endswith(f":{next(p['containerPort'] for p in container['ports'] if p['name'] == 'https')}")


def permissions_of_serve(objects: list[Document]) -> list[Document]:
    bound = [d["roleRef"] for d in objects if any(s["name"] == SERVE for s in d.get("subjects", ()))]
    return [rule for ref in bound for rule in named(objects, ref["kind"], ref["name"])["rules"]]


def test_serve_may_only_read_what_it_needs_and_write_events(name: str, objects: list[Document]) -> None:
    watch = {"apiGroups": [""], "resources": ["namespaces"], "verbs": ["get", "list", "watch"]}
    write = {"apiGroups": ["events.k8s.io"], "resources": ["events"], "verbs": ["create", "patch"]}
    keyless = {"apiGroups": [""], "resources": ["configmaps"], "resourceNames": [KEYLESS], "verbs": ["list", "watch"]}
    pods = {"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}
    stateful_sets = {"apiGroups": ["apps"], "resources": ["statefulsets"], "verbs": ["get"]}
    default_rings = keyless | {"resources": ["services"], "resourceNames": ["habitat-ring-default"]}
    expected = [default_rings, pods, stateful_sets, write, watch, keyless]
    assert permissions_of_serve(objects) == ([] if name == "minimal" else expected)
    assert (f"--keyless-rings={KEYLESS}" in container(objects, SERVE)["args"]) == (name != "minimal")
    assert "data" not in named(objects, "ConfigMap", KEYLESS), "an upgrade would reset the list"


@pytest.mark.parametrize("secrets", [["default", "cache"], []])
@pytest.mark.usefixtures("programs")
def test_controller_reads_the_keys_of_the_named_rings_alone(
    secrets: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    objects = chart.render_with(rings_adoptKeys=secrets)
    role = named(objects, "ClusterRole", "habitat-webhook-controller")
    read = [r["resourceNames"] for r in role["rules"] if r["resources"] == ["secrets"] and r["verbs"] == ["get"]]
    assert read == ([[f"habitat-ring-{name}-key" for name in secrets]] if secrets else [])
    started, main = [], container(objects, CONTROLLER)
    monkeypatch.setattr("webhook.controller.run.run", started.append)
    run(*main["args"])
    assert [settings.adopted() for settings in started] == [set(secrets)]


@pytest.mark.parametrize(("values", "writes"), [((), True), (("--set=serve.events=false",), False)])
@pytest.mark.usefixtures("programs")
def test_without_events_serve_has_no_side_effects(values: tuple[str, ...], writes: bool) -> None:
    objects = parse(template(*values))
    rights = [rule["resources"] for rule in permissions_of_serve(objects)]
    effects = {w["sideEffects"] for w in named(objects, "MutatingWebhookConfiguration", "habitat-webhook")["webhooks"]}
    assert ("--events" in container(objects, SERVE)["args"], ["events"] in rights) == (writes, writes)
    assert effects == {"NoneOnDryRun" if writes else "None"}


@pytest.mark.usefixtures("programs")
def test_controller_egress_allows_the_api_server_and_supervisors() -> None:
    objects = parse(template("--set=networkPolicy.apiServerPorts={6443}"))
    rules = named(objects, "NetworkPolicy", "habitat-webhook-controller")["spec"]["egress"]
    assert [{port.get("port") for port in rule["ports"]} for rule in rules] == [{6443, 53, 5353}, {None}]
    assert [rule["podSelector"] for rule in rules[1]["to"]] == [
        {"matchExpressions": [{"key": "habitat.sh/service", "operator": "Exists"}]}
    ]


@pytest.mark.usefixtures("programs")
def test_serve_has_egress_only_if_it_calls_the_api() -> None:
    policy = named(install(), "NetworkPolicy", "habitat-webhook")["spec"]
    assert policy["egress"] == named(install(), "NetworkPolicy", "habitat-webhook-controller")["spec"]["egress"][:1]
    without = parse(template("--set=serve.namespaces=none"))
    policy = named(without, "NetworkPolicy", "habitat-webhook")["spec"]
    assert (policy["policyTypes"], "egress" in policy) == (["Ingress", "Egress"], False)


@pytest.mark.usefixtures("programs")
def test_in_another_namespace_nothing_points_to_the_usual_one() -> None:
    objects = parse(template("--set=namespace.create=true", namespace="elsewhere"))
    usual = json.dumps(objects).count
    assert {d["metadata"].get("namespace", "elsewhere") for d in objects} == {"elsewhere"}
    assert {s["namespace"] for d in objects for s in d.get("subjects", ())} == {"elsewhere"}
    assert named(objects, "Namespace", "elsewhere")
    assert usual("serviceaccount:elsewhere:habitat-webhook-controller") == 5
    assert usual("serviceaccount:habitat-webhook:") == 0
    for webhook in named(objects, "MutatingWebhookConfiguration", "habitat-webhook")["webhooks"]:
        assert webhook["clientConfig"]["service"]["namespace"] == "elsewhere"
        assert "elsewhere" in webhook["namespaceSelector"]["matchExpressions"][1]["values"]


def test_only_the_controller_reaches_the_image_builder() -> None:
    objects = rendered("image-builder")
    policy = named(objects, "NetworkPolicy", "habitat-webhook-image-builder")["spec"]
    [clients] = [rule["from"] for rule in policy["ingress"] if rule["ports"][0]["port"] == "images"]
    assert clients == [{"podSelector": named(objects, "Deployment", "habitat-webhook-controller")["spec"]["selector"]}]
    service = named(objects, "Service", "habitat-webhook-image-builder")
    url = f"http://{service['metadata']['name']}.{service['metadata']['namespace']}.svc:{service['spec']['ports'][0]['port']}"
    assert f"--follow-image-builder={url}" in container(objects, CONTROLLER)["args"]


def test_with_cert_manager_the_controller_does_not_touch_certificates() -> None:
    objects = rendered("cert-manager")
    configuration = named(objects, "MutatingWebhookConfiguration", "habitat-webhook")
    assert "habitat.sh/ca-bundle" not in configuration["metadata"]["labels"]
    source = configuration["metadata"]["annotations"]["cert-manager.io/inject-ca-from"]
    certificate = named(objects, "Certificate", source.partition("/")[2])
    assert source == f"{certificate['metadata']['namespace']}/habitat-webhook-tls"
    assert certificate["spec"]["secretName"] == "habitat-webhook-tls"
    assert "habitat-webhook.habitat-webhook.svc" in certificate["spec"]["dnsNames"]
    assert "--certificates=none" in container(objects, CONTROLLER)["args"]
    assert "habitat-webhook-certificates" not in {d["metadata"]["name"] for d in objects}
    assert "habitat-webhook-controller-webhooks" not in {d["metadata"]["name"] for d in objects}


@pytest.mark.usefixtures("programs")
def test_with_certificates_of_your_own_nothing_makes_them_or_writes_ca_bundle() -> None:
    objects, others = chart.render_with(certificates_mode="none"), rendered("cert-manager")
    others = [d for d in others if not d["apiVersion"].startswith("cert-manager.io/")]
    assert {(d["kind"], d["metadata"]["name"]) for d in objects} == {(d["kind"], d["metadata"]["name"]) for d in others}
    configuration = named(objects, "MutatingWebhookConfiguration", "habitat-webhook")["metadata"]
    assert list(configuration["annotations"]) == ["admissions.enforcer/disabled"]
    assert "habitat.sh/ca-bundle" not in configuration["labels"]
    assert "--certificates=none" in container(objects, CONTROLLER)["args"]


@pytest.mark.parametrize("name", [name for name in RENDERED if name != "minimal"])
def test_validating_webhooks_fail_open_and_exclude_the_same_namespaces_as_injection(name: str) -> None:
    objects = chart.documents(name)
    pods = named(objects, "MutatingWebhookConfiguration", "habitat-webhook")["webhooks"][0]
    entries = named(objects, "ValidatingWebhookConfiguration", "habitat-webhook")["webhooks"]
    assert len(entries) == (4 if name == "policy" else 3)
    for entry in entries:
        assert (entry["failurePolicy"], entry["sideEffects"]) == ("Ignore", "None")
        assert entry["namespaceSelector"]["matchExpressions"][1] == pods["namespaceSelector"]["matchExpressions"][1]
        assert not [resource for rule in entry["rules"] for resource in rule["resources"] if "/" in resource]


@pytest.mark.parametrize(
    ("value", "remaining"),
    [
        ("admission.rolloutGuard=false", "validate.habitat.sh"),
        ("serve.namespaces=none", "validate.habitat.sh"),
        ("admission.workloads=false", "rollout.habitat.sh"),
    ],
)
@pytest.mark.usefixtures("programs")
def test_rollout_guard_and_its_permissions_come_together(value: str, remaining: str) -> None:
    objects = parse(template(f"--set={value}"))
    entries = named(objects, "ValidatingWebhookConfiguration", "habitat-webhook")["webhooks"]
    reads_pods = ["pods"] in [rule["resources"] for rule in permissions_of_serve(objects)]
    assert ({entry["name"].removeprefix("podtemplates.") for entry in entries}, reads_pods) == (
        {remaining},
        remaining == "rollout.habitat.sh",
    )


@pytest.mark.parametrize("flag", ["--set=images.supervisor=2", "--set-json=images.supervisor=1.6"])
@pytest.mark.usefixtures("programs")
def test_version_of_the_supervisor_can_be_a_number(flag: str) -> None:
    text = template("--set=images.build=true,follow.enabled=true,images.origins={acme}", flag)
    assert f"- --supervisor={flag.rpartition('=')[2]}\n" in text
