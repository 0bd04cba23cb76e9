"""After random edits of a running workload and its other objects, the same line of `new` loses nothing in silence.

Each seed draws a line, a way to create the workload, and edits that arrive in the ways that owners use. Set
NEW_EDIT_SEEDS to try more seeds.
"""

import copy
import json
import os
import random
import re
import sys
import tomllib

import pytest

from testbed.compatibility.workloads import LINES
from testbed.processes.command_line import parse_yaml_stream
from tests.apiserver.test_new_running import (  # noqa: F401 - two of them are fixtures
    CLIENT_SIDE,
    PASSWORD_SOURCES,
    POSTGRESQL,
    SERVER_SIDE,
    builder_url,
    owner,
    pod_spec,
)
from tests.support.nightly import nightly

SEEDS = range(int(os.environ.get("NEW_EDIT_SEEDS", "8")))
COMMANDS = (LINES["web"], LINES["redis"], POSTGRESQL, (*LINES["redis"][:-1], "--replicas=3", "--restricted"))
WAYS = ("apply", "server-side", "edit", "patch")


def annotations(workload):
    return workload["spec"]["template"]["metadata"]["annotations"]


def container(workload):
    return next(entry for entry in pod_spec(workload)["containers"] if entry["name"] == workload["metadata"]["name"])


def add_setting(workload):
    annotations(workload)["habitat.sh/config"] = "own = 1\n" + annotations(workload).get("habitat.sh/config", "")


def change_settings(workload):
    text = annotations(workload).get("habitat.sh/config", "")
    annotations(workload)["habitat.sh/config"] = text.replace("= 4", "= 8").replace("write = 1", "write = 2")


def add_volume(workload):
    pod_spec(workload).setdefault("volumes", []).append({"name": "own", "persistentVolumeClaim": {"claimName": "own"}})
    container(workload).setdefault("volumeMounts", []).append({"name": "own", "mountPath": "/own"})


def move_password(workload):
    for volume in pod_spec(workload).get("volumes", ()):
        if volume["name"] == "passwords":
            del volume["secret"]
            volume["csi"] = PASSWORD_SOURCES["csi"]
    for variable in container(workload).get("env", ()):
        if variable["name"] == "REDISCLI_AUTH":
            variable["valueFrom"] = {"secretKeyRef": {"name": "vault", "key": "admin"}}


def add_password(workload):
    variable = {"name": "TOKEN", "valueFrom": {"secretKeyRef": {"name": "vault", "key": "token"}}}
    container(workload).setdefault("env", []).append(variable)


def add_sidecar(workload):
    annotations(workload)["habitat.sh/container"] = workload["metadata"]["name"]
    pod_spec(workload)["containers"].append({"name": "metrics", "image": "metrics:1"})


def set_resources(workload):
    container(workload)["resources"] = {"limits": {"memory": "2Gi"}, "requests": {"memory": "1Gi"}}


def set_options(workload):
    annotations(workload).update({"habitat.sh/shutdown-timeout": "90", "habitat.sh/ring": "own"})
    container(workload).setdefault("args", []).append("--no-color")


def set_user(workload):
    pod_spec(workload).setdefault("securityContext", {}).update(runAsUser=1000, fsGroup=1000)


def set_probe(workload):
    container(workload)["readinessProbe"] = {"exec": {"command": ["/own/ready"]}, "periodSeconds": 3}


def scale(workload):
    workload["spec"]["replicas"] = 5


def set_image(workload):
    container(workload)["image"] = "mirror.example.com/own:99.0-20270101000000"


EDITS = (
    *(add_setting, change_settings, add_volume, move_password, add_password, add_sidecar),
    *(set_resources, set_options, set_user, set_probe, scale, set_image),
)


def publish_on_port_80(service):
    service["spec"]["ports"][0] |= {"port": 80, "targetPort": service["spec"]["ports"][0]["port"]}


def rename_port(service):
    service["spec"]["ports"][0]["name"] = "own"


