"""Test what `inject` and `explain` say about a workload together with the other objects of its files."""

import base64
import json
from typing import Any

import pytest

from testbed.processes.command_line import inject, run, template, workload

Object = dict[str, Any]

HTTP, METRICS = {"name": "http", "port": 80, "targetPort": 8080}, {"name": "metrics", "port": 9090}
BIND = "backend:service/api"
SUPPLIED = "[bind_exports.backend]\nport = 80"


def consumer(**annotations: str) -> Object:
    return workload(template(**annotations))


def provider(**annotations: str) -> Object:
    return workload(template("api", **annotations)) | {"metadata": {"name": "api"}}


def named(kind: str, name: str = "api", namespace: str = "", **fields: Any) -> Object:
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, "namespace": namespace}, **fields}


def service(*ports: Any, namespace: str = "", **spec: Any) -> Object:
    return named("Service", namespace=namespace, spec={"selector": {"app": "api"}, "ports": list(ports), **spec})


def encoded(content: bytes) -> dict[str, str]:
    return {"user.toml": base64.b64encode(content).decode()}


def with_variable(**value_from: Any) -> Object:
    pod = template()
    pod["spec"]["containers"][0]["env"] = [{"name": "A", "valueFrom": value_from}]
    return workload(pod)


def reads(entry: str, *env: Object, env_from: tuple[Object, ...] = ()) -> Object:
    pod = template(config_from_env=entry)
    pod["spec"]["containers"][0].update(env=list(env), envFrom=list(env_from))
    return workload(pod)


def with_pod_fields(**fields: Any) -> Object:
    pod = template()
    return workload(pod | {"spec": pod["spec"] | fields})


def secret(**values: str) -> Object:
    return named("Secret", stringData=values)


