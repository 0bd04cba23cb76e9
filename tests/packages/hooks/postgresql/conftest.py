import contextlib
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from testbed.controlplane.ports import ReservedPort
from tests.packages.hooks.postgresql.group import populate, populate_leader_first
from tests.packages.hooks.postgresql.member import Member

_INITDB = """\
#!/bin/sh -e
# A second database of a test needs a system identifier of its own.
mkdir "{used}" 2> /dev/null || exec "{initdb}" --no-sync "$@"
target=${{1#--pgdata=}}
shift
copy="{databases}/$(echo "$@" | md5sum | cut -c 1-32)"
if [ ! -d "$copy" ]; then
  "{initdb}" --no-sync --pgdata="$target" "$@"
  cp -a "$target" "$copy.$$"
  exec mv "$copy.$$" "$copy"
fi
cp -a "$copy" "$target"
"""


@pytest.fixture(scope="session")
def new_databases() -> Iterator[Path]:
    """A folder for the results of initdb, by its options. A copy takes a tenth of the time."""
    with tempfile.TemporaryDirectory() as name:
        Path(name).chmod(0o777)
        yield Path(name)


@pytest.fixture
def empty_members(new_databases: Path) -> Iterator[list[Member]]:
    """Three members that have not started."""
    programs = os.environ.get("POSTGRESQL_BIN") or max(Path("/usr/lib/postgresql").glob("*/bin"), default=None)
    busybox = shutil.which("busybox")
    assert programs, "apt-get install postgresql"
    assert busybox, "apt-get install busybox-static"
    # PostgreSQL does not run as root, and other users cannot enter tmp_path.
    with tempfile.TemporaryDirectory() as name, contextlib.ExitStack() as cleanup:
        # Tests that run in parallel use the same addresses, so each keeps its port reserved on another one.
        reserved = ReservedPort()
        cleanup.callback(reserved.release)
        folder, port = Path(name), reserved.number
        folder.chmod(0o755)
        subprocess.run([busybox, "--install", "-s", folder], check=True)
        # No test loses the page cache, and syncing thousands of files would take most of their time.
        scripts = {
            name: f'#!/bin/sh\nexec "{programs}/{name}" --no-sync "$@"\n' for name in ("pg_basebackup", "pg_rewind")
        }
        used = new_databases / f"used-by-{folder.name}"
        scripts["initdb"] = _INITDB.format(initdb=f"{programs}/initdb", databases=new_databases, used=used)
        for program, script in scripts.items():
            (folder / program).write_text(script)
            (folder / program).chmod(0o755)
        (password := folder / "password").write_text("it's: a\\b $x")
        members = [Member(f"127.0.0.{n}", port, folder / str(n), f"{folder}:{programs}", password) for n in (2, 3, 4)]
        for member in members:
            cleanup.callback(member.remove)
        yield members


@pytest.fixture
def postgresql(empty_members: list[Member]) -> list[Member]:
    """Three members that replicate a table with one row. The first one leads."""
    populate_leader_first(empty_members)
    return empty_members


@pytest.fixture
def single(empty_members: list[Member]) -> Member:
    """A group of one, with the same table."""
    empty_members[0].settings["synchronous"] = False
    populate(empty_members[:1])
    return empty_members[0]
