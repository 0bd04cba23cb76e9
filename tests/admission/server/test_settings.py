"""Test the settings of `habitat-webhook serve`, which can be given as flags or as environment variables."""

from dataclasses import fields
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from webhook.admission.server import run
from webhook.admission.server.settings import ServeSettings
from webhook.cli.commands.serve import serve
from webhook.common.runtime.settings import SettingError, environment_variable, flag, parse_address


@pytest.fixture
def started(monkeypatch: pytest.MonkeyPatch) -> list[ServeSettings]:
    """Collect the settings with which the command would have started a server."""
    seen: list[ServeSettings] = []

    class FakeServer:
        def __init__(self, settings: ServeSettings) -> None:
            seen.append(settings)

        def run(self) -> None: ...

    monkeypatch.setattr(run, "Server", FakeServer)
    return seen


def call(*arguments: str, **environment: str) -> Result:
    return CliRunner().invoke(serve, arguments, env=environment)


def test_help_lists_every_setting_with_flag_and_variable() -> None:
    text = " ".join(call("--help").output.split()).replace("- ", "-")
    for setting in fields(ServeSettings):
        assert flag(setting.name) in text
        assert environment_variable(setting.name) in text
        assert setting.metadata["doc"].endswith("."), setting.name


def test_defaults_work_together() -> None:
    ServeSettings().validate()
    assert ServeSettings().keep_alive > 90, "the API server's idle connections"


def test_flag_overrides_variable_which_overrides_default(started: list[ServeSettings]) -> None:
    call("--threads=3", "--tls-cert=/x/tls.crt", HABITAT_WEBHOOK_THREADS="4", HABITAT_WEBHOOK_TLS_KEY="/x/tls.key")
    assert started == [ServeSettings(threads=3, tls_cert=Path("/x/tls.crt"), tls_key=Path("/x/tls.key"))]


def test_variables_that_kubernetes_sets_for_a_service_of_this_name_do_no_harm(started: list[ServeSettings]) -> None:
    call(HABITAT_WEBHOOK_PORT="tcp://10.0.0.1:443", HABITAT_WEBHOOK_SERVICE_HOST="10.0.0.1")
    assert started == [ServeSettings()]


@pytest.mark.parametrize(
    "arguments",
    [
        ("--listen", "8443"),
        ("--listen", "localhost"),
        ("--listen", "localhost:70000"),
        ("--listen", ":8443"),
        ("--metrics-listen", "localhost:http"),
        ("--threads", "0"),
        ("--threads", "x"),
        ("--keep-alive", "0"),
        ("--keep-alive", "nan"),
        ("--drain-timeout", "inf"),
        ("--shutdown-delay", "-1"),
        ("--log-level", "loud"),
        ("--own-namespace", "Not A Name"),
        ("--cluster-domain", "cluster..local"),
        ("--shared-rings", "shared"),
        ("--shared-rings", "shared.infra;logs.platform"),
    ],
)
def test_invalid_setting_exits_with_status_2_and_is_named(
    started: list[ServeSettings], arguments: tuple[str, str]
) -> None:
    result = call(*arguments)
    assert result.exit_code == 2
    assert arguments[0] in result.output
    assert started == []
    assert "Traceback" not in result.output


def test_settings_reach_the_engine(started: list[ServeSettings]) -> None:
    flags = ("--own-namespace=hab", "--cluster-domain=k8s.test", "--docs-url=https://docs.test/", "--listen=[::]:8443")
    call(*flags, HABITAT_WEBHOOK_SHARED_RINGS="shared.infra, logs.platform")
    engine, default = started[0].engine_settings(), ServeSettings(listen="0.0.0.0:8443").engine_settings()
    assert (engine.own_namespace, engine.cluster_domain, engine.docs_url) == ("hab", "k8s.test", "https://docs.test")
    assert (engine.shared_rings, engine.ipv6) == ({"shared.infra", "logs.platform"}, True)
    assert (default.shared_rings, default.ipv6) == (frozenset(), False)


@pytest.mark.parametrize(
    ("text", "expected"),
    [("127.0.0.1:0", ("127.0.0.1", 0)), ("[::1]:8443", ("::1", 8443)), ("webhook.test:443", ("webhook.test", 443))],
)
def test_address_is_host_and_port(text: str, expected: tuple[str, int]) -> None:
    assert parse_address(text, "--listen") == expected


def test_unbracketed_ipv6_address_is_refused() -> None:
    with pytest.raises(SettingError, match=r"--listen .*\[::\]:8443"):
        parse_address("::1:8443", "--listen")
