"""What `new` says about the data of a package that it does not know."""

import pytest

from tests.packages.generator.test_new_clustered import DATA, VAR, api, keeps_var, new
from webhook.packages.images.habitat.data_folder_use import uses_data_folder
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
    assert bool(template_with_data_in_var({"hooks/run": line}, "ledger")) is is_data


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


@pytest.mark.parametrize(
    "options", ["--replicas=3", "--storage=1Gi", "--storage=1Gi --topology=leader --ready-command=true"]
)
def test_workload_without_separate_data_gets_no_such_note(options, new):
    assert SEPARATE not in new("acme/ledger", *options.split(), template="").notes


@pytest.mark.parametrize(
    ("hook", "is_used"),
    [
        (f'debug "pkg.svc_data_path = {DATA}"', False),
        (f"  echo Starting in {DATA} >&2", False),
        (f'echo "dir {DATA}" >> server.conf', True),
        (f'echo "dir {DATA}" | server -', True),
        (f'echo "dir {DATA}\nport 80" > server.conf', True),
        (f'{{\n  echo "dir {DATA}"\n}} > server.conf', True),
        (f'settings() {{\n  echo "dir {DATA}"\n}}\nsettings > server.conf', True),
        (f'exec > server.conf\necho "dir {DATA}"', True),
        (f'echo "found $(ls {DATA})"', True),
        (f'echo "{DATA}/db"', True),
        (f"debug = {DATA}", True),
    ],
)
def test_path_that_is_only_printed_is_no_sign_of_data(hook, is_used):
    assert uses_data_folder(hook, "ledger") is is_used


def test_note_for_a_server_with_its_home_in_var_leads_to_a_volume_that_keeps_it(new, api):
    template = f'\ndebug "data = {DATA}"\nexport LEDGER_HOME="{VAR}/tc"'
    assert "add --storage SIZE --keep-var" in new("acme/ledger", template=template).apply(api).notes
    assert keeps_var(new("acme/ledger", "--storage=1Gi", "--keep-var", template=template))


def test_development_mode_has_the_first_note_and_none_about_loopback(new):
    def printed(*flags):
        return new("core/vault", '--config=bind = "127.0.0.1"', *flags, defaults="dev.mode = true")

    in_memory, on_disk = printed("--storage=none"), printed("--config=dev.mode = false")
    assert ["--config 'dev.mode = false'" in in_memory.notes.splitlines()[0], "loopback" in in_memory.notes] == [
        True,
        False,
    ]
    assert ["in memory" in on_disk.notes, "loopback" in on_disk.notes] == [False, True]
    assert "securityContext" not in in_memory.container
    assert on_disk.container["securityContext"] == {"capabilities": {"add": ["IPC_LOCK"]}}


def test_note_about_omitted_settings_comes_first_and_says_how_to_keep_them(new, api):
    new("acme/ledger", "--storage=1Gi", "--config=a = 1", "--config=b = 2").apply(api)
    first, *_, last = new("acme/ledger", "--storage=1Gi", "--config=c = 3").notes.splitlines()
    assert first.endswith("a, b from the settings of the running workload: to keep a setting, repeat it with --config")
    assert "starts a rollout" in last
