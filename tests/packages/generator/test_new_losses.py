"""A new workload keeps its data and has its own password, and `new` refuses what is known to lose either."""

import re

import pytest

from testbed.processes.command_line import inject, parse_yaml_stream
from tests.packages.generator.test_new_clustered import api, as_earlier_release, new
from tests.packages.generator.test_new_existing import UNSEEN, secret
from webhook.common.plans.catalog import PLANS

__all__ = ["api", "new"]

LEADER, NONE, CLAIM = "--topology=leader", "--storage=none", "persistentvolumeclaims"
OLD_POSTGRESQL = {"version": "11.2"}
POSTGRESQL = {"version": "15.0", "defaults": 'superuser.password = "admin"'}
LOGINS = {
    "core/redis": ({}, "requirepass"),
    "core/postgresql15": (POSTGRESQL, "password"),
    "core/postgresql11": (POSTGRESQL | OLD_POSTGRESQL, "password"),
    "core/grafana": ({"defaults": 'admin_pass = "password"'}, "admin_pass"),
    "core/mariadb": ({}, ""),
}
SHAPES = ([], [LEADER], ["--clustered"], ["--replicas=3"], [NONE, "--restricted"])


def refusal(printed):
    assert (printed.exit_code, printed.text) == (2, "")
    return " ".join(printed.notes.split())


def without_random_values(printed):
    return re.sub(r'"?\b[0-9a-f]{32,}\b"?|passwords-[0-9a-f]{8}', "", printed.text)


@pytest.mark.parametrize("plan", PLANS, ids=lambda plan: plan.names[0])
def test_line_means_one_thing_and_the_webhook_accepts_it(plan, new):
    version = ".".join(map(str, plan.min_version or (plan.max_version or 1,)))
    for shape in SHAPES:
        line = (f"core/{plan.names[0]}", *shape)
        online = new(*line, version=version)
        assert without_random_values(new(*line, *UNSEEN, version=version)) == without_random_values(online)
        assert online.exit_code == 2 or inject(online.text).exit_code == 0


@pytest.mark.parametrize(
    "line",
    [("core/redis", NONE), ("core/etcd",), ("acme/ledger",), ("core/nginx", "--storage=1Gi"), ("core/nginx", LEADER)],
    ids=" ".join,
)
@pytest.mark.parametrize("flags", [(), ("--recommended",)])
def test_workload_with_data_needs_a_cluster_or_the_users_word(line, flags, new):
    assert "is new, add --assume-new" in refusal(new(*line, "--offline", *flags))


def test_workload_without_data_needs_neither(new):
    assert (
        new("acme/ledger", "--offline", template="").exit_code == new("acme/ledger", "--offline", NONE).exit_code == 0
    )


def test_cluster_wins_over_the_users_word(new, api):
    running = new("core/redis").without(setting="appendonly").apply(api)
    again = new("core/redis", "--assume-new")
    assert (again.config, again.objects["Secret"]["stringData"]) == ({}, running.objects["Secret"]["stringData"])


def test_claims_of_a_database_alone_do_not_say_how_it_has_stored_its_data(new, api):
    api[CLAIM] = [{"metadata": {"name": "data-redis-0"}}]
    api["secrets/redis-passwords"] = secret({"password": "a", "user.toml": 'requirepass = "a"\nmasterauth = "a"'})
    assert """also add --config 'appendonly = "no"', or it starts empty""" in refusal(new("core/redis"))
    api[CLAIM].append({"metadata": {"name": "data-mariadb-0"}})
    assert "Use --restricted only if it has run with that flag" in refusal(new("core/mariadb"))
    printed = new("core/redis", "--assume-new", '--config=appendonly = "no"')
    assert (printed.config, printed.objects["Secret"]["stringData"]["password"]) == ({"appendonly": "no"}, "a")


def test_generated_passwords_differ_in_a_field_that_the_api_server_never_changes(new, api):
    first, second = (new("core/redis", *UNSEEN).objects["Secret"]["type"] for _ in range(2))
    assert first != second
    stored = new("core/redis").apply(api).objects["Secret"]
    assert new("core/redis").objects["Secret"]["type"] == stored["type"]
    api["secrets/redis-passwords"]["type"] = "Opaque"
    assert "type" not in new("core/redis").objects["Secret"]


