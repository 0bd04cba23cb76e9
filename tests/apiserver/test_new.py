"""The output of `habitat-webhook new` runs unchanged on a real API server, or it says what the namespace lacks."""

from collections.abc import Iterator

import pytest
from click.testing import Result

from testbed.processes.admission import Installed, wait_for_pods
from testbed.processes.command_line import run
from testbed.servers.builder import FakeBuilder, fake_builder


@pytest.fixture
def builder(monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeBuilder]:
    monkeypatch.setenv("NO_PROXY", "*")
    monkeypatch.delenv("HAB_AUTH_TOKEN", raising=False)
    with fake_builder() as server:
        plan = "pkg_exports=([port]=port)\npkg_exposes=(port)"
        server.publish("core/redis/8.2.1/20261102120000", plan, "port = 6379", (6379,))
        yield server


def new(installed: Installed, builder: FakeBuilder, namespace: str, *options: str) -> Result:
    kubeconfig = installed.cluster.kubeconfig
    line = ("core/redis", "--image=registry.example.com", "-n", namespace, "--kubeconfig", kubeconfig, *options)
    result = run("new", *line, HAB_BLDR_URL=builder.url)
    assert result.exit_code == 0, result.stderr
    return result


def test_manifest_runs_as_it_is(installed: Installed, builder: FakeBuilder) -> None:
    with installed.namespace() as namespace:
        flags = ("--topology", "leader", "--accept-license", "--storage=none")
        result = new(installed, builder, namespace, *flags)
        assert ["the Secret redis-passwords" in note for note in result.stderr.splitlines()] == [True]
        installed.cluster.apply(result.stdout)
        for pod in wait_for_pods(installed.cluster, namespace, 3):
            assert "habitat.sh/injected" in pod["metadata"]["annotations"]
        expected = result.output
        if installed.cluster.minor_version < 31:
            # The API server drops this field (kubernetes/website, feature gate MatchLabelKeysInPodAffinity). If `new`
            # printed it again, the same line would cause a rollout after an upgrade of the cluster.
            expected = expected.replace("                matchLabelKeys: [pod-template-hash]\n", "") + (
                "note: the manifest keeps affinity.podAntiAffinity of the running workload; "
                "use `kubectl edit` to change that\n"
            )
        assert new(installed, builder, namespace, *flags).output == expected
        assert (
            "of Deployment/redis"
            in new(installed, builder, namespace, *flags, "--name=cache", "--group=default").stderr
        )


def test_new_says_what_the_namespace_lacks(installed: Installed, builder: FakeBuilder) -> None:
    with installed.namespace(other="label") as namespace:
        warnings = new(installed, builder, namespace).stderr
        assert f"label namespace {namespace} habitat.sh/injection=enabled" in warnings
        assert "Chef's license is not accepted" in warnings
    assert "create namespace nowhere" in new(installed, builder, "nowhere").stderr


def test_restricted_namespace(installed: Installed, builder: FakeBuilder) -> None:
    labels = {"habitat_sh__injection": "enabled", "pod-security_kubernetes_io__enforce": "restricted"}
    with installed.namespace(**labels) as namespace:
        assert "add --restricted" in new(installed, builder, namespace, "--accept-license").stderr
        result = new(installed, builder, namespace, "--accept-license", "--restricted")
        (note,) = result.stderr.splitlines()
        assert "the Secret redis-passwords" in note
        installed.cluster.apply(result.stdout)
        assert len(wait_for_pods(installed.cluster, namespace, 1)) == 1


def test_apply_never_replaces_a_generated_password(installed: Installed, builder: FakeBuilder) -> None:
    cluster = installed.cluster
    with installed.namespace() as namespace:
        first, second = (new(installed, builder, namespace, "--offline", "--assume-new").stdout for _ in range(2))
        for flags in ((), (), ("--server-side", "--force-conflicts")):
            cluster.kubectl("apply", "--validate=false", *flags, "-f", "-", input=first)
            stored = cluster.get("secret", "redis-passwords", "-n", namespace)["data"]
            with pytest.raises(Exception, match="field is immutable"):
                cluster.kubectl("apply", "--validate=false", *flags, "-f", "-", input=second)
            assert cluster.get("secret", "redis-passwords", "-n", namespace)["data"] == stored
