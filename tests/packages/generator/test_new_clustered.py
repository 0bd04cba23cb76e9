"""What `new` prints with --clustered, and when its volume also has the folder var."""

import json
import subprocess
import tomllib
from unittest import mock

import pytest

from testbed.processes.command_line import inject, parse_yaml_stream, run
from testbed.samples.harts import SERVICE
from tests.packages.generator.test_new_existing import Printed, api, secret
from webhook.common.plans.catalog import PLANS

__all__ = ["api"]

KNOWN = [f"{plan.origin}/{plan.names[0]}" for plan in PLANS if plan.cluster]
DATA, VAR, COMPOSED = "{{pkg.svc_data_path}}", "{{pkg.svc_var_path}}", "{{pkg.svc_path}}/data"


@pytest.fixture
def new(api, depot):
    def new(package, *options, template=DATA, version="6.8.0", has_port=True, has_image=True, defaults=""):
        ident = f"{package}/{version}/20261201000000"
        files = {
            "default.toml": f"port = 7000\n{defaults}" if has_port else "",
            "config/settings": "{{toToml cfg}}" + template,
        }
        metadata = {"EXPOSES": "7000", "EXPORTS": "port=port"} if has_port else {}
        hart = depot.origins.package(ident, SERVICE | files, **metadata)
        line = ("new", hart, "--builder", depot.url, "--accept-license", "--kubeconfig", api.kubeconfig, "-n", "shop")
        return Printed(run(*line, *(["--image=registry.example.com"] if has_image else []), *options, NO_PROXY="*"))

    return new


def as_earlier_release():
    """Let `new` print a manifest that it would refuse today."""
    return mock.patch("webhook.packages.generator.generate.check_manifest")


def variables(printed):
    return {variable["name"]: variable.get("value", "secret") for variable in printed.container["env"]}


def keeps_var(printed):
    return any(mount.get("subPath") == "var" for mount in printed.container.get("volumeMounts", ()))


@pytest.mark.parametrize("options", [("--restricted",), ("--replicas=5", "--secret=mine")])
@pytest.mark.parametrize("package", [*KNOWN, "acme/ledger"])
def test_cluster_is_injected_without_a_warning_and_stays_the_same(package, options, new, api):
    first = new(package, "--clustered", *options).apply(api)
    injected = inject(first.text, "--strict")
    assert injected.exit_code == 0, injected.stderr
    assert f"{package.partition('/')[2]}-members.shop.svc.cluster.local" in injected.stdout
    assert "PodDisruptionBudget" in first.objects
    assert "topologySpreadConstraints" in first.spec
    assert new(package, "--clustered", *options).text == first.text


def test_inject_says_if_the_service_of_the_members_is_unfit(new):
    text = new("acme/ledger", "--clustered").text
    assert inject(json.dumps(parse_yaml_stream(text)[0]), "--strict").exit_code == 0  # Another file may have it.
    assert "ledger-members is not headless" in inject(text.replace("  clusterIP: None\n", "")).stderr


def test_cluster_keeps_its_size_its_volumes_and_edited_flags(new, api):
    running = new("core/consul", "--clustered", "--replicas=5", "--storage=1Gi").apply(api)
    running.container["env"][2]["value"] += " -ui"
    spec = running.objects["StatefulSet"]["spec"]
    assert variables(new("core/consul", "--clustered", "--replicas=0")) == variables(running)
    assert variables(new("core/consul", "--clustered", "--replicas=6"))["CLUSTER_MEMBERS"].endswith("consul-4 consul-5")
    spec["replicas"] = 0
    assert new("core/consul", "--clustered").objects["StatefulSet"]["spec"] == spec | {"replicas": 5}


@pytest.mark.parametrize(("first", "second"), [("--clustered", "--storage=1Gi"), ("--storage=1Gi", "--clustered")])
def test_running_workload_does_not_change_its_shape(first, second, new, api):
    new("core/etcd", first).apply(api)
    refused = new("core/etcd", second)
    assert (refused.exit_code, refused.text, "--name" in refused.notes) == (2, "", True)


