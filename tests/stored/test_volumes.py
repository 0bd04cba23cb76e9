"""Today's scripts run on the files that the scripts of earlier versions have written."""

import pytest

from testbed.samples.pods import with_redis
from tests.inject.test_image_files import pod
from tests.inject.test_saved_state import container
from tests.stored import load
from tests.support.platforms import needs_linux, needs_proc
from webhook.diagnosis.status.image import explain_failed_copy

__all__ = ["container", "pod"]

A_SECOND_LATER = "date() { echo 1800000001; }"


def restore(entries, root):
    for name, entry in entries.items():
        path = root / name
        if "link" in entry:
            path.symlink_to(root / entry["link"].lstrip("/"))
            continue
        if "text" in entry:
            path.write_text(entry["text"])
        else:
            path.mkdir(exist_ok=True)
        path.chmod(int(entry["mode"], 8))


@needs_proc
def test_restarted_leader_inherits_the_saved_rumors(container):
    restore(load("volumes/saved-rumors-204d4028.json"), container.root)
    container.labels.write_text('habitat.sh/leader="true"')
    container.start(functions=A_SECOND_LATER, topology="leader")
    found = {file.name: file.read_text() for file in (container.state / "data").iterdir()}
    assert found == {f"{container.member_id}.rst": "rumors of the Supervisor", "INCARNATION": "3"}


@needs_proc
def test_later_member_gets_the_next_lower_id(container):
    restore(load("volumes/member-id-f5b31fea.json"), container.root)
    earlier = container.member_id
    container.start({}, A_SECOND_LATER, topology="leader")
    assert (earlier[:20], container.member_id[:20]) == ("00000000000094b62dff", "00000000000094b62dfe")
    assert (container.state / "data").readlink() == container.memory / "habitat-sup"


@pytest.mark.parametrize(
    ("name", "folders"), [("image-files-204d4028", ["."]), ("hardened-b77fff5e", ["current", "saved"])]
)
@needs_linux("stat -c")
def test_copied_image_files_are_not_overwritten_and_their_report_is_read(pod, name, folders):
    stored = load(f"volumes/{name}.json")
    changed = dict.fromkeys(("hab/sup/default/config/sup.toml", "hab/svc/web/var/page", "tmp/seed"), "changed")
    pod.inject(changed, with_redis(service="web"))
    restore(stored["files"], pod.root)
    assert pod.copy() == (0, "")
    files = ["habitat-sup/default/config/sup.toml"]
    files += [path for each in folders for path in (f"habitat-svc/{each}/web/var/page", f"habitat-tmp/{each}/seed")]
    assert {(pod.root / file).read_text() for file in files} == {"from the image"}
    assert "were not copied from /hab/svc/web/private;" in explain_failed_copy(stored)