def add_port(service):
    service["spec"]["ports"].append({"name": "metrics", "port": 9100})


def select_green(service):
    service["spec"]["selector"]["app"] = "green"


def select_track(service):
    service["spec"]["selector"]["track"] = "green"


def open_node_port(service):
    service["spec"]["type"] = "NodePort"


def allow_two(budget):
    budget["spec"]["maxUnavailable"] = 2


def require_two(budget):
    budget["spec"] = {"minAvailable": 2, "selector": budget["spec"]["selector"]}


def edit_file(config_map):
    config_map["data"][min(config_map["data"])] += "\n# hunter2"


def add_key(stored):
    stored["data"] = stored.get("data", {}) | {"own": "aHVudGVyMg=="}


def annotate(document):
    document["metadata"].setdefault("annotations", {})["example.com/token"] = "hunter2"


OBJECT_EDITS = {
    "Service": (publish_on_port_80, rename_port, add_port, select_green, select_track, open_node_port, annotate),
    "PodDisruptionBudget": (allow_two, require_two, annotate),
    "ConfigMap": (edit_file, add_key, annotate),
    "Secret": (add_key, annotate),
}


def edit_object(owner, document, choice, pipe):  # noqa: F811
    """Make two edits in the saved manifest of an object and apply that, or make them in the cluster."""
    is_saved = choice.random() < 0.3
    edited = copy.deepcopy(document) if is_saved else owner.read(document)
    for edit in choice.sample(OBJECT_EDITS[document["kind"]], 2):
        edit(edited)
    if is_saved:  # kubectl cannot replace a port or a limit that no earlier apply has set.
        owner.kubectl("delete", document["kind"], document["metadata"]["name"])
        owner.send([edited], pipe)
    else:
        owner.cluster.administer("PUT", object_path(owner, document), edited)


def object_path(owner, document):  # noqa: F811
    root = "/api/v1" if document["apiVersion"] == "v1" else f"/apis/{document['apiVersion']}"
    return f"{root}/namespaces/{owner.namespace}/{document['kind'].lower()}s/{document['metadata']['name']}"


def object_facts(owner, saved):  # noqa: F811
    """Return the values of the other objects, each by its object and the word with which a note would name it."""
    found = {}
    for document in saved[1:]:
        live, subject = owner.read(document), f"{document['kind']} {document['metadata']['name']}"
        values = live.get("spec", {}) | live.get("data", {}) | live["metadata"].get("annotations", {})
        values |= {f"ports.{port['port']}": port for port in values.pop("ports", ())}
        if "type" in values:  # The API server sets and clears these with the type.
            values = {name: value for name, value in values.items() if name != "externalTrafficPolicy"}
            values = {name: {**v, "nodePort": None} if name.startswith("ports.") else v for name, v in values.items()}
        found |= {(subject, name): value for name, value in values.items() if "last-applied" not in name}
    return found


def deliver(owner, saved, edit, way, editor):  # noqa: F811
    """Make an edit in the saved manifest and apply that, or make it in the cluster."""
    workload = saved[0]
    reference = f"{workload['kind']}/{workload['metadata']['name']}"
    if way in ("apply", "server-side"):
        edit(workload)
        owner.send(saved[:1], CLIENT_SIDE if way == "apply" else SERVER_SIDE)
        return
    edit(edited := owner.read(workload))
    if edit is scale:
        owner.kubectl("scale", reference, f"--replicas={edited['spec']['replicas']}")
    elif way == "patch":
        owner.kubectl(
            "patch",
            reference,
            "--type=json",
            "-p",
            json.dumps([{"op": "add", "path": "/spec", "value": edited["spec"]}]),
        )
    else:
        editor.with_suffix(".json").write_text(json.dumps(edited["spec"]))
        owner.kubectl("edit", reference, "-o", "json", "--validate=false")


