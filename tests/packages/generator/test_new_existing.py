"""What `habitat-webhook new` prints for a workload that is new, and for one that runs."""

import json
import tomllib
from base64 import b64encode

import pytest
import rtoml

from testbed.compatibility.workloads import LINES, builder_for_lines
from testbed.processes.command_line import parse_yaml_stream, run
from testbed.servers.apiserver import fake_api_server
from webhook.packages.generator.headless_service import GENERATED
from webhook.packages.hooks import hook_files

ANY_REDIS, ANY_POSTGRESQL, WEB = LINES["redis"], LINES["postgresql13"][:-2], LINES["web"]
"""These lines name no namespace."""
REDIS, POSTGRESQL = ((package, "--namespace=shop", *flags) for package, *flags in (ANY_REDIS, ANY_POSTGRESQL))
WORKER = ("acme/worker", "--storage=1Gi")
OWN_GROUP = ("--topology=leader", "--ready-command=caught-up")
UNSEEN = ("--offline", "--assume-new")
DURABLE = '--config=appendonly = "yes"'


class Printed:
    def __init__(self, result):
        self.exit_code, self.text, self.notes = result.exit_code, result.stdout, result.stderr
        self.documents = parse_yaml_stream(self.text)
        self.objects = {document["kind"]: document for document in self.documents}
        if self.objects:
            template = next(iter(self.objects.values()))["spec"]["template"]
            self.annotations, self.spec = template["metadata"]["annotations"], template["spec"]
            self.container = self.spec["containers"][0]
            self.config = tomllib.loads(self.annotations.get("habitat.sh/config", ""))

    def apply(self, api):
        """Store the objects. Later changes of this instance are patches."""
        for document in self.documents:
            kind = document["kind"]
            applied = {"kubectl.kubernetes.io/last-applied-configuration": json.dumps(document)}
            document["metadata"].setdefault("annotations", {}).update(applied)
            plural = "networkpolicies" if kind == "NetworkPolicy" else f"{kind.lower()}s"
            api[f"{plural}/{document['metadata']['name']}"] = (
                secret(document["stringData"], document.get("type", "Opaque")) if kind == "Secret" else document
            )
        return self

    def without(self, *annotations, setting=""):
        """Remove what an earlier release did not print."""
        for name in annotations:
            self.annotations.pop(name, None)
        if setting:
            self.annotations["habitat.sh/config"] = rtoml.dumps({k: v for k, v in self.config.items() if k != setting})
        return self

    @property
    def new_defaults(self):
        return ["appendonly" in self.config, "resources" in self.container]


def secret(values, kind="Opaque"):
    return {"type": kind, "data": {key: b64encode(text.encode()).decode() for key, text in values.items()}}


@pytest.fixture
def api(tmp_path):
    with fake_api_server(tmp_path) as server:
        server["namespaces/shop"]["metadata"]["labels"] = {"habitat.sh/injection": "enabled"}
        server["mutatingwebhookconfigurations"] = 403
        yield server


@pytest.fixture
def new(api):
    with builder_for_lines() as builder:
        builder.publish("acme/api/1.0.0/20261102120000", "pkg_binds=([db]=port)", "port = 80", (80,))
        builder.publish("core/elasticsearch/6.8.23/20261102120000", "", "port = 9200", (9200,))
        builder.publish("core/etcd/3.5.0/20261102120000", "pkg_exposes=(port)", "port = 2379", (2379,))
        builder.publish("acme/worker/1.0.0/20261102120000", "pkg_shutdown_timeout_sec=40", "threads = 1")
        yield lambda *line: Printed(
            run("new", *line, "--kubeconfig", api.kubeconfig, HAB_BLDR_URL=builder.url, NO_PROXY="*")
        )


@pytest.mark.parametrize(("line", "defaults", "notes"), [(REDIS, [True, True], 2), (POSTGRESQL, [False, True], 1)])
def test_new_group_gets_every_default_and_the_same_bytes_again(line, defaults, notes, new, api):
    first = new(*line).apply(api)
    assert first.new_defaults == defaults
    assert len(first.notes.splitlines()) == notes, first.notes
    assert new(*line).text == first.text


