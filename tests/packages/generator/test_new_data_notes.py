"""What `new` says about the data of a package that it does not know."""

import pytest

from tests.packages.generator.test_new_clustered import DATA, VAR, api, new
from webhook.packages.images.habitat.data_hints import template_with_data_in_var

__all__ = ["api", "new"]

SEPARATE = "separate servers, each with a part of the data"


@pytest.mark.parametrize(
    ("line", "is_data"),
    [
        ('log_dirs="/hab/svc/ledger/var"', True),
        (f'export LEDGER_HOME="{VAR}"', True),
        ("DataDirectory {{ pkg.svc_path }}/var", True),
        (f"exec ledger --pid {VAR}/pid --file {VAR}/ledger.db", True),
        (f"# data = {VAR}", False),
        (f"export HOME={VAR}", False),
        (f"log_dir = {VAR}", False),
        (f"socket = {VAR}/db.sock", False),
        (f"chown hab:hab {VAR}", False),
        ("data = /hab/svc/ledger/various", False),
    ],
)
def test_data_in_var_is_recognized_by_its_names(line, is_data):
    assert bool(template_with_data_in_var({"hooks/run": line})) is is_data


def test_data_in_var_gets_the_first_note_until_it_is_on_a_volume(new):
    template = f"\nstore = {VAR}"
    assert "keeps data, which is lost" in new("acme/ledger", template=template).notes.splitlines()[0]
    assert "add --keep-var" in new("acme/ledger", "--storage=1Gi", template=DATA + template).notes
    assert "keep-var" not in new("acme/ledger", "--storage=1Gi", template=template).notes


@pytest.mark.parametrize(
    ("options", "template", "note"),
    [
        (["--clustered"], DATA, SEPARATE),
        (["--clustered"], "$CLUSTER_MEMBERS", "through config/settings"),
        (["--clustered"], "{{cfg.seed_hosts}}", "through the setting seed_hosts"),
        (["--clustered", '--config=flags = "$CLUSTER_MEMBERS"'], DATA, "through the setting flags"),
        (["--replicas=3", "--storage=1Gi"], DATA, f"{SEPARATE}. If clients write to them, use --replicas 1"),
        (["--replicas=3", "--storage=1Gi"], "{{svc.leader.sys.ip}}", "or --topology leader"),
        (["--replicas=3", "--storage=1Gi"], "{{svc.members}}", "unless they share it through config/settings"),
    ],
)
def test_first_note_says_whether_replicas_can_share_their_data(options, template, note, new):
    printed = new("acme/ledger", *options, template=template)
    assert (printed.exit_code, note in printed.notes.splitlines()[0]) == (0, True)


@pytest.mark.parametrize("options", ["--replicas=3", "--storage=1Gi", "--storage=1Gi --topology=leader"])
def test_workload_without_separate_data_gets_no_such_note(options, new):
    assert SEPARATE not in new("acme/ledger", *options.split(), template="").notes