@pytest.mark.parametrize("flags", [(), ("--no-recommended",)])
@pytest.mark.parametrize("package", LOGINS)
def test_single_server_gets_a_volume_and_a_password_and_keeps_both(package, flags, new, api):
    options, setting = LOGINS[package]
    first = new(package, *flags, **options).apply(api)
    values = first.objects["Secret"]["stringData"]
    assert not setting or f'{setting} = "{values["password"]}"' in values["user.toml"]
    assert ("StatefulSet" in first.objects, "is public" in first.notes) == (True, False)
    assert new(package, *flags, **options).text == first.text


@pytest.mark.parametrize("flags", [(), ("--recommended",)])
def test_running_server_keeps_its_kind_and_its_public_password(flags, new, api):
    running = new("core/postgresql15", NONE, "--config-from-secret=superuser.password=a/b", **POSTGRESQL)
    del running.container["env"]
    running.without("habitat.sh/config-from-env").apply(api)
    again = new("core/postgresql15", *flags, **POSTGRESQL)
    assert (list(again.objects), again.spec) == (["Deployment", "Service"], running.spec)
    assert "default for superuser.password is public" in again.notes


def test_public_password_that_cannot_be_generated_is_refused_until_it_is_set(new, api):
    line, options = ("core/mssql",), {"defaults": 'sa_password = "Pass@word1"'}
    assert "add --config-from-secret sa_password=SECRET/KEY" in refusal(new(*line, **options))
    assert new(*line, "--config-from-secret=sa_password=own/key", **options).exit_code == 0
    api["secrets/own"] = secret({"user.toml": "port = 1"})
    assert "set it in the Secret own" in refusal(new(*line, "--secret=own", **options))


@pytest.mark.parametrize(
    ("line", "options", "way"),
    [
        (("core/mysql", LEADER), {}, "Remove --topology leader"),
        (("core/postgresql11", LEADER), OLD_POSTGRESQL, "Remove --topology leader"),
        (("core/postgresql15", LEADER, "--package-hooks"), POSTGRESQL, "Remove --package-hooks"),
        (("acme/ledger", LEADER), {}, "Add --ready-command"),
        (("acme/ledger", LEADER, NONE), {}, "Add --ready-command"),
        (("acme/ledger", LEADER), {"template": ""}, "If the group keeps no data, add --storage none"),
        (("core/vault",), {"defaults": "dev.mode = true"}, "add --config 'dev.mode = false'"),
        (("core/postgresql15", "--replicas=3"), POSTGRESQL, "Use --topology leader"),
        (("core/redis", "--clustered"), {}, "Remove --clustered, and use --topology leader"),
        (("core/mariadb", "--replicas=2"), {}, "Use --replicas 1"),
        (("core/etcd", "--replicas=3"), {}, "Use --clustered"),
        (("core/etcd", LEADER), {}, "Use --clustered"),
    ],
)
def test_new_workload_that_would_lose_data_is_refused_but_a_running_one_gets_its_release(line, options, way, new, api):
    assert way in refusal(new(*line, **options))
    with as_earlier_release():
        new(*line, "--storage=1Gi", **options).apply(api)
    assert new(*line, "--storage=1Gi", "--image=registry.example.com/next:2", **options).exit_code == 0


@pytest.mark.parametrize("change", ["--replicas=3", LEADER])
def test_running_server_does_not_become_one_that_loses_data(change, new, api):
    new("core/postgresql15", **POSTGRESQL).apply(api)
    refusal(new("core/postgresql15", change, **POSTGRESQL))


@pytest.mark.parametrize("change", ["--image=registry.example.com/next:2", "--config=a = 1", "--storage=1Gi"])
def test_pod_with_the_only_copy_is_not_replaced(change, new, api):
    running = new("acme/ledger", NONE).apply(api)
    assert new("acme/ledger").spec == running.spec
    assert "data-volumes.md#move-data-to-a-volume" in refusal(new("acme/ledger", change))
    assert new("acme/ledger", change, NONE).exit_code == 0
    running.objects["Deployment"]["spec"]["paused"] = True
    assert "data-volumes.md#move-data-to-a-volume" in refusal(new("acme/ledger", change))
    running.objects["Deployment"]["spec"]["replicas"] = 0
    assert new("acme/ledger", change).exit_code == 0


