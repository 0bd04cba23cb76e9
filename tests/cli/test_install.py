"""`install` and `uninstall` without a cluster. tests/deploy/test_install_command.py applies their output."""

from pathlib import Path
from typing import Any

import pytest

from testbed.installation.chart import images
from testbed.installation.manifests import install, named
from testbed.processes.command_line import error_message, parse_yaml_stream, run
from testbed.servers.apiserver import FakeApiServer
from tests.admission.policy.helpers import text_of
from webhook import __version__

IMAGE = "registry.example.com:5000/platform/habitat-webhook"
TAG = __version__.replace(".dev0", "-dev")
DIGEST = "@sha256:" + "0" * 64
POLICY = text_of("- {name: a, force: {org: 010}}  # café, namespace-placeholder, \\1")


def installed_objects(*options: str | Path, stdin: str | None = None) -> list[Any]:
    result = run("install", "--offline", *options, stdin=stdin)
    assert result.exit_code == 0, result.stderr
    return parse_yaml_stream(result.stdout)


def policy_of(documents: list[Any]) -> str:
    return named(documents, "ConfigMap", "habitat-webhook-policy")["data"]["policy.yaml"]


def test_install_prints_the_chart_with_its_default_values() -> None:
    assert installed_objects("--image", "habitat-webhook") == install()


@pytest.mark.parametrize("suffix", ["", ":v1", DIGEST, ":v1" + DIGEST])
def test_image_tag_defaults_to_this_version(suffix: str) -> None:
    assert images(installed_objects("--image", IMAGE + suffix)) == [IMAGE + (suffix or f":{TAG}")] * 2


@pytest.mark.parametrize("image", ["", "ghcr.io/Acme/x", "a b", 'a"\nb: c', "https://ghcr.io/a", "a:", "a@sha256:1"])
def test_invalid_image_is_refused(image: str) -> None:
    assert "is not the name of an image; allowed: " in error_message(run("install", "--image", image))


def test_build_from_source_says_how_to_get_an_image() -> None:
    message = error_message(run("install"))
    assert "make image PUSH=" in message
    assert "install --image registry.example.com/habitat-webhook | kubectl apply -f -" in message


@pytest.mark.parametrize("namespace", ["123", "no", "1e3"])
def test_namespace_that_looks_like_another_type_stays_a_name(namespace: str) -> None:
    for documents in (
        installed_objects("--image", IMAGE, "-n", namespace),
        parse_yaml_stream(run("uninstall", "--offline", "-n", namespace).stdout),
    ):
        assert {item["metadata"].get("namespace") for item in documents} == {namespace, None}


def test_built_in_namespace_is_refused() -> None:
    assert "choose a namespace of its own" in error_message(run("install", "--image", IMAGE, "-n", "kube-system"))


@pytest.mark.parametrize(
    "text",
    [POLICY, POLICY.rstrip(), "\n" + POLICY + "\n\n", "---\n" + POLICY.replace("\n", " \r\n"), "  # a\n" + POLICY],
)
def test_policy_is_stored_as_it_was_typed(text: str, tmp_path: Path) -> None:
    (tmp_path / "policy.yaml").write_bytes(text.encode("utf-8-sig"))
    assert policy_of(installed_objects("--image", IMAGE, "--policy", tmp_path / "policy.yaml")).rstrip(
        "\n"
    ) == text.rstrip("\n")


def test_policy_can_be_given_in_its_config_map() -> None:
    manifests = run("install", "--offline", "--image", IMAGE, "--policy", "-", stdin=POLICY).stdout
    [config_map] = [part for part in manifests.split("\n---\n") if "café" in part]
    assert policy_of(installed_objects("--image", IMAGE, "--policy", "-", stdin=config_map + "\n")) == POLICY


def test_invalid_policy_prints_nothing() -> None:
    message = error_message(run("install", "--image", IMAGE, "--policy", "-", stdin=text_of("- {name: a, forse: {}}")))
    assert "did you mean force?" in message


def configuration(namespace: str = "habitat-webhook", **annotations: str) -> dict[str, Any]:
    return {
        "metadata": {"annotations": annotations},
        "webhooks": [{"clientConfig": {"service": {"namespace": namespace}}}],
    }


