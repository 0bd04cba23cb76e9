"""For which manifests of `new` the webhook gives a new volume to the service."""

import pytest

from testbed.processes.command_line import inject
from tests.packages.generator.test_new_clustered import DATA, VAR, api, new
from webhook.common.objects.owner_patches import subfolder_patch

__all__ = ["api", "new"]

STORAGE = "--storage=1Gi"
CLOSING = f"\nchmod 700 {DATA}"


def is_prepared(printed):
    result = inject(printed.text, "--strict")
    assert result.exit_code == 0, result.stderr
    return "SVC_USER" in result.stdout


@pytest.mark.parametrize(
    ("line", "is_printed"),
    [
        (("acme/ledger", STORAGE), True),
        (("acme/ledger", "--clustered"), True),
        (("core/mariadb", STORAGE), True),
        (("core/mariadb", "--no-recommended"), True),
        (("core/mariadb", STORAGE, "--image=example.com/own:1"), True),
        (("acme/ledger", STORAGE, "--image=example.com/own:1"), False),
        (("acme/ledger", STORAGE, "--no-recommended"), False),
        (("acme/ledger", STORAGE, "--restricted"), False),
        (("acme/ledger", "--storage=none"), False),
        (("core/redis", STORAGE), False),
        (("core/dex", STORAGE), False),
    ],
    ids=str,
)
def test_only_a_new_volume_of_an_untried_package_is_prepared(line, is_printed, new, api):
    first = new(*line).apply(api)
    assert is_prepared(first) is is_printed
    assert new(*line).text == first.text


@pytest.mark.parametrize("flags", [(), ("--recommended",)])
def test_running_pods_do_not_change(flags, new, api):
    new("acme/ledger", STORAGE, "--no-recommended").apply(api)
    assert not is_prepared(new("acme/ledger", STORAGE, *flags))


def test_no_recommended_removes_the_script_for_an_image_without_a_shell(new, api):
    new("acme/ledger", STORAGE).apply(api)
    assert not is_prepared(new("acme/ledger", STORAGE, "--no-recommended"))


@pytest.mark.parametrize("before", [(), (STORAGE, "--no-recommended", "--no-keep-var")], ids=["a Deployment", "no var"])
def test_new_mount_is_prepared(before, new, api):
    new("acme/ledger", *before, template=VAR).apply(api)
    assert is_prepared(new("acme/ledger", STORAGE, "--keep-var", template=VAR))


@pytest.mark.parametrize("flags", [(), ("--keep-var",), ("--no-keep-var",)], ids=str)
def test_patch_with_subfolders_stays_and_follows_the_release(flags, new, api):
    running = new("acme/ledger", STORAGE, "--restricted", template=VAR).apply(api)
    mounts = [{"name": "data", "mountPath": "/hab/svc/ledger/data"}, *running.container["volumeMounts"]]
    patch = subfolder_patch(running.container, mounts)
    running.container["volumeMounts"] = patched = patch["containers"][0]["volumeMounts"]
    running.spec["initContainers"] = patch["initContainers"]
    printed = new("acme/ledger", STORAGE, "--restricted", *flags, template=VAR, version="6.9.0")
    assert printed.container["volumeMounts"] == patched
    image = {"image": printed.container["image"]}
    assert printed.spec["initContainers"] == [container | image for container in patch["initContainers"]]
    assert inject(printed.text, "--strict").exit_code == 0


def test_package_that_must_own_its_data_gets_a_folder_of_its_own_without_root(new, api):
    first = new("core/mariadb", "--restricted").apply(api)
    mount = {"name": "data", "mountPath": "/hab/svc/mariadb/data"}
    patch = subfolder_patch(first.container, [mount])
    assert first.spec["initContainers"] == patch["initContainers"]
    assert patch["containers"][0]["volumeMounts"][0] in first.container["volumeMounts"]
    again = new("core/mariadb", "--restricted")
    assert (inject(first.text, "--strict").exit_code, again.text, "keeps" in again.notes) == (0, first.text, False)


@pytest.mark.parametrize(
    ("hook", "has_step"),
    [
        (f"chmod 700 {DATA}", True),
        (f'chmod -R 0700 "{DATA}/" || true', True),
        (f"chmod u=rwx,go= {DATA}", True),
        (f"chmod 750 {DATA}", False),
        (f"chmod g-w {DATA}", False),
        (f"chmod go-rwx {VAR} {DATA}", True),
        (f"chmod 770 {DATA}", False),
        (f"chmod 755 {DATA}", False),
        (f"chmod 600 {DATA}/key", False),
        (f"chmod 700 {VAR}; ls {DATA}", False),
    ],
)
def test_files_stay_private_if_a_hook_closes_the_new_volume_to_the_group(hook, has_step, new, api):
    first = new("acme/ledger", STORAGE, template=f"\n{hook}").apply(api)
    assert (is_prepared(first), "g=o" in inject(first.text).stdout) == (True, has_step)
    assert ("recommended: private-files" in first.text, "mountPropagation" in first.text) == (has_step, False)
    assert new("acme/ledger", STORAGE, template=f"\n{hook}").text == first.text


@pytest.mark.parametrize("templates", [(DATA, CLOSING), (CLOSING, DATA)])
def test_running_workload_keeps_its_marker(templates, new, api):
    first = new("acme/ledger", STORAGE, template=templates[0]).apply(api)
    assert new("acme/ledger", STORAGE, template=templates[1]).text == first.text


def test_mount_of_var_is_recognized_as_terraform_writes_it(new, api):
    running = new("core/rabbitmq", STORAGE, "--keep-var").apply(api)
    for mount in running.container["volumeMounts"]:
        mount["mountPropagation"] = "None"
    assert "would start empty" in new("core/rabbitmq", STORAGE, "--no-keep-var").notes
    assert new("core/rabbitmq", STORAGE, "--keep-var").spec == running.spec