def facts(owner, saved):  # noqa: F811
    """Return what is in force, each value by the word with which a note would name it."""
    workload = copy.deepcopy(owner.read(saved[0]))
    options, main, spec = annotations(workload), container(workload), pod_spec(workload)
    found = tomllib.loads(options.pop("habitat.sh/config", "")) | options | {"replicas": workload["spec"]["replicas"]}
    for parent in (main, spec):
        for name, value in parent.items():
            if name in ("env", "volumes", "volumeMounts", "containers"):
                found |= {f"{name}.{entry['name']}": entry for entry in value if entry is not main}
            elif value:
                found[name if parent is main else f"spec.{name}"] = value
    secrets = owner.cluster.get("secrets", "-n", owner.namespace)["items"]
    return found | {secret["metadata"]["name"]: secret["data"] for secret in secrets}


@pytest.fixture
def editor(tmp_path, monkeypatch):
    """The editor of `kubectl edit`. It replaces the spec with that in the JSON file beside it."""
    script = tmp_path / "editor.py"
    script.write_text(
        "import json, pathlib, sys\n"
        "file, spec = pathlib.Path(sys.argv[1]), pathlib.Path(__file__).with_suffix('.json')\n"
        "file.write_text(json.dumps(json.loads(file.read_text()) | {'spec': json.loads(spec.read_text())}))\n"
    )
    monkeypatch.setenv("KUBE_EDITOR", f"{sys.executable} -S {script}")
    return script


@pytest.mark.parametrize("seed", [seed if seed < len(COMMANDS) else nightly(seed) for seed in SEEDS])
def test_same_line_loses_nothing_in_silence(owner, editor, seed):  # noqa: F811
    choice = random.Random(seed)
    line, pipe = COMMANDS[seed % len(COMMANDS)], choice.choice((CLIENT_SIDE, SERVER_SIDE))
    saved, edits = owner.new(*line), choice.sample(EDITS, 7)
    for edit in edits[:3]:
        edit(saved[0])
    owner.send(saved, choice.choice((("create",), pipe)))
    # An owner who applies the saved manifest after a patch undoes the patch without our help.
    ways = sorted((choice.choice(WAYS) for _ in edits[3:]), key=lambda way: way in ("edit", "patch"))
    for edit, way in zip(edits[3:], ways, strict=True):
        deliver(owner, saved, edit, way, editor)
    for document in saved[1:]:
        edit_object(owner, document, choice, pipe)

    for _ in range(2):  # The second run must not take what the first has kept for a flag that was removed.
        before, result = facts(owner, saved), owner.attempt(*line, "-n", owner.namespace)
        if result.exit_code:
            assert (result.stdout, "--replicas" in result.stderr, scale in edits) == ("", True, True), result.stderr
            return
        objects_before = object_facts(owner, saved)
        owner.send(parse_yaml_stream(result.stdout), pipe)
        after, objects_after = facts(owner, saved), object_facts(owner, saved)
        lost = {name for name, value in before.items() if after.get(name) != value}
        # Only a value that a flag can set may be taken for a change of the command.
        of_flags = {"own", "workers", "min-slaves-to-write", "image"}
        assert lost <= {*of_flags, *(["replicas"] if "--replicas=3" in line else [])}
        notes = [note for note in result.stderr.splitlines() if re.search("manifest (removes|changes)", note)]
        assert [name for name in lost if name not in "".join(notes)] == [], result.stderr
        assert result.stderr.startswith("warning: ") == ("image" in lost)
        changed = {key for key, value in objects_before.items() if objects_after.get(key) != value}
        named = {(subject, name) for subject, name in objects_before for note in notes if is_named(subject, name, note)}
        if pipe == SERVER_SIDE:
            named |= {(subject, "selector") for subject in re.findall("in the selector of (.+?):", result.stderr)}
        assert named == changed, result.stderr
        assert not re.search("hunter2|aHVudGVyMg", result.stderr)


def is_named(subject, name, note):
    return note.endswith(f" {subject}") and re.search(rf"[ .]{re.escape(name)}[ ,/]", note.removesuffix(subject))