@pytest.mark.parametrize(
    "responses",
    [{"v1/statefulsets": [{"metadata": {"name": "redis", "namespace": "other"}}]}, {"v1/statefulsets": 403}],
)
def test_group_that_may_run_in_another_namespace_is_tied_to_the_one_that_was_read(responses, new, api):
    api.update(responses)
    printed = new(*ANY_REDIS)
    assert (printed.new_defaults, printed.objects["StatefulSet"]["metadata"]["namespace"]) == ([True, True], "shop")


@pytest.mark.parametrize("line", [REDIS, POSTGRESQL])
@pytest.mark.parametrize("case", ["forbidden", "binary", "deleted", "owned"])
def test_secret_that_cannot_be_kept_is_left_out(line, case, new, api):
    first = new(*line).apply(api)
    name = first.objects["Secret"]["metadata"]["name"]
    owned = api[f"secrets/{name}"] | {"metadata": {"ownerReferences": [{"kind": "ExternalSecret"}]}}
    binary = {"data": api[f"secrets/{name}"]["data"] | {"password": b64encode(b"\xff").decode()}}
    api[f"secrets/{name}"] = {"deleted": 404, "owned": owned, "binary": binary}.get(case, 403)
    again = new(*line)
    assert "Secret" not in again.objects
    assert (again.container.get("env"), again.spec.get("volumes")) == (
        first.container.get("env"),
        first.spec.get("volumes"),
    )
    assert (f"only if {name} exists" in again.notes) == (case in ("forbidden", "deleted"))


def test_secret_without_its_workload_is_kept(new, api):
    values = {"password": "a", "user.toml": "# Ours.\nrequirepass = 'a'\nmasterauth = 'a'\ntimeout = 1\n"}
    api["secrets/redis-passwords"] = secret(values)
    assert new(*REDIS).objects["Secret"]["stringData"] == values


@pytest.mark.parametrize(
    ("line", "is_in_config"),
    [(REDIS, True), (POSTGRESQL, False), (("core/postgresql13",), True), (LINES["web"], True)],
)
def test_own_secret_makes_the_output_reproducible(line, is_in_config, new, api):
    line = (*line, "--namespace=shop")
    first = new(*line, *UNSEEN, "--secret=mine")
    assert new(*line, *UNSEEN, "--secret=mine").text == first.text
    assert ("Secret" in first.objects, "-passwords" in first.text, "mine" in first.text) == (False, False, True)
    assert first.annotations.get("habitat.sh/config-secret") == ("mine" if is_in_config else None)
    first.apply(api)
    assert new(*line).text == first.text


@pytest.mark.parametrize("way", [DURABLE, '--config=appendonly = "YES"', "--secret=mine"])
def test_format_of_existing_volumes_does_not_change(way, new, api):
    new(*REDIS).without(setting="appendonly").apply(api)
    api["secrets/mine"] = secret({"user.toml": 'appendonly = "yes"'})
    refused = new(*REDIS, way)
    assert (refused.exit_code, refused.text, "convert the data first" in refused.notes) == (2, "", True)
    api["secrets/redis-passwords"] = api["secrets/mine"]
    assert new(*REDIS, way).exit_code == 0


def test_stateful_set_that_replaces_a_deployment_keeps_its_password(new, api):
    first = new(*REDIS[:-1], "--storage=none").apply(api)
    assert "appendonly" not in first.config
    assert new(*REDIS, DURABLE).objects["Secret"]["stringData"] == first.objects["Secret"]["stringData"]


@pytest.mark.parametrize("flags", [(), ("--topology=standalone",)])
def test_changed_line_can_add_the_generated_password(flags, new, api):
    assert "Secret" not in new(*REDIS, '--config=protected-mode = "no"', *flags).apply(api).objects
    printed = new(*REDIS)
    assert printed.annotations["habitat.sh/config-secret"] == printed.objects["Secret"]["metadata"]["name"]
    assert printed.config == {"min-slaves-to-write": 1, "appendonly": "yes"}


def test_changed_line_drops_the_secret_only_if_it_has_no_other_setting(new, api):
    new(*REDIS).apply(api)
    assert "redis-passwords" not in new(*REDIS, '--config=requirepass = "a"').text
    api["secrets/redis-passwords"] = secret({"user.toml": 'requirepass = "b"\ntimeout = 1'})
    assert "--config has no effect on requirepass" in new(*REDIS, '--config=requirepass = "a"').notes