def test_pod_whose_data_is_beside_its_volume_is_not_replaced(new, api):
    assert "DataInVar" in refusal(new("core/rabbitmq", "--no-keep-var"))
    with as_earlier_release():
        new("core/rabbitmq", "--no-keep-var").apply(api)
    assert "add --keep-var" in refusal(new("core/rabbitmq", "--config=a = 1"))
    assert new("core/rabbitmq", "--keep-var").exit_code == 0
    running = new("acme/ledger", NONE).apply(api)
    running.annotations["habitat.sh/data-volume"], running.spec["volumes"] = "own", [{"name": "own", "emptyDir": {}}]
    assert "has no volume" in refusal(new("acme/ledger", "--config=a = 1"))


def test_stopped_stateful_set_does_not_start_beside_the_deployment(new, api):
    deployment = new("core/redis", NONE)
    new("core/redis", "--replicas=0").apply(api)
    api["deployments/redis"] = deployment.objects["Deployment"]
    assert "Deployment" in new("core/redis").objects
    assert "would serve beside it" in refusal(new("core/redis", "--storage=10Gi"))
    api["deployments/redis"]["spec"]["replicas"] = 0
    assert "StatefulSet" in new("core/redis").objects


def test_password_moves_from_a_flag_to_a_secret(new, api):
    new("core/redis", '--config=requirepass = "mine"').apply(api)
    assert new("core/redis", "--config-from-secret=requirepass=own/key").config == {"appendonly": "yes"}


def test_broker_with_a_password_from_a_secret_still_gets_its_user(new, api):
    for _ in ("new", "running"):
        printed = new("core/rabbitmq", "--config-from-secret=default_pass=own/key").apply(api)
        assert (printed.config, "Secret" in printed.objects) == ({"default_user": "admin"}, False)


def test_setting_that_replaces_the_login_is_named(new):
    assert "the server gets no user" in new("core/mariadb", '--config=bind_address = "0.0.0.0"').notes


@pytest.mark.parametrize("path", ["hosts", "db"])
def test_list_or_table_cannot_come_from_one_key(path, new):
    printed = new("acme/ledger", f"--config-from-secret={path}=own/key", defaults="hosts = []\ndb.pool = 5")
    assert "name that with --secret" in refusal(printed)


@pytest.mark.parametrize("edit", [{"habitat.sh/data-claim": "own"}, {"habitat.sh/stateless": "true"}])
def test_deployment_that_loses_nothing_gets_its_release(edit, new, api):
    new("acme/ledger", NONE).apply(api).annotations.update(edit)
    assert new("acme/ledger", "--image=registry.example.com/next:2").exit_code == 0


@pytest.mark.parametrize(
    ("line", "group"),
    [
        (("core/redis", LEADER, "--name=billing"), "billing"),
        (("core/redis", "--name=billing"), "billing"),
        (("core/redis", "--name=config"), "config-group"),
        (("core/redis", "--name=billing", "--group=other"), "other"),
        (("core/redis", LEADER), None),
        (("core/nginx", "--name=green"), None),
    ],
)
def test_two_names_with_data_are_two_groups(line, group, new):
    assert new(*line).annotations.get("habitat.sh/group") == group


def test_running_workload_keeps_its_group(new, api):
    line = ("core/redis", LEADER, "--name=billing")
    new(*line).without("habitat.sh/group").apply(api)
    assert "habitat.sh/group" not in new(*line).annotations
    assert "EditSplitsGroup" in refusal(new(*line, "--group=other"))
    new(*line, "--group=other", "--replicas=0").apply(api)
    assert new(*line).annotations["habitat.sh/group"] == "other"