@pytest.mark.parametrize("options", ["--clustered --topology=leader", "--clustered --replicas=1001", "--keep-var"])
def test_options_that_do_not_fit_are_refused(options, new):
    refused = new("acme/ledger", *options.split(), template="")
    assert (refused.exit_code, options.split()[0] in refused.notes) == (2, True)


def test_etcd_names_its_members_with_the_scheme_and_the_port_of_its_settings(new):
    printed = new("core/etcd", "--clustered", "--name=db", "--replicas=2")
    script = "curl() { false; }\n" + printed.objects["ConfigMap"]["data"]["members.env"]
    script += "echo $ETCD_INITIAL_CLUSTER $ETCD_INITIAL_ADVERTISE_PEER_URLS $ETCD_INITIAL_CLUSTER_TOKEN"
    env = variables(printed) | {"ETCD_NAME": "db-1", "ETCD_LISTEN_PEER_URLS": "http://10.0.0.1:99"}
    assert printed.container["env"][2]["valueFrom"]["fieldRef"]["fieldPath"] == "metadata.namespace"
    env |= {printed.container["env"][2]["name"]: "shop", "ETCD_INITIAL_CLUSTER_TOKEN": "token"}
    output = subprocess.check_output(["/bin/sh", "-c", script], env=env, text=True)
    assert output == "db-0=http://db-0:99,db-1=http://db-1:99 http://db-1:99 token-shop\n"


def test_rabbitmq_gets_a_cookie_and_a_password(new):
    printed = new("core/rabbitmq", "--clustered")
    values = printed.objects["Secret"]["stringData"]
    settings = {"default_pass": values["password"], "erlang": {"cookie": values["erlang-cookie"]}}
    assert tomllib.loads(values["user.toml"]) == settings
    assert keeps_var(printed)


@pytest.mark.parametrize(
    ("template", "reads_members"),
    [
        ("{{#eachAlive svc.members as |m|}}{{m.sys.ip}}{{/eachAlive}}", True),
        ("{{#with svc.leader}}{{sys.hostname}}{{/with}}", True),
        ("{{sys.hostname}} {{bind.db.first.sys.hostname}}", False),
    ],
)
def test_option_is_suggested_if_a_template_reads_its_own_group(template, reads_members, new):
    assert ("--clustered" in new("acme/ledger", template=template).notes) == reads_members
    annotations = new("acme/ledger", "--clustered", template=template).annotations
    assert ("habitat.sh/wait-for-ring" in annotations) == reads_members


@pytest.mark.parametrize(("package", "template"), [("acme/ledger", VAR), ("core/rabbitmq", VAR), ("core/dex", DATA)])
def test_var_is_kept_only_where_that_erases_nothing(package, template, new, api):
    def outcome(*options):
        printed = new(package, "--storage=1Gi", *options, template=template)
        return keeps_var(printed), "--keep-var" in printed.notes

    assert outcome() == (True, False)
    with as_earlier_release():
        new(package, "--storage=1Gi", "--no-keep-var", template=template).apply(api)
    assert outcome() == (False, True)
    assert "which is empty at first" in new(package, "--storage=1Gi", "--keep-var", template=template).apply(api).notes
    assert outcome() == (True, False)


@pytest.mark.parametrize("template", [DATA, COMPOSED, '"{{ pkg.svc_path }}"/data/db', "${pkg_svc_path}/data"])
def test_package_that_uses_its_data_folder_does_not_keep_var(template, new):
    printed = new("acme/ledger", "--storage=1Gi", template=template)
    assert (keeps_var(printed), "keep-var" in printed.notes) == (False, False)


