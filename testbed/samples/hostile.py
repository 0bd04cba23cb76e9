"""Pods that are designed to be expensive to review. Each part can be repeated any number of times.

tests/property/test_growth.py measures their cost, and `make soak` sends them to a real server.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from webhook.common.names.keys import INJECTED
from webhook.inject.annotations.options import REGISTRY
from webhook.inject.patch import Pod
from webhook.inject.record import InjectionRecord

Part = Callable[[Pod, int], None]
"""A function that adds a given number of repetitions of something to a pod."""


def long_annotations(keys: Sequence[str], piece: str) -> Part:
    def put(pod: Pod, size: int) -> None:
        pod["metadata"]["annotations"] |= dict.fromkeys(keys, piece * size)

    return put


def many_keys(field: str, name: str) -> Part:
    def put(pod: Pod, size: int) -> None:
        pod["metadata"][field] |= {name.format(number): "x" for number in range(size)}

    return put


def many_items(path: str, item: Any) -> Part:
    """Return a part that appends to a list of the target container ("args") or of the pod's spec ("spec.volumes")."""
    name = path.removeprefix("spec.")

    def put(pod: Pod, size: int) -> None:
        owner = pod["spec"] if name != path else pod["spec"]["containers"][0]
        owner[name] = [*owner.get(name, ()), *(numbered(item, number) for number in range(size))]

    return put


def numbered(item: Any, number: int) -> Any:
    """Return a copy of an item in which % is replaced with the number, and ^ with the previous number."""
    if isinstance(item, dict):
        return {key: numbered(value, number) for key, value in item.items()}
    if isinstance(item, list):
        return [numbered(value, number) for value in item]
    return item.replace("%", str(number)).replace("^", str(number - 1)) if isinstance(item, str) else item


def long_arg(start: str, piece: str, end: str = "") -> Part:
    """Return a part that sets one arg, with twenty pieces for each repetition."""

    def put(pod: Pod, size: int) -> None:
        pod["spec"]["containers"][0]["args"] = [
            start + "".join(numbered(piece, number) for number in range(20 * size)) + end
        ]

    return put


def own_command(word: str) -> Part:
    """Return a part that repeats a word in a command that passes its args on."""

    def put(pod: Pod, size: int) -> None:
        pod["metadata"]["annotations"]["habitat.sh/entrypoint"] = "custom"
        many_items("command", word)(pod, size)

    return put


def forged_record(pod: Pod, size: int) -> None:
    """Add a record that claims many variables, args, mounts and volumes, and add those variables and args."""
    names = [f"V{number}" for number in range(size)]
    record = InjectionRecord(
        "0.1.0", "app", "0", {"env": names, "args": names, "volumeMounts": names, "volumes": names}
    )
    pod["metadata"]["annotations"][INJECTED] = record.text()
    many_items("env", {"name": "V%", "value": "x"})(pod, size)
    many_items("args", "V%")(pod, size)


def record_of_a_lost_container(pod: Pod, size: int) -> None:
    """Add a record whose container does not exist, and that claims many other parts of the pod."""
    names = [f"s{number}" for number in range(size)]
    variables = [*(f"W{number}" for number in range(size)), "nobody's"]
    added = {"env": variables, "initContainers": names, "ports": names * 2, "labels": names, "volumes": names * 2}
    pod["metadata"]["annotations"][INJECTED] = InjectionRecord("0.1.0", "lost", "0", added).text()
    pod["metadata"]["labels"] |= dict.fromkeys(names, "x")
    many_items("env", {"name": "W%"})(pod, size)
    many_items("ports", {"name": "s%", "containerPort": 1000})(pod, size)
    many_items("spec.volumes", {"name": "s%", "emptyDir": {}})(pod, size)
    sidecar = {"image": "i", "env": [{"name": "W0"}], "volumeMounts": [{"name": "s%", "mountPath": "/s"}]}
    many_items("spec.initContainers", {"name": "s%", **sidecar})(pod, size)
    many_items("spec.containers", {"name": "t%", **sidecar})(pod, size)


PIECES = ("a", "a,", "a%:b.c ", "a.", "[", "{a=", "$(A)", "$(", "$$", "k=v,", "x = 1\n", "-", "/", "é", "\n", "x" * 30)


PARTS: Mapping[str, Part] = {
    **{f"{option.name}: {piece!r}": long_annotations([option.key], piece) for option in REGISTRY for piece in PIECES
    if not option.kind.describe_problem(piece * 40)},
    # Invalid values are only parsed, so one pod can have all of them.
    **{
        f"refused: {piece!r}": long_annotations(
            [option.key for option in REGISTRY if option.kind.describe_problem(piece * 40)], piece
        )
        for piece in PIECES
    },
    **{f"names like {n}": many_keys("annotations", n) for n in ("habitat.sh/x{}", "habitat.sh/servic{}", "y{}")},
    "labels": many_keys("labels", "habitat.sh/l{}"),
    **{
        f"args: {arg}": many_items("args", arg)
        for arg in ("--bind=a%:b.c", "--bind=a:b.c%", "--peer=host%", "--event-meta=k%=v", "--x%", "-x%", "word%", "-v",
                    "--group=g%", "--group=$(A)", "--bind=$(A)%", "$(A)%", "--", "core/redis")
    },
    **{f"command: {word}": own_command(word) for word in ("run", "hab", "--x%", "--", "$(A)%", "--channel")},
    "one arg, many peers": long_arg("--peer=x= ", "a% ", "$$"),
    "one arg, many letters": long_arg("-", "v"),
    "one arg, many commands": long_arg("run ", "hab   "),
    "images": many_items("spec.containers", {"name": "c%", "image": "registry.example.com/" + "x" * 50}),
    "a long name": lambda pod, size: pod["spec"]["containers"].append({"name": "n" * size * 20, "image": "i"}),
    "env": many_items("env", {"name": "V%", "value": "x"}),
    "env, each of the one above": many_items("env", {"name": "V%", "value": "$(V^)"}),
    "env, one name": many_items("env", {"name": "A", "value": "b"}),
    "env, references without end": many_items("env", {"name": "V%", "value": "$(" * 50}),
    "env, empty ones": many_items("env", {"name": "HAB_RING%", "value": ""}),
    "a forged record": forged_record,
    "a record of a lost container": record_of_a_lost_container,
    "ports": many_items("ports", {"name": "p%", "containerPort": 1000}),
    "mounts": many_items("volumeMounts", {"name": "v%", "mountPath": "/hab/svc/redis/%"}),
    "volumes": many_items("spec.volumes", {"name": "v%", "emptyDir": {}}),
    "containers": many_items("spec.containers", {"name": "c%", "image": "i"}),
    "init containers": many_items("spec.initContainers", {"name": "i%", "image": "i", "args": ["a"]}),
}  # fmt: skip


def hostile_pod(parts: Sequence[str], size: int) -> Pod:
    """Return a pod in which each of the named parts is repeated `size` times."""
    pod: Pod = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": "redis",
            "labels": {},
            "annotations": {"habitat.sh/service": "redis", "habitat.sh/container": "app"},
        },
        "spec": {"containers": [{"name": "app", "image": "core/redis:7"}]},
    }
    for part in parts:
        PARTS[part](pod, size)
    return pod