@pytest.mark.parametrize("package", ["core/etcd", "core/consul", "core/elasticsearch"])
def test_service_without_a_login_admits_only_its_namespace_unless_it_already_runs(package, new, api):
    first = new(package, "--clustered").apply(api)
    policy = first.objects["NetworkPolicy"]
    own, others = policy["spec"]["ingress"]
    assert own == {"from": [{"podSelector": {}}]}
    [container] = parse_yaml_stream(inject(first.text).stdout)[0]["spec"]["template"]["spec"]["containers"]
    injected = {(port["name"], port["protocol"]) for port in container["ports"] if port["name"].startswith("hab-")}
    assert {(port["port"], port["protocol"]) for port in others["ports"]} == injected
    assert new(package, "--clustered").text == first.text
    del api[f"networkpolicies/{policy['metadata']['name']}"]
    assert "NetworkPolicy" not in new(package, "--clustered", "--recommended").objects


def test_image_without_a_registry_is_never_pulled(new, api):
    def policies(printed):
        return [each.get("imagePullPolicy") for each in (*printed.spec["initContainers"], printed.container)]

    first = new("core/mysql", has_image=False).apply(api)
    assert (policies(first), "name your registry with --image" in first.notes) == (["Never"] * 2, True)
    assert new("core/mysql", has_image=False).text == first.text
    assert policies(new("core/mysql")) == [None] * 2
    del first.spec["initContainers"][0]["imagePullPolicy"], first.container["imagePullPolicy"]
    first.apply(api)
    assert policies(new("core/mysql", has_image=False)) == [None] * 2
    assert policies(new("core/mysql", has_image=False, version="6.9.0")) == ["Never"] * 2


def test_setting_from_a_key_of_a_secret_gets_its_variable_and_its_type_and_stays(new, api):
    line, options = ("acme/ledger", "--config=a = 1"), {"defaults": "db.pool = 5\ndb.password = ''"}
    flags = ("--config-from-secret=db.password=orders/password", "--config-from-secret=db.pool=orders/pool.size")
    first = new(*line, *flags, **options).apply(api)
    entries = "db.password=SETTING_DB_PASSWORD, db.pool=SETTING_DB_POOL:number"
    assert (first.annotations["habitat.sh/config-from-env"], first.config) == (entries, {"a": 1})
    assert first.container["env"][1]["valueFrom"] == {"secretKeyRef": {"name": "orders", "key": "pool.size"}}
    assert inject(first.text, "--strict").exit_code == 0
    assert new(*line, *flags, **options).text == first.text
    changed = new(*line, "--config-from-secret=db.password=other/password", **options)
    assert changed.annotations == first.annotations
    assert [each["valueFrom"]["secretKeyRef"]["name"] for each in changed.container["env"]] == ["other", "orders"]


def network_policy(selector, direction="Ingress"):
    return {"metadata": {"name": "ours"}, "spec": {"podSelector": selector, "policyTypes": [direction]}}


def has_label(key, operator="Exists"):
    return {"matchExpressions": [{"key": key, "operator": operator}]}


@pytest.mark.parametrize(
    ("policies", "is_printed"),
    [
        ([network_policy({})], False),
        ([network_policy({"matchLabels": {"app": "etcd"}})], False),
        ([network_policy(has_label("habitat.sh/service"))], False),
        ([network_policy({}, "Egress"), network_policy({"matchLabels": {"app": "web"}})], True),
        ([network_policy(has_label("habitat.sh/service", "DoesNotExist"))], True),
        ([network_policy(has_label("habitat.sh/ring", "DoesNotExist"))], True),
        (403, True),
    ],
)
def test_network_policy_never_widens_the_policies_of_the_namespace(policies, is_printed, new, api):
    api["networkpolicies"] = policies
    first = new("core/etcd", "--clustered").apply(api)
    assert ("NetworkPolicy" in first.objects) == is_printed
    assert ("the NetworkPolicy ours" in first.notes) != is_printed
    assert ("may not list NetworkPolicies" in first.notes) == (policies == 403)
    assert is_printed or first.objects["StatefulSet"]["metadata"]["namespace"] == "shop"
    assert ("NetworkPolicy" in new("core/etcd", "--clustered").objects) == is_printed