def test_settings_of_the_plan_follow_the_size(new, api):
    new(*POSTGRESQL, "--replicas=1").apply(api).objects["StatefulSet"]["spec"]["replicas"] = 3
    assert new(*POSTGRESQL).config == {}


def test_own_secret_is_refused_beside_a_config_map(new, api):
    new(*LINES["web"]).apply(api).annotations["habitat.sh/config-map"] = "mine"
    refused = new(*LINES["web"], "--secret=mine")
    assert (refused.exit_code, "Move its settings" in refused.notes) == (2, True)


def test_choice_of_hooks_stays(new, api):
    ours = new(*POSTGRESQL)
    api["persistentvolumeclaims"] = [{"metadata": {"name": "data-postgresql13-0"}}]
    own = new(*POSTGRESQL, "--package-hooks", "--assume-new")
    assert ("args" in ours.container, "args" in own.container) == (True, False)
    own.apply(api)
    assert new(*POSTGRESQL).text == own.text
    ours.apply(api)
    assert [new(*POSTGRESQL, flag).exit_code for flag in ("--package-hooks", "--topology=standalone")] == [2, 2]


def test_name_of_the_hooks_follows_their_content(new, monkeypatch):
    before = new(*POSTGRESQL)
    other_hooks = hook_files("postgresql") | {"hooks/run": "other"}
    monkeypatch.setattr("webhook.packages.generator.model.hook_files", lambda _name: other_hooks)
    assert new(*POSTGRESQL).spec["volumes"][0]["configMap"]["name"] != before.objects["ConfigMap"]["metadata"]["name"]


def test_own_volumes_resources_and_annotations_stay(new, api):
    running = new(*POSTGRESQL).apply(api)
    hooks, _, shared_memory = running.spec["volumes"]
    hooks["configMap"]["name"], shared_memory["emptyDir"]["sizeLimit"] = "mine", "1Gi"
    running.container["resources"] = {"limits": {"memory": "4Gi"}, "requests": {"cpu": "2"}}
    running.annotations["habitat.sh/leader-unhealthy-after"] = "90"
    printed = new(*POSTGRESQL)
    assert (printed.spec, printed.annotations) == (running.spec, running.annotations)


@pytest.mark.parametrize("annotation", ["kubectl.kubernetes.io/restartedAt", "checksum/habitat-config"])
def test_annotation_that_has_started_a_rollout_stays_out_of_the_manifest(annotation, new, api):
    first = new(*REDIS).apply(api)
    first.annotations[annotation] = "1"
    assert new(*REDIS).text == first.text


def test_probe_from_a_patch_stays(new, api):
    running = new(*REDIS)
    del running.container["readinessProbe"]
    running.apply(api).container["readinessProbe"] = {"tcpSocket": {"port": 6379}}
    assert new(*REDIS).apply(api).container["readinessProbe"] == {"tcpSocket": {"port": 6379}}
    assert new(*REDIS).container["readinessProbe"] == {"tcpSocket": {"port": 6379}}


@pytest.mark.parametrize(
    ("limits", "requested"),
    [([{"spec": {"limits": [{"type": "Container", "default": {"memory": "64Mi"}}]}}], ["cpu"]), (403, [])],
)
def test_limit_range_decides_about_its_resources(limits, requested, new, api):
    api["limitranges"] = limits
    assert list(new(*REDIS).container.get("resources", {}).get("requests", ())) == requested


def test_line_without_a_namespace_requests_nothing_that_any_namespace_limits(new, api):
    api["v1/limitranges"] = [{"spec": {"limits": [{"default": {"cpu": "100m"}}]}}]
    assert "resources" not in new("core/elasticsearch", "--storage=1Gi").container
    assert "resources" in new("core/elasticsearch", "--storage=1Gi", "-n", "shop").container


def test_user_toml_beside_the_password_of_postgresql_is_mounted(new, api):
    new(*POSTGRESQL).apply(api)
    api["secrets/postgresql13-passwords"] = secret({"password": "a", "user.toml": "superuser.password = 'a'"})
    printed = new(*POSTGRESQL)
    assert printed.annotations["habitat.sh/config-secret"] == "postgresql13-passwords"
    assert "-passwords" not in new(*POSTGRESQL, "--secret=mine").text
    printed.apply(api)
    assert "-passwords" not in new(*POSTGRESQL, "--secret=mine").text


