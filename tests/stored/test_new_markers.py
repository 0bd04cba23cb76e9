"""Today's `new` and the webhook understand the markers that `new` has left in a manifest."""

from types import SimpleNamespace

import pytest

from testbed.processes.command_line import inject
from tests.packages.generator.test_new_clustered import DATA, VAR, api, keeps_var, new, variables
from tests.packages.generator.test_new_existing import Printed
from tests.packages.images.conftest import _empty_builder, _fast_retries, cache, depot, origins
from tests.stored import SAMPLES

__all__ = ["_empty_builder", "_fast_retries", "api", "cache", "depot", "new", "origins"]

STORAGE = "--storage=1Gi"
CLOSING = f"{DATA}\nchmod 700 {DATA}"


@pytest.fixture
def again(api, new):
    """Apply a sample, run its command again, and return the output, which must change no pod and drop no object."""

    def again(name, *line, **package):
        text = (SAMPLES / f"new/{name}.yaml").read_text()
        stored = Printed(SimpleNamespace(exit_code=0, stdout=text, stderr="")).apply(api)
        printed = new(*line, has_image=False, **package)
        assert printed.exit_code == 0, printed.notes
        assert (printed.annotations, printed.spec) == (stored.annotations, stored.spec)
        assert printed.objects.keys() == stored.objects.keys()
        return printed

    return again


def test_last_config_flags_keep_the_users_setting(again):
    assert again("2abf734c", "acme/ledger", "--config=workers = 4").config == {"workers": 4, "timeout": 300}


def test_cluster_keeps_its_members_and_var(again):
    printed = again("4472fe54", "acme/ledger", "--clustered", template=VAR)
    assert variables(printed) == {"CLUSTER_SIZE": "3", "CLUSTER_MEMBERS": "ledger-0 ledger-1 ledger-2"}
    assert keeps_var(printed)


def test_presets_stay(again):
    printed = again("a2102c37-presets", "core/etcd", STORAGE)
    assert variables(printed)["ETCD_QUOTA_BACKEND_BYTES"] == "268435456"
    assert "--recommended" not in printed.notes


def test_generated_service_stays(again):
    printed = again("a2102c37-headless", "acme/ledger", STORAGE, has_port=False)
    assert printed.objects["Service"]["spec"] == {"clusterIP": "None", "selector": {"app": "ledger"}}


@pytest.mark.parametrize(
    ("commit", "template", "is_private"),
    [("f5b31fea", DATA, False), ("94aa2026", CLOSING, True), ("2c198e69", CLOSING, True)],
)
def test_marked_volume_belongs_to_the_service(commit, template, is_private, again):
    injected = inject(again(commit, "acme/ledger", STORAGE, template=template).text).stdout
    assert ("SVC_USER" in injected, "chmod g=o" in injected) == (True, is_private)


def test_login_group_and_subfolder_stay(again):
    printed = again("ac5b4f63-login", "core/mariadb", "--restricted", "--name=billing")
    secret = printed.objects["Secret"]
    assert secret["type"] == "habitat.sh/passwords-a83177b5"
    assert secret["stringData"] == {"password": "31139929b3a4d180ac604a1067c031fce161c2e08737a892"}
    assert (printed.annotations["habitat.sh/group"], printed.container["volumeMounts"][0]["subPath"]) == (
        "billing",
        "service",
    )


def test_network_policy_and_setting_from_a_secret_stay(again):
    printed = again("ac5b4f63-policy", "core/etcd")
    assert printed.objects["NetworkPolicy"]["metadata"]["name"] == "etcd-own-namespace"
    assert printed.annotations["habitat.sh/config-from-env"] == "etcd-token=SETTING_ETCD_TOKEN"
