"""Variables are resolved as the kubelet resolves them, because policies and probes depend on their values."""

import pytest

from testbed.samples.pods import a_pod, from_secret, variable, with_redis
from webhook.inject.annotations.variables import MAX_STRING_BYTES, MAX_TOTAL_BYTES, TooLongError, resolve_env
from webhook.inject.engine import inject


def values(*env: tuple[str, str]) -> dict[str, str | None]:
    return resolve_env([variable(*pair) for pair in env], "shop")


@pytest.mark.parametrize(
    ("text", "result"),
    [
        ("x$(A)y", "x12y"),
        ("$$(A)", "$(A)"),
        ("$$$$", "$$"),
        ("$(A)$(B$$", "12$(B$"),
        ("$(NAMESPACE)", "shop"),
        *((text, text) for text in ("$(UNKNOWN)", "$(BELOW)", "x$(SECRET)", "$(LABEL)", "$(IP)", "$A", "a$", "$(A")),
    ],
)
def test_resolve_env_replaces_references_as_the_kubelet_does(text: str, result: str) -> None:
    paths = {"NAMESPACE": "metadata.namespace", "LABEL": "metadata.labels['team']", "IP": "status.podIP"}
    fields = [{"name": name, "valueFrom": {"fieldRef": {"fieldPath": path}}} for name, path in paths.items()]
    above = [variable("A", "1"), variable("A", "$(A)2"), from_secret("SECRET"), *fields]
    resolved = resolve_env([*above, variable("T", text), variable("BELOW", "3")], "shop")
    assert (resolved["T"], resolved["SECRET"], resolved["LABEL"], resolved["IP"]) == (result, None, None, None)


def test_exponential_expansion_stops_at_the_limits_of_linux() -> None:
    doubling = [("A", "x")] + [("A", "$(A)$(A)")] * 40
    with pytest.raises(TooLongError, match=f"A: it is longer than the {MAX_STRING_BYTES} bytes"):
        values(*doubling)
    with pytest.raises(TooLongError, match=f"longer than the {MAX_TOTAL_BYTES} bytes that Linux allows"):
        values(("A", "x" * 100_000), *((f"B{i}", "$(A)") for i in range(40)))


@pytest.mark.parametrize(
    ("args", "expected"),
    [
        (["--group=$(T)"], "$(T)"),
        (["--group=a $(T)"], "$(T)"),
        (["--url=$(T)", "--$(T)"], "$(T)"),
        (["--bind=$(T)"], "$(T)"),
        (["--listen-http=$(T)"], "$(T)"),
        (["--org=$(T)", "core/$(T)"], "args[1]"),
        (["run", "core/$(T)"], "args[1]"),
        (["-tx$(T)"], "$(T)"),
        (["$(T)"], "the first argument"),
        (["run", "$(T)"], "args[1]"),
        (["run", "a/b", "$(T)"], "args[2]"),
    ],
)
def test_messages_name_variables_and_never_show_their_values(args: list[str], expected: str) -> None:
    outcome = inject(
        a_pod(with_redis(group="x", builder_url="https://b"), env=[variable("T", "sword fish")], args=args)
    )
    assert outcome.problems
    assert expected in outcome.message()
    assert "sword" not in outcome.message() + "".join(outcome.warnings)