ALL_KEYS = {"secretRef": {"name": "api"}}
OPTIONAL_KEY = {"name": "A", "valueFrom": {"secretKeyRef": {"name": "api", "key": "a", "optional": True}}}
REQUIRED_KEY = {"name": "A", "valueFrom": {"secretKeyRef": {"name": "api", "key": "a"}}}
UNUSABLE = "ConfigVariableUnusable: the variable {} of habitat.sh/config-from-env is not {}"
NO_KEY = "ReferenceMissing: the Secret api has no key a"
TWO_PORTS = service(HTTP, METRICS)
UNCLEAR = "BindExportMissing: the bind backend needs port, and does not say which port of the Service api that is: http"
INVALID = "InvalidConfiguration: user.toml in the {} shop/api is not valid TOML at line 1"
FROM_ENV = consumer(config_secret="api", config_from_env="db.host=POD_IP, name=POD_NAME")
OVERRIDDEN = "ConfigVariableOverridden: user.toml in the Secret shop/api overrides {} of habitat.sh/config-from-env"
FAULTS: dict[str, tuple[list[Object], str]] = {
    **{
        f"overridden by {text}": ([FROM_ENV, secret(**{"user.toml": text})], OVERRIDDEN.format(keys))
        for text, keys in {
            'name = false\n[db]\nhost = "hunter2"': "db.host, name",
            'db = "hunter2"': "db.host",
            "name = {}": "name",
            'name = "${NAME}"': "name",
        }.items()
    },
    "token with a line break": (
        [consumer(gateway_auth_secret="api"), secret(token="hunter2\n")],
        "GatewayTokenEmpty: the gateway's token in the key token of the Secret api has a space or a line break",
    ),
    "headless": ([consumer(bind=BIND), service(HTTP, clusterIP="None")], "BoundServiceHeadless: the Service api of"),
    "headless elsewhere": (
        [consumer(bind=f"{BIND}.infra"), service(HTTP, namespace="infra", clusterIPs=["None"])],
        "BoundServiceHeadless: ",
    ),
    "no choice of port": ([consumer(bind=BIND), TWO_PORTS], UNCLEAR),
    "no choice elsewhere": (
        [consumer(bind=f"{BIND}.infra"), service(HTTP, METRICS, namespace="infra")],
        "BindExportMissing: the bind backend needs port",
    ),
    "provider outside of rings": ([consumer(bind=BIND), TWO_PORTS, provider(discovery="none")], UNCLEAR),
    "port of another bind": ([consumer(bind=BIND, config=SUPPLIED.replace("backend", "db")), TWO_PORTS], UNCLEAR),
    "target port": ([consumer(bind=f"{BIND}:8080"), TWO_PORTS], "BoundPortMissing: "),
    "no user.toml": (
        [consumer(config_map="api"), named("ConfigMap", data={"config.toml": ""})],
        "ConfigurationMissing: the ConfigMap shop/api has no key user.toml",
    ),
    "invalid TOML": (
        [consumer(config_map="api"), named("ConfigMap", data={"user.toml": "a: hunter2"})],
        INVALID.format("ConfigMap"),
    ),
    "stringData wins": (
        [consumer(config_secret="api"), named("Secret", data=encoded(b"a = 1"), stringData={"user.toml": "hunter2"})],
        INVALID.format("Secret"),
    ),
    "Latin-1": (
        [consumer(config_secret="api"), named("Secret", data=encoded(b"# \xe4 hunter2"))],
        "InvalidConfiguration: user.toml in the Secret shop/api is not encoded in UTF-8",
    ),
    "no token": (
        [consumer(builder_auth_secret="api"), named("Secret", stringData={"TOKEN": "hunter2"})],
        "ReferenceMissing: the Secret api has no key token",
    ),
    "no key of a variable": (
        [with_variable(configMapKeyRef={"name": "api", "key": "a"}), named("ConfigMap")],
        "ReferenceMissing: the ConfigMap api has no key a",
    ),
    "key of another container": (
        [with_pod_fields(initContainers=[{"name": "i", "image": "i", "env": [REQUIRED_KEY]}]), secret(b="hunter2")],
        NO_KEY,
    ),
    "key of a volume": (
        [
            with_pod_fields(volumes=[{"name": "v", "secret": {"secretName": "api", "items": [{"key": "a"}]}}]),
            secret(b="hunter2"),
        ],
        NO_KEY,
    ),
    "required key of a setting": ([reads("a=A", REQUIRED_KEY), secret(b="${B}")], NO_KEY),
    "optional key of a setting": ([reads("a=A", OPTIONAL_KEY), secret(b="hunter2")], UNUSABLE.format("A", "set")),
    "envFrom": ([reads("a=A", env_from=(ALL_KEYS,)), secret(B="hunter2")], UNUSABLE.format("A", "set")),
    "key that repeats the prefix": (
        [reads("a=DB_A", env_from=(ALL_KEYS | {"prefix": "DB_"},)), secret(DB_A="hunter2")],
        UNUSABLE.format("DB_A", "set"),
    ),
    "literal of another type": (
        [reads("a=A:boolean", {"name": "A", "value": "hunter2"})],
        UNUSABLE.format("A", "a boolean"),
    ),
    "line break after a number": (
        [reads("a=A:number", env_from=({"configMapRef": {"name": "api"}},)), named("ConfigMap", data={"A": "80\n"})],
        UNUSABLE.format("A", "a number"),
    ),
    "variable in Latin-1": (
        [reads("a=A", REQUIRED_KEY), named("Secret", data={"a": "5A=="})],
        UNUSABLE.format("A", "UTF-8"),
    ),
}
NO_FAULTS: dict[str, list[Object]] = {
    "alone": [consumer(bind=BIND, config_secret="api", builder_auth_secret="api")],
    "other settings": [FROM_ENV, secret(**{"user.toml": '"db.host" = 1\n[db]\nname = 1'})],
    "token": [consumer(gateway_auth_secret="api"), secret(token="hunter2")],
    "one port": [consumer(bind=BIND), service(HTTP)],
    "one number": [consumer(bind=BIND), service(HTTP, HTTP | {"name": "quic", "protocol": "UDP"})],
    "chosen port": [consumer(bind=f"{BIND}:http"), TWO_PORTS],
    "external name": [consumer(bind=BIND), service(type="ExternalName", externalName="api.example.com")],
    "provider may export the port": [consumer(bind=BIND), TWO_PORTS, provider()],
    "port inline": [consumer(bind=BIND, config=SUPPLIED), TWO_PORTS],
    "port in JSON": [consumer(bind=BIND, config='{"bind_exports": {"backend": {"port": 80}}}'), TWO_PORTS],
    "port from env": [consumer(bind=BIND, config_from_env="bind_exports.backend.port=POD_NAME"), TWO_PORTS],
    "port in a Secret": [
        consumer(bind=BIND, config_secret="api"),
        TWO_PORTS,
        named("Secret", stringData={"user.toml": SUPPLIED}),
    ],
    "another namespace": [consumer(bind=BIND), service(HTTP, namespace="other", clusterIP="None")],
    "another kind": [consumer(config_map="api"), secret(a="a")],
    "not injected": [consumer(config_map="api", inject="false"), named("ConfigMap")],
    "files": [consumer(files_secret="api"), named("Secret", stringData={"tls.crt": "a: b"})],
    "optional key": [with_variable(secretKeyRef={"name": "api", "key": "a", "optional": True}), secret(b="b")],
    "prefix": [reads("a=DB_A:number", env_from=(ALL_KEYS | {"prefix": "DB_"},)), secret(A="0")],
    "env wins": [reads("a=A:boolean", {"name": "A", "value": "false"}, env_from=(ALL_KEYS,)), secret(A="no")],
    "default for an optional key": [reads("a=A", {"name": "A", "value": "x"}, OPTIONAL_KEY), secret(b="b")],
    "another envFrom": [reads("a=A", env_from=({"secretRef": {"name": "other"}}, ALL_KEYS)), secret(B="b")],
    "value of the kubelet": [reads("a=A:number, b=POD_NAME:number", {"name": "A", "value": "$(B)"})],
    "value of Flux": [reads("a=A:boolean", {"name": "A", "value": "${TLS}"})],
    "no data yet": [reads("a=A", REQUIRED_KEY), consumer(config_secret="api"), named("Secret")],
    "no values yet": [reads("a=A:number", REQUIRED_KEY), secret(a="")],
    "stand-in for the keys": [reads("a=A", REQUIRED_KEY), secret(placeholder="x")],
    "value of Vault": [reads("a=A:number", {"name": "A", "value": "vault:secret/data/api#port"})],
    "CA of OpenShift": [
        with_pod_fields(volumes=[{"name": "v", "configMap": {"name": "api", "items": [{"key": "ca-bundle.crt"}]}}]),
        named("ConfigMap")
        | {"metadata": {"name": "api", "labels": {"config.openshift.io/inject-trusted-cabundle": "true"}}},
    ],
    "generated key": [
        reads("a=A", REQUIRED_KEY),
        secret(user="u")
        | {"metadata": {"name": "api", "annotations": {"secret-generator.v1.mittwald.de/autogenerate": "a"}}},
    ],
    **{
        f"placeholder {text}": [consumer(config_secret="api"), secret(**{"user.toml": text})]
        for text in ("port = ${PORT}", "<path:secret/data/api#toml>", "ref+vault://api#/toml", "REPLACE_ME\n")
    },
    "encrypted": [consumer(config_secret="api"), named("Secret", stringData={"user.toml": "ENC[a]"}, sops={})],
    "patch and base": [consumer(config_map="api"), named("ConfigMap", data={"user.toml": ""}), named("ConfigMap")],
    "not base64": [consumer(config_secret="api"), named("Secret", data={"user.toml": "a"})],
    "malformed Service": [consumer(bind=BIND), service(HTTP, {"port": "9090"}, 3)],
    "malformed selector": [consumer(bind=BIND), service(HTTP, METRICS, selector=3), provider()],
}