@pytest.mark.parametrize(
    ("line", "annotations"),
    [
        (("core/redis", "--topology=leader"), {"gateway-auth": "managed"}),
        (("core/redis", "--config=requirepass = 'a'"), {"gateway-auth": "managed"}),
        (("core/postgresql15", "--config=replication.password = 'a'"), {"gateway-auth": "managed"}),
        (("acme/api", "--restricted"), {"gateway-auth": "managed"}),
        (("acme/api", NONE, "--restricted", "--offline"), {}),  # It may run already.
        (("core/redis",), {}),  # It would override a default gateway-auth-secret.
        (("acme/api", "--secret=mine"), {"gateway-auth": "managed"}),
        (("core/etcd", "--clustered"), {"config-update": "rollout"}),
        (("acme/api",), {}),
    ],
)
def test_default_of_the_namespace_neither_opens_a_password_nor_restarts_a_cluster(line, annotations, new):
    printed = new(*line, **(POSTGRESQL if "postgresql" in line[0] else {})).annotations
    names = ("gateway-auth", "config-update")
    assert {name: value for name in names if (value := printed.get(f"habitat.sh/{name}"))} == annotations


@pytest.mark.parametrize(
    ("line", "is_noted"),
    [
        (("core/redis",), True),
        (("core/redis", LEADER), False),
        (("acme/api", "--config-from-secret=db.login=database/login"), True),
        *((("acme/api", f'--config={name} = "x"'), True) for name in ("root_password", "rootpw", "api.authToken")),
        *((("acme/api", f'--config={name} = "x"'), False) for name in ("password_file", "fastcgi_pass")),
        (("acme/api", '--config=root_password = ""'), False),
    ],
)
def test_password_gets_a_note_only_if_a_default_opens_its_gateway(line, is_noted, new, api):
    assert "Supervisor's gateway" not in new(*line).notes
    api["namespaces/shop"]["metadata"]["annotations"] = {"default.habitat.sh/gateway-auth": "none"}
    assert ("Supervisor's gateway" in new(*line).notes) == is_noted


@pytest.mark.parametrize("own", [{"gateway-auth": "none"}, {"gateway-auth-secret": "token"}, {"discovery": "none"}, {}])
def test_running_workload_keeps_its_own_gateway(own, new, api):
    first = new("acme/api", "--secret=mine").without("habitat.sh/gateway-auth")
    first.annotations.update({f"habitat.sh/{name}": value for name, value in own.items()})
    if not own:
        first.container["env"] = [{"name": "HAB_SUP_GATEWAY_AUTH_TOKEN", "value": "token"}]
    first.apply(api)
    api["namespaces/shop"]["metadata"]["annotations"] = {"default.habitat.sh/gateway-auth": "none"}
    again = new("acme/api", "--secret=mine")
    assert (again.annotations, "a default opens" in again.notes) == (first.annotations, "discovery" in own)


def test_known_password_of_a_running_workload_gets_the_note_whatever_its_name(new, api):
    line = ("core/redis", "--config=requirepass = 1234")
    new(*line).without("habitat.sh/gateway-auth").apply(api)
    api["namespaces/shop"]["metadata"]["annotations"] = {"default.habitat.sh/gateway-auth": "none"}
    assert "a default opens" in new(*line).notes


def test_statement_about_the_data_ends_with_its_flag(new, api):
    def statements(*flags):
        annotations = new("acme/ledger", LEADER, NONE, *flags, template="").apply(api).annotations
        return [name for name in ("stateless", "checks-replication") if f"habitat.sh/{name}" in annotations]

    assert statements() == statements() == ["stateless"]
    assert statements("--ready-command=a") == statements("--ready-command=a") == ["checks-replication"]
    assert "Add --ready-command" in refusal(new("acme/ledger", LEADER, template=""))


def test_running_group_needs_no_rollout_for_a_statement(new, api):
    line = ("acme/ledger", LEADER, "--ready-command=a")
    new(*line).without("habitat.sh/checks-replication").apply(api)
    assert "habitat.sh/checks-replication" not in new(*line).annotations
    assert "habitat.sh/checks-replication" in new(*line, "--storage=20Gi").annotations, "it is created again"
    assert "Add --ready-command" in refusal(new(*line[:2]))
