"""What `new` says about the live values that its manifest changes, and what --no-recommended leaves out."""

import pytest

from tests.packages.generator.test_new_existing import (
    ANY_POSTGRESQL,
    OWN_GROUP,
    POSTGRESQL,
    REDIS,
    WEB,
    WORKER,
    api,
    new,
)

__all__ = ["api", "new"]

REPOSITORY = "mirror.example.com/core/postgresql13"


@pytest.mark.parametrize(
    ("tag", "is_newer"),
    [
        (":13.20-20200101000000", True),
        (":13.18-20270101000000", True),
        (":13.20", True),
        (":13.20-alpine", True),
        (":13.20-20270101000000-arm64", True),
        (f":13.20-20270101000000@sha256:{'0' * 64}", True),
        (":13.18-20261102120000", False),
        (":13.9-20270101000000", False),
        (":13.18", False),
        (":13", False),
        (":latest", False),
        (":4711", False),
        (f"@sha256:{'0' * 64}", False),
    ],
)
def test_other_image_is_named_and_an_older_release_gets_the_first_line(tag, is_newer, new, api):
    first = new(*POSTGRESQL).apply(api)
    printed, first.container["image"] = first.container["image"], REPOSITORY + tag
    notes = new(*POSTGRESQL).notes
    assert f"changes image (from {REPOSITORY}{tag} to {printed}) in the running workload" in notes
    assert (notes.startswith("warning: "), f"--image {REPOSITORY}{tag} " in notes) == (is_newer, is_newer)
    kept = new(*POSTGRESQL, f"--image={REPOSITORY}{tag}")
    assert (kept.container["image"], "warning" in kept.notes) == (REPOSITORY + tag, False)


@pytest.mark.parametrize(
    ("line", "edit", "change", "is_rollout"),
    [
        (WEB, {}, "--image=registry.example.com/web:2", True),
        (WEB, {}, "--config=threads = 2", True),
        (WEB, {}, "--replicas=4", False),
        (WEB, {}, "--storage=1Gi", False),
        (WEB, {"paused": True}, "--config=threads = 2", False),
        (WEB, {"replicas": 0}, "--config=threads = 2", False),
        (POSTGRESQL, {}, "--config=max_connections = 50", True),
        (POSTGRESQL, {"updateStrategy": {"type": "OnDelete"}}, "--config=max_connections = 50", False),
    ],
)
def test_rollout_is_named_if_the_manifest_starts_one(line, edit, change, is_rollout, new, api):
    new(*line).apply(api).documents[0]["spec"].update(edit)
    assert ("applying it starts a rollout" in new(*line, change).notes) == is_rollout


@pytest.mark.parametrize("tag", ["2.4.0-rc1", "2.3", "3", "latest", "git-abc1234"])
def test_own_tag_that_may_be_newer_gets_no_warning(tag, new, api):
    new(*WEB, "--image=registry.example.com/web:2.3.1").apply(api)
    assert "warning" not in new(*WEB, f"--image=registry.example.com/web:{tag}").notes


@pytest.mark.parametrize("name", ["ports", "image", "env", "spec", "name"])
def test_workload_may_have_the_name_of_a_field(name, new, api):
    line = (*WEB, f"--name={name}", "--image=registry.example.com/name/web:1")
    first = new(*line).apply(api)
    assert new(*line).text == first.text


def test_edit_stays_only_while_it_fits_the_command(new, api):
    first = new(*WEB, *OWN_GROUP, "--replicas=5")
    service, budget = first.documents[1]["spec"], first.objects["PodDisruptionBudget"]["spec"]
    service["selector"] |= {"habitat.sh/leader": "true", "track": "green"}
    service["clusterIP"], budget["minAvailable"] = "None", budget.pop("maxUnavailable") + 3
    first.apply(api)
    same = new(*WEB, *OWN_GROUP, "--replicas=5")
    assert ([document["spec"] for document in same.documents[1::3]], "delete" in same.notes) == (
        [service, budget],
        False,
    )
    assert "minAvailable" not in new(*WEB, *OWN_GROUP, "--replicas=3").text
    assert new(*WEB, "--replicas=0").documents[1]["spec"]["selector"] == {"app": "web", "track": "green"}


def test_minimum_that_kubectl_would_leave_in_the_budget_of_a_smaller_group_is_named(new, api):
    budget = new(*REDIS, "--replicas=5").apply(api).objects["PodDisruptionBudget"]["spec"]
    budget["minAvailable"] = budget.pop("maxUnavailable") + 3
    assert "has minAvailable: first replace that" in new(*REDIS, "--replicas=3").notes


def test_each_of_many_settings_is_named_without_its_value(new, api):
    names = [f"setting{number}" for number in range(30)]
    new(*WEB, *(f'--config={name} = "hunter2"' for name in names)).apply(api)
    notes = new(*WEB, *(f'--config={name} = "hunter3"' for name in names)).notes
    assert (f"changes {', '.join(names)} in the settings" in notes, "hunter" in notes) == (True, False)


@pytest.mark.parametrize(
    ("response", "note"),
    [(404, "adds PodDisruptionBudget redis beside"), (403, "may undo your edits of"), (500, "may undo your edits of")],
)
def test_object_that_is_deleted_or_unreadable_is_named(response, note, new, api):
    first = new(*REDIS).apply(api)
    api["poddisruptionbudgets/redis"] = response
    again = new(*REDIS)
    assert (again.text, note in again.notes) == (first.text, True)


def test_probe_that_kubectl_would_leave_beside_the_command_is_named(new, api):
    new(*WEB).apply(api).container["readinessProbe"] = {"tcpSocket": {"port": 8080}}
    assert "a readiness probe with tcpSocket: remove --ready-command" in new(*WEB, "--ready-command=true").notes


@pytest.mark.parametrize("others", [403, [{"spec": {"limits": [{"max": {"cpu": "1", "memory": "1Gi"}}]}}]])
def test_limit_range_of_another_namespace_matters_only_to_a_manifest_without_one(others, new, api):
    api["v1/limitranges"] = others
    database, cluster = new(*ANY_POSTGRESQL), new("core/etcd", "--clustered")
    assert set(database.container["resources"]["requests"]) == {"cpu", "memory"}
    assert ("namespace" in cluster.documents[0]["metadata"], "resources" in cluster.container) == (False, False)
    assert "requests no cpu or memory" in cluster.notes
    assert "resources" in new("core/etcd", "--clustered", "--namespace=shop").container


@pytest.mark.parametrize("line", [WORKER, ("core/etcd", "--clustered")])
def test_no_recommended_lasts_and_takes_nothing_from_a_workload_that_has_the_settings(line, new, api):
    declined = new(*line, "-n", "shop", "--no-recommended").apply(api)
    assert new(*line, "-n", "shop", "--no-recommended").text == declined.text
    adopted = new(*line, "-n", "shop", "--recommended").apply(api)
    assert ("the manifest adds" in adopted.notes, adopted.text == declined.text) == (True, False)
    assert new(*line, "-n", "shop", "--no-recommended").text == adopted.text