@pytest.mark.parametrize("template", [VAR, "{{pkg.svc_path}}/database"])
def test_guess_about_var_has_a_note_and_can_be_turned_off(template, new, api):
    line = ("acme/ledger", "--storage=1Gi")
    declined = new(*line, "--no-keep-var", template=template)
    assert (keeps_var(declined), "keep-var" in declined.notes) == (False, False)
    assert "add --no-keep-var" in new(*line, template=template).apply(api).notes
    removed = new(*line, "--no-keep-var", template=template)
    assert (keeps_var(removed), "--keep-var brings them back" in removed.notes) == (False, True)


def test_var_with_known_data_is_not_taken_from_running_pods(new, api):
    new("core/rabbitmq", "--storage=1Gi").apply(api)
    refused = new("core/rabbitmq", "--storage=1Gi", "--no-keep-var")
    assert (refused.exit_code, "would start empty" in refused.notes) == (2, True)


def test_var_that_an_earlier_release_may_have_kept_is_not_dropped_in_silence(new, api):
    line = ("acme/ledger", "--storage=1Gi")
    api["persistentvolumeclaims"] = [{"metadata": {"name": "data-ledger-0"}}]
    assert "add --keep-var" in new(*line, template=DATA).notes
    assert keeps_var(new(*line, template=COMPOSED).apply(api))
    assert keeps_var(new(*line, template=COMPOSED))


@pytest.mark.parametrize(
    ("option", "reason"),
    [
        ("--replicas=1", "lose its majority"),
        ("--secret=mine", "would change"),
        ('--config=default_pass="x"', "would change"),
    ],
)
def test_command_that_would_break_a_running_cluster_is_refused(option, reason, new, api):
    line = ("core/rabbitmq", "--clustered", '--config=erlang.cookie="c"')
    new(*line).apply(api)
    api["secrets/mine"] = secret({"user.toml": 'erlang.cookie = "other"'})
    refused = new(*line, option)
    assert (refused.exit_code, reason in refused.notes) == (2, True)


def test_own_secret_without_the_cookie_is_noted(new, api):
    api["secrets/mine"] = secret({"user.toml": 'default_pass = "x"'})
    assert "needs the setting erlang.cookie" in new("core/rabbitmq", "--clustered", "--secret=mine").notes


def test_claims_without_their_stateful_set_keep_var_and_get_no_guessed_size(new, api):
    api["persistentvolumeclaims"] = [{"metadata": {"name": "data-rabbitmq-0"}}]
    assert keeps_var(new("core/rabbitmq", "--storage=1Gi", "--assume-new"))
    assert new("core/rabbitmq", "--clustered", "--storage=1Gi", "--assume-new").exit_code == 2
    assert new("core/rabbitmq", "--clustered", "--storage=1Gi", "--replicas=5", "--assume-new").exit_code == 0


@pytest.mark.parametrize(
    ("folder", "source", "exit_code"),
    [("", {"persistentVolumeClaim": {"claimName": "a"}}, 0), ("/var", {"emptyDir": {}}, 2)],
)
def test_keep_var_hides_no_volume_of_the_user(folder, source, exit_code, new, api):
    with as_earlier_release():
        running = new("core/dex", "--storage=1Gi", "--no-keep-var").apply(api)
    running.spec["volumes"] = [{"name": "own", **source}]
    running.container["volumeMounts"] = [{"name": "own", "mountPath": f"/hab/svc/dex{folder}"}]
    printed = new("core/dex", "--storage=1Gi", "--keep-var")
    assert (printed.exit_code, "subPath" in printed.text) == (exit_code, False)


def test_rabbitmq_waits_for_dns_in_a_container_that_quotas_and_pod_security_admit(new):
    printed = new("core/rabbitmq", "--clustered", "--restricted")
    (waiting,) = printed.spec["initContainers"]
    assert waiting["command"][-1] == "sleep 30"
    for field in ("image", "resources", "securityContext"):
        assert waiting[field] == printed.container[field]