@pytest.mark.parametrize(("user_toml", "mode"), [("superuser.password = 'a'", "live"), ("max_lag_bytes = 1", None)])
def test_password_in_user_toml_of_postgresql_reaches_running_members(new, api, user_toml, mode):
    new(*POSTGRESQL).apply(api)
    api["secrets/postgresql13-passwords"] = secret({"password": "a", "user.toml": user_toml})
    (printed := new(*POSTGRESQL)).apply(api)
    assert printed.annotations.get("habitat.sh/config-update") == mode
    assert new(*POSTGRESQL).text == printed.text


def test_workload_in_another_namespace_does_not_matter_with_a_namespace(new, api):
    api["v1/statefulsets"] = [{"metadata": {"name": "redis", "namespace": "other"}}]
    assert all(new(*REDIS, "--namespace=shop").new_defaults)


@pytest.mark.parametrize(
    ("path", "status", "exit_code"),
    [
        ("statefulsets/postgresql13", 403, 2),
        ("statefulsets/postgresql13", 500, 2),
        ("deployments/postgresql13", 403, 2),
        ("persistentvolumeclaims", 403, 2),
        ("persistentvolumeclaims", 401, 2),
        ("secrets/postgresql13-passwords", 401, 2),
    ],
)
def test_unreadable_workload_gets_no_new_password(path, status, exit_code, new, api):
    api[path] = status
    printed = new(*POSTGRESQL)
    assert (printed.exit_code, "Secret" in printed.objects) == (exit_code, False)


def test_password_of_an_applied_manifest_stays_and_other_removals_are_named(new, api):
    new(*REDIS, '--config=requirepass = "a"', "--config=timeout = 1").apply(api)
    printed = new(*REDIS)
    assert (printed.config["requirepass"], printed.config["masterauth"], "Secret" in printed.objects) == (
        "a",
        "a",
        False,
    )
    assert ("removes timeout from" in printed.notes, "keep it out of Git" in printed.notes) == (True, True)


def test_own_secret_without_the_password_for_followers_gets_a_note(new, api):
    api["secrets/mine"] = secret({"user.toml": 'requirepass = "a"'})
    assert "set masterauth" in new(*REDIS, "--secret=mine").notes


def test_single_pod_never_waits_for_a_follower(new, api):
    running = new(*POSTGRESQL, "--replicas=1").apply(api)
    running.objects["StatefulSet"]["spec"]["replicas"] = 3
    del running.annotations["habitat.sh/config"]
    assert "make --replicas match" in new(*POSTGRESQL, "--replicas=1").notes
    running.apply(api)
    assert new(*POSTGRESQL, "--replicas=1").config == {"synchronous": False}


@pytest.mark.parametrize(
    ("kubeconfig", "flags", "exit_code"),
    [
        (None, (), 0),
        ("", (), 0),
        (None, ("--context=shop",), 2),
        ("contexts: [{name: shop, context: {}}]", (), 2),
        ("current-context: deleted", (), 2),
        ("{", (), 2),
        ("{", ("--offline",), 0),
    ],
)
def test_kubeconfig_that_cannot_be_used_is_not_taken_for_none(kubeconfig, flags, exit_code, tmp_path, monkeypatch):
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    if kubeconfig is not None:
        (tmp_path / "config").write_text(kubeconfig)
    with builder_for_lines() as builder:
        variables = {"HAB_BLDR_URL": builder.url, "NO_PROXY": "*", "KUBECONFIG": str(tmp_path / "config")}
        result = run("new", *ANY_REDIS, "--assume-new", *flags, **variables)
        assert (result.exit_code, bool(result.stdout), "namespace:" in result.stdout) == (
            exit_code,
            not exit_code,
            False,
        )
        assert run("new", *WEB, *flags, **variables).exit_code == 0


@pytest.mark.parametrize("line", [ANY_REDIS, ANY_POSTGRESQL, WEB])
def test_manifest_names_the_namespace_only_if_it_depends_on_it(line, new, api):
    first = new(*line)
    assert {item["metadata"].get("namespace") for item in first.objects.values()} == {None}
    first.apply(api).container["workingDir"] = "/own"
    assert {item["metadata"].get("namespace") for item in new(*line).objects.values()} == {"shop"}


