"""Edit a PostgreSQL group from `new` with the kustomize overlays that a new team would write."""

import time

import yaml

from testbed.manual.documented import commands
from testbed.manual.reader import Reader
from testbed.services.packages import POSTGRESQL
from testbed.services.procedures.setting import procedure
from testbed.services.results import Result
from testbed.services.scenario import Run
from testbed.services.workload import Manifest, until

_NAME = "postgresql15"
_ROLLOUT = f"kubectl -n shop rollout status statefulset/{_NAME}"
_MAX_STATUS_SECONDS = 10


def _save_base(run: Run, reader: Reader) -> None:
    run.product.image(POSTGRESQL)
    new, _ = commands("postgresql.md")["Create the group"]
    reader.run(f"{new.partition(' | ')[0]} >base.yaml")


def _apply(reader: Reader, **overlay: object) -> str:
    """Return what kubectl prints, whether it succeeds or not."""
    (reader.folder / "kustomization.yaml").write_text(yaml.safe_dump({"resources": ["base.yaml"], **overlay}))
    return reader.run("kubectl -n shop apply -k . 2>&1 || true")


def _template(**fields: Manifest) -> list[Manifest]:
    patch = {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": _NAME}, "spec": {"template": fields}}
    return [{"patch": yaml.safe_dump(patch), "target": {"kind": "StatefulSet"}}]


def _wait_for_commit(reader: Reader) -> None:
    sql = "DROP SCHEMA IF EXISTS kept; CREATE SCHEMA kept"
    psql = f"timeout 5 psql -w -h {_NAME}-leader -U admin -d postgres -c '{sql}'"
    script = f"PGPASSWORD=\\$(cat /run/secrets/postgresql/password) {psql}"
    line = f'kubectl -n shop exec {_NAME}-0 -c {_NAME} -- sh -c "{script}" || true'
    until("a commit", lambda: "CREATE SCHEMA" in reader.run(line), 60, 1)


def _one_pod(run: Run, reader: Reader) -> None:
    _save_base(run, reader)
    replicas = [{"name": _NAME, "count": 1}]
    output = _apply(reader, replicas=replicas)
    assert "WritesNeedFollower" in output, output
    assert "add `synchronous = false` to habitat.sh/config" in output, output
    line = {"annotations": {"habitat.sh/config": "synchronous = false"}}
    output = _apply(reader, replicas=replicas, patches=_template(metadata=line))
    assert f"statefulset.apps/{_NAME} created" in output, output
    reader.run(_ROLLOUT)
    _wait_for_commit(reader)


def _password_and_scale(run: Run, reader: Reader) -> None:
    _save_base(run, reader)
    _apply(reader)
    reader.run(_ROLLOUT)
    _wait_for_commit(reader)
    secret = f"{_NAME}-passwords"
    generator = [{"name": secret, "literals": ["password=another"]}]
    (reader.folder / "base.yaml").write_text(yaml.safe_dump_all(_without_secret(reader)))
    output = _apply(reader, namespace=run.namespace, secretGenerator=generator)
    assert f"the rollout stalls until you also put it into the Secret {secret}" in output, output
    status = until("an error", lambda: "PasswordsDiffer" in (found := run.status()).stdout and found, 120, 2)
    assert status.returncode == 1, status.stdout
    generated = reader.run("kubectl -n shop get secrets -o name").partition(f"/{secret}-")[2].split()[0]
    reader.words["6k2t9h"] = generated
    reader.follow("passwords.md", "If the Secret gets another name")
    _wait_for_commit(reader)

    reader.run(f"kubectl -n shop scale statefulset/{_NAME} --replicas=1")
    until("one pod", lambda: len(reader.run("kubectl -n shop get pods -o name").split()) == 1, 120, 1)
    began = time.monotonic()
    until("an error", lambda: "is its only pod" in run.status().stdout, 200, 1)
    result = Result(f"{run.scenario.name}/status", seconds := time.monotonic() - began)
    result.require(seconds <= _MAX_STATUS_SECONDS, "status reports the missing follower late")
    run.record(result)
    reader.run(f"kubectl -n shop scale statefulset/{_NAME} --replicas=3", _ROLLOUT)
    _wait_for_commit(reader)


def _without_secret(reader: Reader) -> list[Manifest]:
    documents = yaml.safe_load_all((reader.folder / "base.yaml").read_text())
    return [document for document in documents if document and document["kind"] != "Secret"]


SCENARIOS = [procedure("overlays/one-pod", _one_pod), procedure("overlays/password", _password_and_scale)]
