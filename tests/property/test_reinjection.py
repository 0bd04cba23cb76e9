"""Editing an injected manifest and injecting it again gives the same result as editing and injecting the original."""

from collections.abc import Callable
from typing import Any

from hypothesis import assume, given
from hypothesis import strategies as st

from tests.support.alike import alike
from tests.support.pod_parts import Shape, copied
from tests.support.pods import Case, Pod, cases, fill_in_defaults
from webhook.inject.annotations.context import InjectionContext, Layer, Rules
from webhook.inject.engine import inject
from webhook.inject.patch import apply
from webhook.inject.reasons import Reason

Edit = Callable[[Pod, dict[str, Any]], None]

_VALUES = {
    "MINE": ("1", "$(POD_IP):80", "$(HABITAT_RING)"),
    "POD_IP": ("10.0.0.1",),
    "HAB_LISTEN_HTTP": ("0.0.0.0:7001", "127.0.0.1:9631"),
    "HAB_LISTEN_GOSSIP": ("0.0.0.0:7000",),
    "HAB_LICENSE": ("accept-no-persist",),
    "HAB_SUP_GATEWAY_AUTH_TOKEN": ("t",),
    "HOME": ("/var/tmp",),  # not /tmp: a variable that equals an injected one counts as injected
}
_FLAGS = (
    "--certs=/c --key=/k",
    "--listen-http=0.0.0.0:7001 --listen-gossip=0.0.0.0:7000",
    "--sys-ip-address=10.0.0.1",
    "--group=green",
    "--http-disable",
    "--verbose",
    "--peer=10.0.0.9",
)
_FIELDS = (
    ("image", "example/app:2"),
    ("imagePullPolicy", "Always"),
    ("imagePullPolicy", None),
    ("resources", {"limits": {"cpu": "1"}}),
    ("resources", None),
    ("securityContext", {"runAsUser": 1000, "runAsGroup": 1000}),
    ("securityContext", {"readOnlyRootFilesystem": True}),
    ("securityContext", None),
)
_ANNOTATIONS = (
    ("group", "green"),
    ("ring", "other"),
    ("http-port", "7001"),
    ("discovery", "none"),
    ("probes", "none"),
    ("config", "a = 1"),
    ("config-map", "settings"),
    ("files-secret", "files"),
    ("gateway-auth-secret", "gateway"),
    ("gateway-auth", "managed"),
)
CONTEXTS = (
    InjectionContext(),
    InjectionContext(namespace="shop"),
    InjectionContext(rules=Rules(defaults=(Layer("namespace default", {"group": "red", "ring": "blue"}),))),
)


def _variable(name: str, value: str) -> Edit:
    """Return an edit that replaces a variable in place, or else appends it."""

    def edit(_pod: Pod, container: dict[str, Any]) -> None:
        env = container["env"] = list(container.get("env") or [])
        position = next((index for index, variable in enumerate(env) if variable["name"] == name), len(env))
        env[position : position + 1] = [{"name": name, "value": value}]

    return edit


def _flag(flag: str) -> Edit:
    return lambda _pod, container: container.update(args=[*(container.get("args") or []), *flag.split()])


def _field(name: str, value: Any) -> Edit:
    return lambda _pod, container: container.update({name: copied(value)})


def _annotation(name: str, value: str) -> Edit:
    return lambda pod, _container: pod["metadata"]["annotations"].update({f"habitat.sh/{name}": value})


def _run_as_user(pod: Pod, _container: dict[str, Any]) -> None:
    pod["spec"]["securityContext"] = {"runAsUser": 1000}


EDITS: list[Edit] = [
    _run_as_user,
    *(_variable(name, value) for name, values in _VALUES.items() for value in values),
    *(_flag(flag) for flag in _FLAGS),
    *(_field(name, value) for name, value in _FIELDS),
    *(_annotation(name, value) for name, value in _ANNOTATIONS),
]


@given(cases(Shape()), st.sampled_from(EDITS), st.sampled_from(CONTEXTS), st.booleans())
def test_edited_injection_equals_injection_of_the_edited_original(
    case: Case, first: Edit, context: InjectionContext, defaulted: bool
) -> None:
    """Try every second edit for each pod, because Hypothesis alone would repeat the same few."""
    outcome = inject(case.pod)
    assume(outcome.reason is Reason.INJECTED)
    once = apply(case.pod, outcome.operations)
    for second in EDITS:
        original, edited = copied(case.pod), copied(once)
        for pod in (original, edited):
            if defaulted:
                fill_in_defaults(pod)
            for edit in (first, second):
                edit(pod, _container(pod, case.target))
        _assert_same_result(original, edited, case.target, context)


def _assert_same_result(original: Pod, edited: Pod, target: str, context: InjectionContext) -> None:
    fresh, again = inject(original, context), inject(edited, context)
    assert {str(problem) for problem in again.problems} == {str(problem) for problem in fresh.problems}
    if fresh.problems:
        return
    after, expected = apply(edited, again.operations), apply(original, fresh.operations)
    assert inject(after, context).operations == []
    container = _container(original, target)
    for kind, key in (("env", "name"), ("volumeMounts", "mountPath")):
        user_names = [item[key] for item in container.get(kind) or []]
        before, current = (_names(pod, target, kind, key) for pod in (edited, after))
        assert [name for name in current if name in user_names] == [name for name in before if name in user_names], (
            "something moved"
        )
    for pod in (after, expected):
        fill_in_defaults(pod)
    assert alike(after, expected)


def _container(pod: Pod, name: str) -> dict[str, Any]:
    """Return a container of the pod, so that an edit can modify it."""
    spec = pod["spec"]
    return next(c for c in (*spec["containers"], *(spec.get("initContainers") or ())) if c["name"] == name)


def _names(pod: Pod, container: str, kind: str, key: str) -> list[str]:
    return [item[key] for item in _container(pod, container).get(kind) or []]