@pytest.mark.parametrize(
    ("flag", "name"),
    [
        ("--restricted", "securityContext.runAsNonRoot"),
        ("--topology=leader", "habitat.sh/topology"),
        ("--ready-command=true", "readinessProbe"),
        ("--config=port = 8081", "ports.8081"),
    ],
)
def test_flag_that_is_added_or_removed_takes_effect(flag, name, new, api):
    line = (*WEB, "--namespace=shop", "--storage=none")
    plain, flagged = new(*line), new(*line, flag)
    plain.apply(api)
    added = new(*line, flag)
    # --restricted closes the gateway only of a new workload, which has no clients yet.
    assert added.text.splitlines() == [text for text in flagged.text.splitlines() if "gateway-auth:" not in text]
    added.apply(api)
    again = new(*line)
    assert again.text == plain.text
    assert name in again.notes


@pytest.mark.parametrize(("option", "value", "edited"), [("group", "a", "b"), ("bind", "db:a.a", "db:b.b")])
def test_flag_that_would_undo_a_patch_is_refused_only_if_data_is_at_risk(option, value, edited, new, api):
    line = ("acme/api", f"--{option}={value}", "--storage=none")
    standalone, leader = new(*line), new(*line, "--topology=leader")
    standalone.apply(api).annotations[f"habitat.sh/{option}"] = edited
    undone = new(*line)
    assert (undone.exit_code, f"habitat.sh/{option}" in undone.notes) == (0, True)
    leader.apply(api).annotations[f"habitat.sh/{option}"] = edited
    refused = new(*line, "--topology=leader")
    assert (refused.exit_code, refused.text, f"make --{option} match" in refused.notes) == (2, "", True)
    assert new("acme/api", f"--{option}={edited}", "--topology=leader", "--storage=none").exit_code == 0


def test_what_the_comments_ask_for_stays(new, api):
    filled_in = {
        "habitat.sh/license": "accept-no-persist",
        "habitat.sh/bind": "db:a.a",
        "habitat.sh/ready-port": "none",
    }
    running = new("acme/api")
    running.annotations.update(filled_in)
    running.apply(api)
    again = new("acme/api")
    assert (again.annotations, "add --bind" in again.notes) == (running.annotations, False)
    assert "# To change a default" in again.text


def test_claims_keep_their_storage_class_and_secret_its_keys(new, api):
    running = new(*REDIS)
    running.objects["StatefulSet"]["spec"]["volumeClaimTemplates"][0]["spec"]["storageClassName"] = "fast"
    running.objects["Secret"]["stringData"]["url"] = "redis://own"
    running.apply(api)
    again = new(*REDIS)
    assert again.objects["StatefulSet"]["spec"] == running.objects["StatefulSet"]["spec"]
    assert again.objects["Secret"]["stringData"] == running.objects["Secret"]["stringData"]


def test_workload_that_cannot_be_understood_is_not_replaced(new, api):
    running = new(*REDIS).apply(api)
    assert "Add --storage" in new(*REDIS[:-1], "--storage=none").notes
    running.annotations["habitat.sh/config"] += "timeout = "
    assert "neither TOML nor JSON" in new(*REDIS).notes
    running.container["name"] = "main"
    assert "Rename its container" in new(*REDIS).notes
    del api["statefulsets/redis"]
    api["secrets/redis-passwords"] = secret({"user.toml": 'requirepass = "a'})
    assert "not valid TOML" in new(*REDIS).notes


@pytest.mark.parametrize(("own_grace", "timeout", "grace"), [(30, "40", 43), (300, None, 300)])
def test_time_to_stop_of_the_package_never_shortens_that_of_the_user(own_grace, timeout, grace, new, api):
    running = new("acme/worker", "--accept-license", "--namespace=shop")
    del running.annotations["habitat.sh/shutdown-timeout"]
    running.spec["terminationGracePeriodSeconds"] = own_grace
    running.apply(api)
    again = new("acme/worker", "--accept-license", "--namespace=shop")
    assert again.annotations.get("habitat.sh/shutdown-timeout") == timeout
    assert again.spec["terminationGracePeriodSeconds"] == grace