def as_yaml(objects: list[Object]) -> str:
    return "".join(f"--- {json.dumps(item)}\n" for item in objects)


@pytest.mark.parametrize(("objects", "expected"), FAULTS.values(), ids=FAULTS)
def test_fault_that_the_files_show_together_is_a_warning(objects: list[Object], expected: str) -> None:
    result = inject(as_yaml(objects), "-n", "shop", "-o", "report")
    [warning] = (line for line in result.stdout.splitlines() if line.startswith("  "))
    assert warning.startswith(f"  warning: {expected}")
    assert (result.exit_code, "hunter2" in result.output) == (0, False)


@pytest.mark.parametrize("objects", NO_FAULTS.values(), ids=NO_FAULTS)
def test_objects_that_work_or_are_unknown_pass_strict(objects: list[Object]) -> None:
    result = inject(as_yaml(objects), "-n", "shop", "-o", "report", "--strict")
    assert result.exit_code == 0, result.output


def test_explain_and_strict_have_the_findings_in_any_order_of_the_objects() -> None:
    text = as_yaml([TWO_PORTS, consumer(bind=BIND)])
    assert inject(text, "-n", "shop", "--strict").exit_code == 1
    explained = run("explain", "-", "-n", "shop", "--offline", stdin=text)
    assert (explained.exit_code, f"warning: {UNCLEAR}" in explained.stdout) == (0, True)