@pytest.mark.parametrize("policy", [POLICY, "invalid"])
def test_install_refuses_to_remove_a_policy(api: FakeApiServer, policy: str) -> None:
    api["habitat-webhook-policy"] = {"data": {"policy.yaml": policy}}
    assert "add --policy policy.yaml" in error_message(api.run("install", "--image", IMAGE))
    assert api.run("install", "--image", IMAGE, "--offline").exit_code == 0


def deployment(namespace: str, **pod: Any) -> dict[str, Any]:
    return {"metadata": {"namespace": namespace}, "spec": {"template": {"spec": pod}}}


@pytest.mark.parametrize("command", [("install", "--image", IMAGE), ("uninstall",)])
@pytest.mark.parametrize(
    ("cluster", "advice"),
    [
        ({"mutatingwebhookconfigurations": [configuration("platform")]}, "add --namespace platform"),
        ({"deployments": [deployment("platform")]}, "add --namespace platform"),
        ({"mutatingwebhookconfigurations": [configuration(**{"meta.helm.sh/release-name": "hab"})]}, "with Helm"),
    ],
)
def test_other_installation_is_left_alone(
    api: FakeApiServer, command: tuple[str, ...], cluster: dict[str, Any], advice: str
) -> None:
    api.update(cluster)
    assert advice in error_message(api.run(*command))
    assert api.run(*command, "--offline").exit_code == 0


OURS = {"app.kubernetes.io/name": "habitat-webhook", "pod-security.kubernetes.io/enforce": "restricted"}


@pytest.mark.parametrize(
    ("labels", "is_printed"),
    [(None, True), (OURS, True), ({}, False), (OURS | {"pod-security.kubernetes.io/enforce": "baseline"}, False)],
)
def test_namespace_is_printed_only_if_it_is_new_or_as_it_was_installed(
    api: FakeApiServer, labels: dict[str, str] | None, *, is_printed: bool
) -> None:
    api["namespaces/platform"] = 404 if labels is None else {"metadata": {"labels": labels}}
    result = api.run("install", "--image", IMAGE, "-n", "platform")
    everything = installed_objects("--image", IMAGE, "-n", "platform")
    assert parse_yaml_stream(result.stdout) == [
        item for item in everything if is_printed or item["kind"] != "Namespace"
    ]
    assert ("stays as it is" in result.stderr) != is_printed


@pytest.mark.parametrize("name", ["", "Login", "a\n", 'a"}]', "a" * 254])
def test_invalid_pull_secret_is_refused(name: str) -> None:
    assert "is not the name of a Secret" in error_message(run("install", "--image", IMAGE, "--pull-secret", name))


def test_upgrade_without_the_pull_secret_gets_a_note(api: FakeApiServer) -> None:
    api["deployments"] = [deployment("habitat-webhook", imagePullSecrets=[{"name": "login"}])]
    assert "with the Secret login; to keep that, add --pull-secret" in api.run("install", "--image", IMAGE).stderr
    assert not api.run("install", "--image", IMAGE, "--pull-secret", "login").stderr


@pytest.mark.parametrize("command", [("install", "--image", IMAGE), ("uninstall",)])
def test_unreadable_cluster_stops_the_command(api: FakeApiServer, tmp_path: Path, command: tuple[str, ...]) -> None:
    api["habitat-webhook-policy"] = 403
    (tmp_path / "broken").write_text("a: [")
    for result in (api.run(*command), *(run(*command, "--kubeconfig", tmp_path / name) for name in ("broken", "gone"))):
        assert (result.exit_code, result.stdout) == (2, "")
        assert "add --offline" in result.stderr


def test_user_without_a_cluster_only_gets_a_note(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "none"))
    result = run("install", "--image", IMAGE)
    assert (result.exit_code, len(parse_yaml_stream(result.stdout))) == (0, len(install()))
    assert result.stderr.startswith("note: the cluster was not checked")


def test_uninstall_begins_with_the_webhooks_and_leaves_the_master_key() -> None:
    result = run("uninstall", "--offline")
    deleted = [(item["kind"], item["metadata"]["name"]) for item in parse_yaml_stream(result.stdout)]
    kinds = [kind for kind, _ in deleted]
    assert kinds[:2] == ["MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"]
    assert kinds.index("RoleBinding") < kinds.index("Secret") < kinds.index("ValidatingAdmissionPolicyBinding")
    assert {(item["kind"], item["metadata"]["name"]) for item in install()} - set(deleted) == {
        ("Namespace", "habitat-webhook")
    }
    assert "ring-keys" not in result.stdout