SINGLE_REDIS = ("core/redis", "--accept-license", "--storage=1Gi")


def take_from_variables(running, entries):
    running.annotations["habitat.sh/config-from-env"] = entries
    running.container["envFrom"] = [{"secretRef": {"name": "own"}}]


def test_password_from_a_variable_is_never_replaced(new, api):
    running = new(*SINGLE_REDIS, "--config-from-secret=requirepass=own/password").apply(api)
    assert "protected mode" not in new(*SINGLE_REDIS).notes
    refused = new(*SINGLE_REDIS, "--topology=leader")
    assert (refused.text, "same password in masterauth" in refused.notes) == ("", True)

    take_from_variables(running, "requirepass=PASSWORD,masterauth=PASSWORD\nmin-slaves-to-write=MIN:number")
    group = new(*SINGLE_REDIS, "--topology=leader").apply(api)
    assert ("Secret" in group.objects, "habitat.sh/config-secret" in group.annotations) == (False, False)
    assert group.config == {"appendonly": "yes"}
    again = new(*SINGLE_REDIS, "--topology=leader")
    assert (again.annotations, again.spec) == (group.annotations, group.spec)


def test_setting_from_a_variable_keeps_its_port_and_refuses_a_flag(new, api):
    running = new(*WEB).apply(api)
    take_from_variables(running, "port=PORT:number")
    running.container["ports"][0]["containerPort"] = 9090
    again = new(*WEB)
    assert (again.annotations, again.spec) == (running.annotations, running.spec)
    assert again.objects["Service"]["spec"]["ports"][0]["port"] == 9090
    refused = new(*WEB, "--config=port = 1")
    assert (refused.text, "takes port from a variable" in refused.notes) == ("", True)


@pytest.mark.parametrize("line", [REDIS, POSTGRESQL, WEB])
def test_only_objects_with_shell_variables_are_marked_for_flux(line, new):
    for document in parse_yaml_stream(new(*line, "--secret=own").text):
        marker = document["metadata"].get("annotations", {}).get("kustomize.toolkit.fluxcd.io/substitute")
        assert marker == ("disabled" if "${" in json.dumps(document) else None)


def test_stateful_set_without_a_port_gets_a_headless_service_also_while_it_runs(new, api):
    old = new(*WORKER, "--no-recommended").apply(api)
    assert "Service" not in old.objects
    assert "--no-recommended, or run: kubectl create service clusterip worker --clusterip=None" in old.notes
    for _ in ("absent", "ours"):
        objects = new(*WORKER).apply(api).objects
        assert objects["StatefulSet"]["spec"] == old.objects["StatefulSet"]["spec"]
        assert objects["Service"]["metadata"]["name"] == objects["StatefulSet"]["spec"]["serviceName"]
        assert objects["Service"]["spec"] == {"clusterIP": "None", "selector": {"app": "worker"}}


@pytest.mark.parametrize(
    "responses",
    [
        {"services/worker": {"spec": {"clusterIP": "None"}}},
        {"services/worker": {"metadata": {"annotations": {GENERATED: "true"}}, "spec": {"ports": [{"port": 1}]}}},
        {"services/worker": 403},
    ],
)
def test_service_that_may_be_of_the_user_is_left_alone(responses, new, api):
    api.update(responses)
    assert list(new(*WORKER).objects) == ["StatefulSet"]


@pytest.mark.parametrize("line", [WORKER, ("core/elasticsearch", "--storage=1Gi")])
def test_defaults_tie_no_new_workload_to_a_namespace(line, new):
    assert "namespace" not in new(*line).objects["Service"]["metadata"]


def test_service_of_another_namespace_is_out_of_the_manifests_reach(new, api):
    api["v1/services"] = [{"metadata": {"name": "worker", "namespace": "other"}}]
    assert new(*WORKER).objects["Service"]["metadata"]["namespace"] == "shop"


def test_restricted_workload_that_may_run_in_another_namespace_stays_portable(new, api):
    api["v1/statefulsets"] = 403
    printed = new("acme/worker", "--restricted")
    assert "namespace" not in printed.objects["Deployment"]["metadata"]
    assert "habitat.sh/gateway-auth" not in printed.annotations
